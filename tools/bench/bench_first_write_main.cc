// Measures how long writes are impossible after a server was killed. It kills the server, and sends
// writes to all others, each over two connections, until one succeeds that was requested after the
// kill.
//
// A write that a server delays counts when it is done. A write without an answer is given up after
// `--patience` and sent again, because it may have gone to the dead server.
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include "common/os/clock.h"
#include "common/os/flags.h"
#include "common/wire/json_object.h"
#include "tools/bench/etcd_calls.h"
#include "tools/bench/give_up.h"
#include "tools/load/clients/load_socket.h"
#include "tools/load/load_pacer.h"

namespace {

using namespace std::chrono_literals;
using kv::Bytes;
using kv::ByteView;
using kv::host::SocketAddress;
using kv::load::Clock;
using kv::load::Descriptor;
using kv::load::EtcdCalls;
using kv::load::give_up;
using kv::load::send_whole;

constexpr auto pause_after_refusal = 2ms;
constexpr auto give_up_after = 30s;
constexpr unsigned askers_per_server = 2;

struct Plan {
  std::string dialect = "line";
  kv::load::Target target;
  std::uint64_t victim = 0;
  bool freezes = false;
  kv::Duration timeout = 100ms;
};

/// The next bytes. Empty when the time is up or the connection has ended.
ByteView receive_some(int socket, std::array<char, 4096>& buffer) {
  const ssize_t got = recv(socket, buffer.data(), buffer.size(), 0);
  return {buffer.data(), got > 0 ? static_cast<std::size_t>(got) : 0};
}

/// Each attempt is a new client, so that no answer is the repetition of an earlier one.
bool line_writes(int socket) {
  static std::atomic<unsigned> attempts{0};
  const std::string id = "@" + std::to_string(getpid()) + "-" + std::to_string(++attempts) + ".1 ";
  Bytes answer;
  std::array<char, 4096> buffer;
  if (!send_whole(socket, id + "PUT first-write done\n")) {
    return false;
  }
  while (!answer.contains('\n')) {
    const ByteView some = receive_some(socket, buffer);
    if (some.empty()) {
      return false;
    }
    answer += some;
  }
  return answer == id + "OK\n";
}

bool etcd_writes(int socket) {
  EtcdCalls calls{"127.0.0.1"};
  calls.put("first-write", "done");
  std::vector<EtcdCalls::Answer> answers;
  std::array<char, 4096> buffer;
  while (answers.empty()) {
    if (!send_whole(socket, calls.output())) {
      return false;
    }
    calls.output().clear();
    const ByteView some = receive_some(socket, buffer);
    if (some.empty() || !calls.receive(some, answers)) {
      return false;
    }
  }
  return answers.front().answered;
}

/// A socket whose calls wait for at most `timeout`.
Descriptor open_socket(const SocketAddress& address, kv::Duration timeout) {
  Descriptor socket{::socket(address.family(), SOCK_STREAM | SOCK_CLOEXEC, 0)};
  const timeval limit = kv::host::timeval_of(timeout);
  setsockopt(socket.number(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  setsockopt(socket.number(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  if (connect(socket.number(), address.get(), address.length) != 0) {
    socket.close();
  }
  return socket;
}

/// SIGSTOP takes effect only when the process's main thread runs. Until then the others can serve.
void await_stop(std::uint64_t process) {
  const std::string path = "/proc/" + std::to_string(process) + "/stat";
  const auto deadline = Clock::now() + give_up_after;
  for (std::string line; !line.contains(") T "); std::this_thread::sleep_for(1ms)) {
    if (!std::getline(std::ifstream{path}, line) || Clock::now() > deadline) {
      give_up("process " + std::to_string(process) + " has not stopped");
    }
  }
}

class FirstWrite {
 public:
  FirstWrite(const Plan& plan, std::vector<SocketAddress> addresses)
      : plan_(plan), addresses_(std::move(addresses)) {}

  /// The time since the kill.
  kv::load::Nanoseconds await() {
    begun_ = Clock::now();
    if (plan_.victim != 0 &&
        kill(static_cast<pid_t>(plan_.victim), plan_.freezes ? SIGSTOP : SIGKILL) != 0) {
      give_up(kv::load::errno_text("cannot kill " + std::to_string(plan_.victim)));
    }
    if (plan_.freezes) {
      await_stop(plan_.victim);
    }
    std::vector<std::jthread> askers;
    for (unsigned i = 0; i < askers_per_server; ++i) {
      for (const SocketAddress& address : addresses_) {
        askers.emplace_back([this, &address, i] { ask(address, i); });
      }
    }
    askers.clear();  // joins the threads
    return kv::load::Nanoseconds{taken_.load()};
  }

 private:
  void ask(const SocketAddress& address, unsigned order) {
    // The clients of one server start at different times, so there is always a recent request.
    std::this_thread::sleep_for(order * plan_.timeout / askers_per_server);
    while (taken_.load() == 0 && Clock::now() - begun_ < give_up_after) {
      const Descriptor socket = open_socket(address, plan_.timeout);
      const bool done = socket.open() && (plan_.dialect == "etcd" ? etcd_writes(socket.number())
                                                                  : line_writes(socket.number()));
      if (done) {
        kv::load::Nanoseconds::rep none = 0;
        taken_.compare_exchange_strong(none, (Clock::now() - begun_).count());
      } else {
        std::this_thread::sleep_for(pause_after_refusal);
      }
    }
  }

  const Plan& plan_;
  std::vector<SocketAddress> addresses_;
  kv::load::Moment begun_;
  std::atomic<kv::load::Nanoseconds::rep> taken_{0};  // of the first success; 0: none yet
};

}  // namespace

int main(int argc, char** argv) {
  Plan plan;
  kv::host::Flags flags{"bench_first_write",
                        "Kills a server, and measures when another one has executed a write."};
  flags.add_choice("--dialect", plan.dialect, {"line", "etcd"}, "how they are asked");
  flags.add("--kill", plan.victim, {0, INT32_MAX}, "the process to kill; 0: none");
  flags.add_switch("--freeze", plan.freezes, "send it SIGSTOP instead of SIGKILL");
  flags.add("--patience", plan.timeout, "after this time a write without an answer is sent again");
  flags.add_positional("ADDRESSES", plan.target.endpoints, "who stays");
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  FirstWrite first_write{plan, kv::load::must(kv::load::resolve_all(plan.target))};
  const auto taken = first_write.await();
  if (taken.count() == 0) {
    give_up("no write succeeded within 30 s");
  }
  kv::wire::JsonObject json;
  json.add("first_write_ms", static_cast<double>(taken.count()) * 1e-6);
  std::printf("%s\n", json.text().c_str());
  return EXIT_SUCCESS;
}
