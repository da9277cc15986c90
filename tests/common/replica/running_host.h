// Test fixtures: a ReplicaHost with its disk, network and log, and a Replica that a test can
// script.
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <string>

#include "common/replica/threads/memory_transport.h"
#include "common/replica/threads/replica_host.h"
#include "common/sim/journaling_replica.h"
#include "tests/common/storage/memory_disk.h"
#include "tests/must.h"

namespace kv {

using host::MemoryDisk;
using host::ReplicaHost;

/// A Replica that forwards its calls to callbacks that the test sets.
class ScriptedReplica : public Replica {
 public:
  std::function<void(RequestId, const Command&, Effects&)> on_request =
      [](RequestId, const Command&, Effects&) {};
  std::function<void(NodeId, ByteView, Effects&)> on_receive = [](NodeId, ByteView, Effects&) {};
  std::function<void(Effects&)> on_tick = [](Effects&) {};
  std::function<void(bool)> on_space = [](bool) {};
  std::function<bool()> on_begin_snapshot = [] { return true; };
  std::atomic<Instant> wakes_at = never;

  void restore(ByteView) override {}
  void recover(ByteView) override {}
  void start(Instant, Effects&) override {}
  void receive(Instant, NodeId from, ByteView message, Effects& out) override {
    on_receive(from, message, out);
  }
  void request(Instant, RequestId id, const Command& command, Effects& out) override {
    on_request(id, command, out);
  }
  void tick(Instant, Effects& out) override { on_tick(out); }
  void set_has_space(bool has_space) override { on_space(has_space); }
  Instant wake_at() const override { return wakes_at; }
  bool begin_snapshot() override { return on_begin_snapshot(); }
  Bytes next_snapshot_piece() override { return {}; }
  void check_invariants() const override {}
};

inline Command put(const std::string& key, const std::string& value) {
  return {.verb = Verb::put, .key = key, .value = value};
}

inline Command get(const std::string& key) {
  return {.verb = Verb::get, .key = key};
}

/// A ReplicaHost with an in-memory disk and network, and a log that is discarded.
struct Running {
  MemoryDisk& disk;
  host::MemoryNetwork network;
  std::unique_ptr<host::PeerTransport> transport = network.join({1});
  std::string why;
  std::unique_ptr<host::Log> log = must(host::Log::open({.path = "/dev/null"}));
  std::mutex mutex;
  std::string fatal;
  std::unique_ptr<ReplicaHost> host;

  explicit Running(MemoryDisk& the_disk) : disk(the_disk) {}
  ~Running() { host.reset(); }

  ReplicaHost::Options options() {
    return {.self = {1},
            .directory = "d",
            .segment_bytes = 64 * 1024,
            .snapshot_every_bytes = UINT64_MAX,
            .full_retry = std::chrono::milliseconds{1},
            .fatal = [this](const std::string& what) {
              const std::lock_guard lock{mutex};
              fatal = what;
            }};
  }

  bool start(std::unique_ptr<Replica> replica, ReplicaHost::Options with) {
    auto started = ReplicaHost::start(std::move(replica), disk, *transport, *log, std::move(with));
    why = error_text(started);
    host = started ? std::move(*started) : nullptr;
    return host != nullptr;
  }
  bool start() { return start(std::make_unique<sim::JournalingReplica>(), options()); }

  std::future<Reply> submit(const Command& command) {
    auto promise = std::make_shared<std::promise<Reply>>();
    host->submit(command, [promise](const Reply& reply) { promise->set_value(reply); });
    return promise->get_future();
  }
  Reply ask(const Command& command) { return submit(command).get(); }
};

inline bool ready(const std::future<Reply>& reply) {
  return reply.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
}

}  // namespace kv
