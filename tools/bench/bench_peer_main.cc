// Puts the load of `quintet bench` on etcd or on replicas of Redis, and prints the same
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
#include <string>
#include <type_traits>
#include <unordered_map>
#include <vector>

#include "common/core/random.h"
#include "common/os/flags.h"
#include "common/os/process/server_process.h"
#include "common/wire/json_object.h"
#include "tools/bench/etcd_calls.h"
#include "tools/bench/give_up.h"
#include "tools/bench/resp_calls.h"
#include "tools/load/clients/load_driver.h"

namespace {

using namespace kv::load;
using kv::Bytes;
using kv::ByteView;

struct PeerPlan : Plan {
  std::string dialect = "etcd";
  std::uint32_t connections = 0;  // 0: one for each client
  std::uint64_t wait_for = 0;     // resp: replicas
  bool no_fill = false;
};

template <typename Calls>
Calls calls_to(const kv::host::SocketAddress& address, const PeerPlan& plan) {
  if constexpr (std::is_same_v<Calls, RespCalls>) {
    return Calls{plan.wait_for};
  } else {
    return Calls{to_text(address)};
  }
}

/// For connections like EtcdCalls, or another class with the same functions. It draws each key when
/// the call starts, because a Workload's prepared requests cover only 64 MiB of a large store.
template <typename Calls>
class PeerLoad final : public Driver {
 public:
  PeerLoad(const PeerPlan& peer, Descriptor epoll)
      : Driver(peer, std::move(epoll)), clients_(peer.clients), random_(peer.mix.seed) {
    const auto addresses = must(resolve_all(peer.target));
    for (ClientIndex i = 0; i < peer.connections; ++i) {
      const auto& address = addresses[i % addresses.size()];
      Descriptor socket = must(connect_watched(address, Waiting::yes, i, EPOLLIN));
      send_all(links_.emplace_back(Link{std::move(socket), calls_to<Calls>(address, peer), {}}));
    }
    for (ClientIndex i = 0; i < peer.clients; ++i) {
      idle(i);
    }
    answered_at_ = Clock::now();
  }

 private:
  struct Link {
    Descriptor socket;
    Calls calls;
    std::unordered_map<typename Calls::Stream, ClientIndex> callers;  // the client of each call
  };
  struct Client {
    std::uint64_t key = 0;
    bool gets = false;
    Moment begun;
  };

  std::size_t drawable(ClientIndex) const override { return 1; }
  std::uint32_t fill_depth() const override { return 1; }
  void abandon() override { give_up("the servers have stopped answering"); }
  void on_tick(Moment now) override {
    if (now - answered_at_ > plan().timeout) {
      abandon();
    }
  }

  /// The value depends only on the key, so every answer can be checked.
  Bytes value(std::uint64_t key) const {
    Bytes value = Workload::key(key);
    value.resize(plan().mix.value_bytes, static_cast<char>('a' + key % 26));
    return value;
  }

  void start(ClientIndex index, const Pacer::Leave& leave, Moment) override {
    const Mix& mix = plan().mix;
    Client& client = clients_[index];
    client.key = is_filling() ? mix.keys - 1 - leave.first : random_.below(mix.keys);
    client.gets = !is_filling() && random_.below(100) < mix.gets_percent;
    client.begun = leave.due;
    Link& link = links_[index % links_.size()];
    const std::string key = Workload::key(client.key);
    const auto stream = client.gets ? link.calls.get(key) : link.calls.put(key, value(client.key));
    link.callers.emplace(stream, index);
    if (answers_.empty()) {  // else on_ready() sends all new calls at once
      send_all(link);
    }
  }

  void on_ready(ClientIndex index, std::uint32_t) override {
    Link& link = links_[index];
    const ssize_t got = recv(link.socket.number(), buffer_.data(), buffer_.size(), 0);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
      return;
    }
    if (got <= 0 ||
        !link.calls.receive(ByteView{buffer_.data(), static_cast<std::size_t>(got)}, answers_)) {
      give_up("the server ended a connection");
    }
    const Moment now = Clock::now();
    for (const typename Calls::Answer& answer : answers_) {
      finish(link.callers.extract(answer.stream).mapped(), answer, now);
    }
    answers_.clear();
    send_all(link);
  }

  void finish(ClientIndex index, const Calls::Answer& answer, Moment now) {
    const Client& client = clients_[index];
    if (!answer.answered) {
      outcome().count_error(1, "the server did not do it");
    } else if (client.gets && answer.value != value(client.key)) {
      outcome().count_wrong_answer(answer.value, value(client.key));
    } else {
      ++outcome().ops;
      outcome().latency.record(now - client.begun);
    }
    answered_at_ = now;
    finished(index, now);
  }

  static void send_all(Link& link) {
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

  std::deque<Link> links_;
  std::vector<Client> clients_;
  std::vector<typename Calls::Answer> answers_;  // empty outside on_ready()
  std::array<char, 64 * 1024> buffer_{};
  kv::Random random_;
  Moment answered_at_;
};

void print(const PeerPlan& plan, const Outcome& outcome) {
  kv::wire::JsonObject json;
  json.add("target", plan.dialect).add("clients", plan.clients).add("value", plan.mix.value_bytes);
  json.add("connections", plan.connections);
  json.add("gets", plan.mix.gets_percent).add("keys", plan.mix.keys);
  outcome.add_to(json);
  json.add("generator_busy", outcome.busy);
  std::printf("%s\n", json.text().c_str());
}

template <typename Calls>
Outcome play(const PeerPlan& plan) {
  Descriptor epoll = make_epoll();
  if (!epoll.open()) {
    give_up(errno_text("cannot make an epoll instance"));
  }
  PeerLoad<Calls> load{plan, std::move(epoll)};
  if (!plan.no_fill && load.fill().ops < plan.mix.keys) {
    give_up(plan.dialect + " has not stored every key");
  }
  return load.run();
}

}  // namespace

int main(int argc, char** argv) {
  PeerPlan plan;
  plan.timeout = std::chrono::seconds{10};  // without any answer
  std::uint32_t seconds = 5;
  kv::host::Flags flags{"bench_peer", "Puts load on what `make bench` compares replicas with."};
  flags.add_positional("ADDRESSES", plan.target.endpoints, "the members' client addresses");
  flags.add_choice("--dialect", plan.dialect, {"etcd", "resp"}, "what they speak");
  flags.topic("Load");
  flags.add("--wait", plan.wait_for, {0, 1000}, "resp: a WAIT for so many replicas after each SET");
  flags.add("--clients", plan.clients, {1, clients_max}, "each with one call under way");
  flags.add("--connections", plan.connections, {0, clients_max},
            "which the clients share, spread over the addresses; 0: one a client");
  flags.add("--value", plan.mix.value_bytes, {1, 1 << 20}, "bytes of each value");
  flags.add("--gets", plan.mix.gets_percent, {0, 100}, "percent of linearizable reads");
  flags.add("--keys", plan.mix.keys, {1, 1'000'000}, "different keys, drawn evenly");
  flags.add("--seconds", seconds, {1, 3600}, "how long to run");
  flags.add("--ops", plan.requests_max, {1, UINT64_MAX}, "end after that many, if that is sooner");
  flags.add("--rate", plan.rate, {0, 1'000'000},
            "calls a second, with latency from when each was due; 0: as fast as they are answered");
  flags.add("--seed", plan.mix.seed, {}, "of the keys drawn");
  flags.add_switch("--no-fill", plan.no_fill, "don't write every key once at the beginning");
  flags.finally([&plan] {
    return plan.wait_for > 0 && plan.dialect != "resp"
               ? kv::Error{"--wait works only with the protocol resp"}
               : kv::Result<>{};
  });
  flags.show_first({"--dialect", "--clients", "--seconds"});
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  plan.seconds = seconds;
  plan.connections = plan.connections > 0 ? plan.connections : plan.clients;
  std::signal(SIGPIPE, SIG_IGN);
  kv::host::raise_descriptor_limit();
  const Outcome outcome = plan.dialect == "etcd" ? play<EtcdCalls>(plan) : play<RespCalls>(plan);
  if (outcome.first_error) {
    std::fprintf(stderr, "bench_peer: first error: %s\n", outcome.first_error->c_str());
  }
  print(plan, outcome);
  return EXIT_SUCCESS;
}
