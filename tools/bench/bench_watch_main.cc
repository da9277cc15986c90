// Measures waiting for changes at Quintet or etcd: the time from a write to its event, or how often
// a lock changes hands.
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <numeric>
#include <string>
#include <thread>
#include <vector>

#include "common/os/clock.h"
#include "common/os/flags.h"
#include "common/wire/json_object.h"
#include "common/wire/text/resp_reader.h"
#include "tools/bench/etcd_calls.h"
#include "tools/bench/give_up.h"
#include "tools/load/clients/load_socket.h"
#include "tools/load/load_outcome.h"
#include "tools/load/load_pacer.h"
#include "tools/watch/store_lock.h"

namespace {

using namespace kv::load;
using kv::Bytes;
using kv::ByteView;
using kv::host::Endpoint;
using kv::wire::JsonObject;

constexpr std::chrono::milliseconds pause_between_writes{2};  // so the watcher is waiting again
constexpr std::chrono::seconds lock_life{600};

/// Blocks, and gives up at the first failure.
class Line {
 public:
  explicit Line(const Endpoint& server) {
    const auto addresses = must(resolve_all(Target{.endpoints = {server}}));
    socket_ = must(connect_socket(addresses.front(), Transport::tcp, Waiting::yes));
  }

  void send(ByteView bytes) {
    if (::send(socket_.number(), bytes.data(), bytes.size(), 0) != std::ssize(bytes)) {
      give_up(errno_text("cannot send"));
    }
  }
  Bytes receive() {
    constexpr int timeout_ms = 10'000;
    std::array<char, 4096> buffer{};
    pollfd readable{.fd = socket_.number(), .events = POLLIN, .revents = 0};
    const ssize_t got = ::poll(&readable, 1, timeout_ms) == 1
                            ? ::recv(socket_.number(), buffer.data(), buffer.size(), 0)
                            : 0;
    if (got <= 0) {
      give_up("the server does not answer");
    }
    return {buffer.data(), static_cast<std::size_t>(got)};
  }
  /// For Redis's protocol.
  Bytes receive_until(ByteView end) {
    Bytes answer;
    while (!answer.ends_with(end)) {
      answer += receive();
      if (answer.starts_with('-')) {
        give_up(answer);
      }
    }
    return answer;
  }

 private:
  Descriptor socket_;
};

struct EtcdLine {
  explicit EtcdLine(const Endpoint& server) : line(server), calls(kv::host::to_text(server)) {}

  void send() { line.send(std::exchange(calls.output(), {})); }
  /// The next answer, or the next message of a watch.
  Bytes await() {
    std::vector<EtcdCalls::Answer> answers;
    for (send(); answers.empty(); send()) {
      if (!calls.receive(line.receive(), answers) || (!answers.empty() && !answers[0].answered)) {
        give_up("etcd has refused a call");
      }
    }
    return answers.front().message;
  }

  Line line;
  EtcdCalls calls;
};

// --- from a write to its event -------------------------------------------------------------------

class EtcdEvents {
 public:
  EtcdEvents(const Endpoint& writer, const Endpoint& watcher) : writer_(writer), watcher_(watcher) {
    watcher_.calls.watch("event");
    watcher_.await();
  }
  void write_and_await(const std::string& value) {
    writer_.calls.put("event", value);
    writer_.send();
    while (!watcher_.await().contains(value)) {
    }
  }
  void prepare_next() { writer_.await(); }

 private:
  EtcdLine writer_;
  EtcdLine watcher_;
};

class RespEvents {
 public:
  RespEvents(const Endpoint& writer, const Endpoint& watcher) : writer_(writer), watcher_(watcher) {
    watcher_.send("CHANGES event\r\n");
    answer_ = watcher_.receive_until("*0\r\n");
    watch();
  }
  void write_and_await(const std::string& value) {
    writer_.send("SET event " + value + "\r\n");
    answer_ = watcher_.receive_until(value + "\r\n");
  }
  void prepare_next() {
    writer_.receive_until("\r\n");
    watch();
  }

 private:
  /// The position is the first element of the last answer.
  void watch() {
    const ByteView elements = ByteView{answer_}.substr(kv::wire::read_resp_part(answer_).bytes);
    const Bytes position{kv::wire::read_resp_part(elements).text};
    watcher_.send("CHANGES event BLOCK 0 AFTER " + position + "\r\n");
  }

  Line writer_;
  Line watcher_;
  Bytes answer_;
};

template <typename Events>
Outcome time_events(const std::vector<Endpoint>& servers, Moment end) {
  Events events{servers.front(), servers.back()};
  Outcome outcome;
  do {
    std::this_thread::sleep_for(pause_between_writes);
    const Moment begun = Clock::now();
    events.write_and_await("value-" + std::to_string(++outcome.ops) + ".");
    outcome.latency.record(Clock::now() - begun);
    events.prepare_next();
  } while (Clock::now() < end);
  return outcome;
}

// --- a lock changes hands ------------------------------------------------------------------------

/// By etcd's own lock service.
class EtcdLock {
 public:
  EtcdLock(const Endpoint& server, std::uint64_t id) : etcd_(server), lease_(id) {
    etcd_.calls.grant_lease(lease_, lock_life.count());
    etcd_.await();
  }
  void take() {
    etcd_.calls.lock("lock", lease_);
    taken_ = etcd_.await();
  }
  void release() {
    etcd_.calls.unlock(taken_);
    etcd_.await();
  }

 private:
  EtcdLine etcd_;
  const std::uint64_t lease_;
  Bytes taken_;
};

/// As `quintet lock` does it.
class RpcLock {
 public:
  RpcLock(const Endpoint& server, std::uint64_t id)
      : store_(must(kv::tools::StoreCalls::open({.servers = {server}}))),
        lock_(store_, "lock", std::to_string(id), lock_life) {}
  void take() { expect_ok(lock_.take(kv::host::run_now() + std::chrono::seconds{10})); }
  void release() { expect_ok(lock_.release()); }

 private:
  static void expect_ok(const kv::Reply& reply) {
    if (reply.status != kv::Status::ok) {
      give_up(reply.why);
    }
  }

  kv::tools::StoreCalls store_;
  kv::tools::StoreLock lock_;
};

/// One client at each server. It asks for the lock again as soon as it has released it.
template <typename Lock>
Outcome count_hand_overs(const std::vector<Endpoint>& servers, Moment end, JsonObject& json) {
  std::mutex mutex;
  std::vector<std::uint64_t> turns(servers.size());
  std::uint64_t last_id = 0;
  Outcome outcome;
  const auto contend = [&](const Endpoint& server, std::uint64_t id) {
    Lock lock{server, id};
    while (Clock::now() < end) {
      lock.take();
      {
        const std::lock_guard guard{mutex};
        ++turns[id - 1];
        outcome.ops += std::exchange(last_id, id) == id ? 0U : 1U;
      }
      lock.release();
    }
  };
  std::vector<std::jthread> clients;
  clients.reserve(servers.size());
  for (const Endpoint& server : servers) {
    clients.emplace_back(contend, server, clients.size() + 1);
  }
  clients.clear();
  const auto all_turns = static_cast<double>(std::reduce(turns.begin(), turns.end()));
  json.add("least_share", static_cast<double>(std::ranges::min(turns) * turns.size()) / all_turns);
  return outcome;
}

}  // namespace

int main(int argc, char** argv) {
  std::vector<Endpoint> servers;
  std::string dialect = "quintet";
  bool locks = false;
  kv::Duration time = std::chrono::seconds{2};
  kv::host::Flags flags{"bench_watch",
                        "Writes at the first server, and times the events at the last one."};
  flags.add_positional("ADDRESSES", servers, "Quintet: those for RESP; with --lock, for RPC");
  flags.add_choice("--dialect", dialect, {"quintet", "etcd"}, "what they are");
  flags.add_switch("--lock", locks, "instead, a client at each server takes one lock in turns");
  flags.add("--time", time, "how long to run");
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  std::signal(SIGPIPE, SIG_IGN);
  const bool is_etcd = dialect == "etcd";
  const auto count = is_etcd ? count_hand_overs<EtcdLock> : count_hand_overs<RpcLock>;
  const auto measure = is_etcd ? time_events<EtcdEvents> : time_events<RespEvents>;
  JsonObject json;
  const Moment begun = Clock::now();
  Outcome outcome = locks ? count(servers, begun + time, json) : measure(servers, begun + time);
  outcome.seconds = seconds_between(begun, Clock::now());
  outcome.add_to(json);
  std::printf("%s\n", json.text().c_str());
  return EXIT_SUCCESS;
}
