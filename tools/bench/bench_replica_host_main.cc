// Measures a replica host with many items: how long requests wait during a snapshot, and how long a
// restart from a snapshot and the journal takes.
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <memory>
#include <semaphore>
#include <string>

#include "common/core/check.h"
#include "common/core/random.h"
#include "common/os/disk/disk.h"
#include "common/os/flags.h"
#include "common/os/log.h"
#include "common/replica/threads/memory_transport.h"
#include "common/replica/threads/replica_host.h"
#include "common/store/store.h"
#include "common/wire/fields.h"
#include "tools/bench/give_up.h"
#include "tools/bench/scratch_folder.h"

namespace {

using namespace kv;
using Clock = std::chrono::steady_clock;

constexpr double pause_bar_ms = 10;
constexpr double restart_bar_s = 2;
constexpr std::size_t value_bytes = 64;
constexpr std::ptrdiff_t in_flight = 64;

double ms_since(Clock::time_point start) {
  return std::chrono::duration<double, std::milli>(Clock::now() - start).count();
}

/// The time of the replica's own steps, and when a snapshot was open.
struct Watch {
  std::atomic<bool> snapshot_open = false;
  std::atomic<int> snapshots = 0;
  double longest_step_ms = 0;  // while a snapshot was open

  void step(Clock::time_point start) {
    if (snapshot_open) {
      longest_step_ms = std::max(longest_step_ms, ms_since(start));
    }
  }
};

/// The store with a journal: the simplest protocol, with the store's own snapshots.
class StoreReplica final : public Replica {
 public:
  explicit StoreReplica(Watch& watch) : watch_(watch) {}

  void restore(ByteView chunk) override { check(store_.restore_chunk(chunk)); }
  void recover(ByteView record) override {
    const auto command = wire::decode<Command>(record);
    check(command.has_value());
    store_.apply(*command, reply_);
  }
  void start(Instant, Effects&) override {}
  void receive(Instant, NodeId, ByteView, Effects&) override {}
  void request(Instant, RequestId id, const Command& command, Effects& out) override {
    const auto start = Clock::now();
    if (changes_something(command.verb)) {
      out.records.push_back(wire::encode(command));
    }
    store_.apply(command, reply_);
    out.answers.push_back({id, reply_});
    watch_.step(start);
  }
  void tick(Instant, Effects&) override {}
  Instant wake_at() const override { return never; }
  bool begin_snapshot() override {
    watch_.snapshot_open = true;
    const auto start = Clock::now();
    store_.begin_snapshot();
    watch_.step(start);
    return true;
  }
  Bytes next_snapshot_piece() override {
    const auto start = Clock::now();
    Bytes chunk;
    while (chunk.empty() && store_.next_snapshot_piece(chunk, snapshot_chunk_bytes_max)) {
    }
    watch_.step(start);
    if (chunk.empty()) {
      watch_.snapshot_open = false;
      ++watch_.snapshots;
    }
    return chunk;
  }
  void check_invariants() const override {}

 private:
  Watch& watch_;
  Store store_;
  Reply reply_;
};

struct Waits {
  double longest_ms = 0;  // of requests that ran while a snapshot was open
  double longest_otherwise_ms = 0;
};

class Bench {
 public:
  Bench(std::string directory, std::uint64_t items)
      : directory_(std::move(directory)), items_(items) {
    log_ = load::must(host::Log::open({.path = "-", .level = Level::warn}));
  }

  double start() {
    transport_ = network_.join({1});
    const auto begin = Clock::now();
    host_ = load::must(
        host::ReplicaHost::start(std::make_unique<StoreReplica>(watch_), disk_, *transport_, *log_,
                                 {.self = {1},
                                  .directory = directory_,
                                  .snapshot_every_bytes = items_ * (value_bytes + 16)}));
    return ms_since(begin) / 1000;
  }

  void stop() {
    host_.reset();
    transport_.reset();
  }

  /// Puts `count` values under the keys from `key`, with in_flight of them at a time.
  void put(std::uint64_t count, const std::function<std::uint64_t()>& key) {
    Command command{.verb = Verb::put, .value = Bytes(value_bytes, 'v')};
    for (std::uint64_t i = 0; i < count; ++i) {
      free_slots_.acquire();
      command.key = "key" + std::to_string(key());
      submit(command);
    }
    for (std::ptrdiff_t i = 0; i < in_flight; ++i) {
      free_slots_.acquire();
    }
    free_slots_.release(in_flight);
  }

  const Watch& watch() const { return watch_; }
  const Waits& waits() const { return waits_; }

 private:
  void submit(const Command& command) {
    const auto start = Clock::now();
    const bool open = watch_.snapshot_open;
    host_->submit(command, [this, start, open](const Reply& reply) {
      check(reply.status == Status::ok);
      double& longest =
          open || watch_.snapshot_open ? waits_.longest_ms : waits_.longest_otherwise_ms;
      longest = std::max(longest, ms_since(start));
      free_slots_.release();
    });
  }

  const std::string directory_;
  const std::uint64_t items_;
  host::SystemDisk disk_;
  host::MemoryNetwork network_;
  std::unique_ptr<host::Log> log_;
  Watch watch_;
  Waits waits_;
  std::counting_semaphore<> free_slots_{in_flight};
  std::unique_ptr<host::PeerTransport> transport_;
  std::unique_ptr<host::ReplicaHost> host_;
};

}  // namespace

int main(int argc, char** argv) {
  std::string parent = "build";
  std::uint64_t items = 1'000'000;
  host::Flags flags{"bench_replica_host", "snapshots and restarts with many items"};
  flags.add("--dir", parent, load::scratch_folder_help, "DIR");
  flags.add("--items", items, {1000, 100'000'000}, "of 64 bytes each");
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  static const load::ScratchFolder scratch{parent, "bench_replica_host"};
  Bench bench{scratch.path(), items};
  bench.start();
  const auto begin = Clock::now();
  std::uint64_t next = 0;
  bench.put(items, [&] { return next++; });
  fmt::print("fill          {} items, {:.0f} durable writes/s, {} in flight\n", items,
             static_cast<double>(items) / ms_since(begin) * 1000, in_flight);
  Random random{1};
  bench.put(items / 2, [&] { return random.below(items); });
  const Watch& watch = bench.watch();
  const bool quick = watch.longest_step_ms < pause_bar_ms;
  fmt::print("snapshots     {}; longest step of the protocol's thread meanwhile {:.2f} ms  {}\n",
             watch.snapshots.load(), watch.longest_step_ms, quick ? "good" : "OVER 10 ms");
  fmt::print("longest wait  {:.1f} ms while a snapshot was taken, {:.1f} ms otherwise\n",
             bench.waits().longest_ms, bench.waits().longest_otherwise_ms);
  bench.stop();
  const double restart = bench.start();
  fmt::print("restart       {:.2f} s  {}\n", restart,
             restart < restart_bar_s ? "good" : "OVER 2 s");
  bench.stop();
  return quick && restart < restart_bar_s ? EXIT_SUCCESS : EXIT_FAILURE;
}
