// Puts the load of `quintet bench` on etcd, ZooKeeper or replicas of Redis, and prints the same
// numbers. Clients have one call each under way, over our own connections, which cost less than
// the official libraries. Values that are read are compared with those that were written.
#include <sys/epoll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <memory>
#include <numeric>
#include <string>
#include <type_traits>
#include <unordered_map>
#include <vector>

#include "common/core/random.h"
#include "common/os/flags.h"
#include "common/os/json_object.h"
#include "common/os/process/server_process.h"
#include "tools/bench/etcd_calls.h"
#include "tools/bench/give_up.h"
#include "tools/bench/resp_calls.h"
#include "tools/bench/zookeeper_calls.h"
#include "tools/load/clients/load_socket.h"
#include "tools/load/load_outcome.h"
#include "tools/load/load_pacer.h"
#include "tools/load/load_workload.h"

namespace {

using namespace kv::load;
using kv::Bytes;
using kv::ByteView;

constexpr std::uint64_t clients_most = 20'000;
constexpr std::chrono::seconds timeout{10};  // without any answer

struct Plan {
  Target target;
  std::string dialect = "etcd";
  std::uint64_t clients = 50;
  std::uint64_t connections = 0;  // 0: one for each client
  std::uint64_t value_bytes = 64;
  std::uint64_t gets_percent = 50;
  std::uint64_t keys = 10'000;
  std::uint64_t seconds = 5;
  std::uint64_t requests_max = UINT64_MAX;
  std::uint64_t wait_for = 0;  // resp: replicas
  std::uint64_t rate = 0;      // calls a second; 0: a closed loop
  std::uint64_t seed = 1;
  bool no_fill = false;
};

template <typename Calls>
Calls calls_to(const kv::host::SocketAddress& address, const Plan& plan) {
  if constexpr (std::is_same_v<Calls, RespCalls>) {
    return Calls{plan.wait_for};
  } else {
    return Calls{to_text(address)};
  }
}

/// For connections like EtcdCalls, or another class with the same functions.
template <typename Calls>
class PeerLoad {
 public:
  explicit PeerLoad(const Plan& plan) : plan_(plan), epoll_(make_epoll()) {
    connect_all();
    clients_.resize(plan.clients);
    for (std::uint64_t i = 0; i < plan.clients; ++i) {
      clients_[i].link = links_[i % links_.size()].get();
    }
  }

  Outcome fill() { return play(plan_.keys, Moment::max(), /*filling=*/true); }
  Outcome run() {
    const Moment end = Clock::now() + std::chrono::seconds{plan_.seconds};
    return play(plan_.requests_max, end, /*filling=*/false);
  }

 private:
  struct Link {
    Descriptor socket;
    Calls calls;
    std::unordered_map<typename Calls::Stream, std::uint64_t> callers;  // the client of each call
  };
  struct Client {
    Link* link = nullptr;
    std::uint64_t key = 0;
    bool gets = false;
    Moment begun;
  };

  void connect_all() {
    if (!epoll_.open()) {
      give_up(errno_text("cannot make an epoll instance"));
    }
    const auto addresses = resolve_all(plan_.target);
    if (!addresses) {
      give_up(addresses.error().message);
    }
    for (std::uint64_t i = 0; i < (plan_.connections > 0 ? plan_.connections : plan_.clients);
         ++i) {
      const auto& address = (*addresses)[i % addresses->size()];
      auto socket = connect_socket(address, Transport::tcp, Waiting::yes);
      if (!socket) {
        give_up(socket.error().message);
      }
      epoll_event event{.events = EPOLLIN, .data = {.u64 = i}};
      if (epoll_ctl(epoll_.number(), EPOLL_CTL_ADD, socket->number(), &event) != 0) {
        give_up(errno_text("cannot watch a socket"));
      }
      links_.push_back(
          std::make_unique<Link>(Link{std::move(*socket), calls_to<Calls>(address, plan_), {}}));
    }
  }

  /// The value depends only on the key, so every answer can be checked.
  Bytes value(std::uint64_t key) const {
    Bytes value = Workload::key(key);
    value.resize(plan_.value_bytes, static_cast<char>('a' + key % 26));
    return value;
  }

  Outcome play(std::uint64_t most, Moment end, bool filling) {
    outcome_ = {};
    filling_ = filling;
    const Moment begun = Clock::now();
    const double used = processor_seconds();
    pacer_ = Pacer{{begun, end, most, filling ? 0 : plan_.rate}};
    answered_at_ = begun;
    idle_.resize(clients_.size());
    std::iota(idle_.begin(), idle_.end(), std::uint64_t{0});
    start_due();
    while (under_way_ > 0 || !pacer_.is_over(Clock::now())) {
      wait();
      if (pacer_.is_open_loop()) {
        start_due();
      }
    }
    outcome_.seconds = seconds_between(begun, Clock::now());
    outcome_.busy = (processor_seconds() - used) / outcome_.seconds;
    return outcome_;
  }

  void start_due() {
    const Moment now = Clock::now();
    while (!idle_.empty() && start(idle_.front(), now)) {
      idle_.pop_front();
    }
    for (const auto& link : links_) {
      send_all(*link);
    }
  }

  /// Returns false if no call is due.
  bool start(std::uint64_t index, Moment now) {
    const Pacer::Leave leave = pacer_.take(now, 1);
    if (leave.count == 0) {
      return false;
    }
    Client& client = clients_[index];
    client.key = filling_ ? plan_.keys - 1 - leave.first : random_.below(plan_.keys);
    client.gets = !filling_ && random_.below(100) < plan_.gets_percent;
    client.begun = leave.due;
    Calls& calls = client.link->calls;
    const std::string key = Workload::key(client.key);
    const auto stream = client.gets ? calls.get(key) : calls.put(key, value(client.key));
    client.link->callers.emplace(stream, index);
    ++under_way_;
    return true;
  }

  void wait() {
    std::array<epoll_event, 256> events;
    const auto pause = pacer_.is_open_loop() ? std::chrono::milliseconds{1} : timeout;
    const int count = epoll_wait(epoll_.number(), events.data(), static_cast<int>(events.size()),
                                 static_cast<int>(pause.count()));
    if ((count == 0 && Clock::now() - answered_at_ >= timeout) || (count < 0 && errno != EINTR)) {
      give_up("no answer for " + std::to_string(timeout.count()) + " s");
    }
    for (int i = 0; i < count; ++i) {
      receive(*links_[events[static_cast<std::size_t>(i)].data.u64]);
    }
  }

  void receive(Link& link) {
    const ssize_t got = recv(link.socket.number(), buffer_.data(), buffer_.size(), 0);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
      return;
    }
    answers_.clear();
    if (got <= 0 ||
        !link.calls.receive(ByteView{buffer_.data(), static_cast<std::size_t>(got)}, answers_)) {
      give_up("the server ended a connection");
    }
    const Moment now = Clock::now();
    for (const typename Calls::Answer& answer : answers_) {
      finish(link, answer, now);
    }
    send_all(link);
  }

  void finish(Link& link, const typename Calls::Answer& answer, Moment now) {
    const auto caller = link.callers.extract(answer.stream);
    Client& client = clients_[caller.mapped()];
    --under_way_;
    if (!answer.answered) {
      outcome_.count_error(1, "the server did not do it");
    } else if (client.gets && answer.value != value(client.key)) {
      outcome_.count_wrong_answer(answer.value, value(client.key));
    } else {
      ++outcome_.ops;
      outcome_.latency.record(now - client.begun);
    }
    answered_at_ = now;
    if (!start(caller.mapped(), now)) {
      idle_.push_back(caller.mapped());
    }
  }

  void send_all(Link& link) {
    Bytes& output = link.calls.output();
    ByteView rest = output;
    while (!rest.empty()) {
      const ssize_t sent = send(link.socket.number(), rest.data(), rest.size(), MSG_NOSIGNAL);
      if (sent < 0 && errno != EAGAIN && errno != EINTR) {
        give_up(errno_text("cannot send"));
      }
      // No event for a full socket: flow control keeps the pending data smaller than its buffer.
      rest.remove_prefix(sent < 0 ? 0 : static_cast<std::size_t>(sent));
    }
    output.clear();
  }

  const Plan& plan_;
  Descriptor epoll_;
  std::vector<std::unique_ptr<Link>> links_;
  std::vector<Client> clients_;
  std::vector<typename Calls::Answer> answers_;
  std::array<char, 64 * 1024> buffer_{};
  kv::Random random_{plan_.seed};
  Outcome outcome_;
  Pacer pacer_{Pacer::Plan{}};
  std::deque<std::uint64_t> idle_;  // the clients without a call
  Moment answered_at_;
  bool filling_ = false;
  std::uint64_t under_way_ = 0;
};

void print(const Plan& plan, const Outcome& outcome) {
  kv::host::JsonObject json;
  json.add("target", plan.dialect).add("clients", plan.clients).add("value", plan.value_bytes);
  json.add("connections", plan.connections > 0 ? plan.connections : plan.clients);
  json.add("gets", plan.gets_percent).add("keys", plan.keys);
  outcome.add_to(json);
  json.add("generator_busy", outcome.busy);
  std::printf("%s\n", json.text().c_str());
}

template <typename Calls>
Outcome play(const Plan& plan) {
  PeerLoad<Calls> load{plan};
  if (!plan.no_fill && load.fill().errors > 0) {
    give_up(plan.dialect + " refused a put");
  }
  return load.run();
}

}  // namespace

int main(int argc, char** argv) {
  Plan plan;
  kv::host::Flags flags{"bench_peer", "Puts load on what `make bench` compares replicas with."};
  flags.add_positional("ADDRESSES", plan.target.endpoints, "the members' client addresses");
  flags.add_choice("--dialect", plan.dialect, {"etcd", "zookeeper", "resp"}, "what they speak");
  flags.topic("Load");
  flags.add("--wait", plan.wait_for, {0, 1000}, "resp: a WAIT for so many replicas after each SET");
  flags.add("--clients", plan.clients, {1, clients_most}, "each with one call under way");
  flags.add("--connections", plan.connections, {0, clients_most},
            "which the clients share, spread over the addresses; 0: one a client");
  flags.add("--value", plan.value_bytes, {1, 1 << 20}, "bytes of each value");
  flags.add("--gets", plan.gets_percent, {0, 100}, "percent of linearizable reads");
  flags.add("--keys", plan.keys, {1, 1'000'000}, "different keys, drawn evenly");
  flags.add("--seconds", plan.seconds, {1, 3600}, "how long to run");
  flags.add("--ops", plan.requests_max, {1, UINT64_MAX}, "end after that many, if that is sooner");
  flags.add("--rate", plan.rate, {0, 1'000'000},
            "calls a second, with latency from when each was due; 0: as fast as they are answered");
  flags.add("--seed", plan.seed, {}, "of the keys drawn");
  flags.add_switch("--no-fill", plan.no_fill, "don't write every key once at the beginning");
  flags.finally([&plan] {
    return std::string{plan.wait_for > 0 && plan.dialect != "resp"
                           ? "--wait works only with the protocol resp"
                           : ""};
  });
  flags.show_first({"--dialect", "--clients", "--seconds"});
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  std::signal(SIGPIPE, SIG_IGN);
  kv::host::raise_descriptor_limit();
  const Outcome outcome = plan.dialect == "etcd"   ? play<EtcdCalls>(plan)
                          : plan.dialect == "resp" ? play<RespCalls>(plan)
                                                   : play<ZookeeperCalls>(plan);
  if (!outcome.first_error.empty()) {
    std::fprintf(stderr, "bench_peer: first error: %s\n", outcome.first_error.c_str());
  }
  print(plan, outcome);
  return EXIT_SUCCESS;
}
