#include "tools/cluster/control/ctl_command.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/joined.h"
#include "common/core/text/wrapping.h"
#include "common/os/disk/whole_file.h"
#include "common/os/flags.h"
#include "common/os/process/standard_output.h"
#include "tools/cluster/by_hand.h"
#include "tools/cluster/control/cluster_status.h"
#include "tools/cluster/control/control_server.h"
#include "tools/cluster/control/ctl_words.h"
#include "tools/cluster/control/remote_ctl.h"

namespace kv::tools {
namespace {

constexpr int exit_refused = 1;

int fail(const std::string& why) {
  host::print_message("quintet ctl", why);
  return exit_refused;
}

bool send_all(int socket, std::string_view text) {
  while (!text.empty()) {
    const ssize_t sent = ::send(socket, text.data(), text.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EINTR) {
      return false;
    }
    text.remove_prefix(static_cast<std::size_t>(sent > 0 ? sent : 0));
  }
  return ::shutdown(socket, SHUT_WR) == 0;
}

/// Scripts read an answer such as `leader is node 3`, so beside one the confirmation goes to
/// standard error. The change is made, so lost output is no failure.
void print_confirmation(const std::string& what, bool has_printed) {
  if (has_printed || !host::print_now(host::fitted_for(STDOUT_FILENO, what + "\n"))) {
    std::fputs(host::fitted_for(STDERR_FILENO, what + "\n").c_str(), stderr);
  }
}

/// Passes the lines of the answer to `print` as they arrive. The last one has the result.
int read_answer(int socket, const std::function<Result<>(const std::string& line)>& print) {
  bool has_printed = false;
  std::string confirmation;
  std::string pending;
  char buffer[4096];
  while (true) {
    const ssize_t got = ::recv(socket, buffer, sizeof buffer, 0);
    if (got < 0 && errno == EINTR) {
      continue;
    }
    if (got <= 0) {
      return fail("the cluster ended meanwhile");
    }
    pending.append(buffer, static_cast<std::size_t>(got));
    for (std::size_t end = 0; (end = pending.find('\n')) != std::string::npos;) {
      const std::string line = pending.substr(0, end);
      pending.erase(0, end + 1);
      if (line == "ok") {
        if (!confirmation.empty()) {
          print_confirmation(confirmation, has_printed);
        }
        return 0;
      }
      if (line.starts_with("done ")) {
        confirmation = line.substr(std::string_view{"done "}.size());
        continue;
      }
      if (line.starts_with("error ")) {
        return fail(line.substr(std::string_view{"error "}.size()));
      }
      if (const Result<> printed = print(line); !printed) {
        return fail(printed.error().message);
      }
      has_printed = true;
    }
  }
}

/// `columns` is 0 if the lines must stay as they are.
int print_answer(int socket, std::size_t columns) {
  return read_answer(socket, [columns](const std::string& line) {
    return host::print_now(wrapped_lines(line + "\n", columns));
  });
}

int print_status(int socket, std::size_t columns) {
  std::vector<std::string> lines;
  const int exit_code = read_answer(socket, [&lines](const std::string& line) {
    lines.push_back(line);
    return Result<>{};
  });
  const Result<> printed = host::print_now(cluster::fitted_status(lines, columns));
  return printed ? exit_code : fail(printed.error().message);
}

/// Without --dir: the cluster in the default folder, or else the one of `quintet run`.
Result<host::Descriptor> connect_to_the_running_cluster() {
  Result<host::Descriptor> socket = cluster::connect_control(cluster::Plan{}.dir);
  if (socket) {
    return socket;
  }
  const std::vector<std::string> running = cluster::running_by_hand();
  if (running.empty()) {
    return Error{socket.error().message +
                 " or logs/: start one with `make run PHASE=5`, or name its folder with --dir"};
  }
  if (running.size() > 1) {
    return Error{fmt::format("clusters run in {}: name one with --dir", joined(running, " and "))};
  }
  return cluster::connect_control(running.front());
}

constexpr std::size_t scenario_bytes_max = std::size_t{64} * 1024 * 1024;

constexpr Duration ctl_timeout_max = std::chrono::hours{24};

struct CtlFlags {
  std::string dir;
  bool reset = false;
  bool force = false;
  RemoteCtl remote;
  std::vector<std::string> words;

  bool is_remote() const { return !remote.access.servers.empty(); }
};

Result<> read_remote_command(CtlFlags& ctl) {
  const auto change = read_remote_words(ctl.words);
  if (!change) {
    return change.error();
  }
  ctl.remote.change = *change;
  if (ctl.remote.change) {
    ctl.remote.change->force = ctl.force;
  }
  return ctl.dir.empty() && !ctl.reset ? Result<>{}
                                       : Error{"--dir and --reset don't go with --servers"};
}

Result<> check_local_command(const CtlFlags& ctl) {
  const remote::RemoteFlags& access = ctl.remote.access;
  if (access.security.tls.wanted() || access.security.insecure || !access.secret_file.empty() ||
      !access.password_file.empty() || ctl.remote.timeout) {
    return Error{"--timeout, --password-file, --cluster-secret, --insecure and TLS need --servers"};
  }
  return check_ctl_words(ctl.words);
}

/// Checks the flags and the words.
Result<> read_command(CtlFlags& ctl) {
  if (auto read = ctl.is_remote() ? read_remote_command(ctl) : check_local_command(ctl); !read) {
    return read;
  }
  const std::string& verb = ctl.words.front();
  if (ctl.force && verb != "add" && verb != "remove" && verb != "replace") {
    return Error{"--force is only for add, remove and replace"};
  }
  return ctl.remote.json && verb != "status" ? Error{"--json is only for status"} : Result<>{};
}

Result<Duration> read_ctl_timeout(std::string_view text) {
  const auto timeout = host::read_duration(text);
  return timeout && (*timeout <= Duration{} || *timeout > ctl_timeout_max)
             ? Error{"the time must be more than 0 and at most 24h"}
             : timeout;
}

void add_ctl_flags(host::Flags& flags, CtlFlags& ctl) {
  flags.add("--dir", ctl.dir,
            "the cluster's folder; by default cluster, or else that of `quintet run`", "DIR");
  flags.add_switch("--reset", ctl.reset,
                   "links that are cut break their connections, instead of falling silent");
  flags.add_switch("--force", ctl.force,
                   "add, remove or replace in phase 3 without a majority: the silent members are "
                   "dead");
  flags.add_switch("--json", ctl.remote.json, "status as one line of JSON");
  flags.show_first({"--dir"});
  remote::add_remote_flags(flags, ctl.remote.access);
  flags.add_value(
      "--timeout", "TIME", "", host::reader_of(ctl.remote.timeout, read_ctl_timeout),
      "with --servers: how long status waits for a replica (1.5 s), or a change for progress (30 "
      "s; 2 minutes during a catch-up)");
  flags.add_rest("WORD", ctl.words, "what to do");
  flags.finally([&ctl] { return read_command(ctl); });
}

int run_local_ctl(const CtlFlags& ctl) {
  std::vector<std::string> words = ctl.words;
  if (ctl.force || ctl.remote.json) {
    words.emplace_back(ctl.force ? "force" : "json");
  }
  std::string text;
  if (words.front() == "play") {
    Result<Bytes> scenario = host::read_whole_file(words[1], scenario_bytes_max);
    if (!scenario) {
      return fail(words[1] + ": " + scenario.error().message);
    }
    text = std::move(*scenario);
    words.resize(1);
  }
  const Result<host::Descriptor> socket =
      ctl.dir.empty() ? connect_to_the_running_cluster() : cluster::connect_control(ctl.dir);
  if (!socket) {
    return fail(socket.error().message);
  }
  if (const pid_t suspended = cluster::suspended_process_at(*socket); suspended != 0) {
    return fail(fmt::format(
        "the cluster is suspended, with all its links: type fg in its terminal, or kill -CONT {}. "
        "To pause one replica, take `quintet ctl pause NODE`",
        suspended));
  }
  if (!send_all(socket->number(),
                fmt::format("{}{}\n{}", ctl.reset ? "reset " : "", joined(words, " "), text))) {
    return fail("the cluster ended meanwhile");
  }
  const std::size_t columns = ctl.remote.json ? 0 : host::window_columns(STDOUT_FILENO);
  return words.front() == "status" && columns > 0 ? print_status(socket->number(), columns)
                                                  : print_answer(socket->number(), columns);
}

}  // namespace

int ctl_command(int argc, const char* const* argv) {
  CtlFlags ctl;
  host::Flags flags{"quintet ctl",
                    "Shows and changes a running cluster.\nWith --servers, any cluster:\n  " +
                        list_of_remote_verbs() +
                        ".\nWithout, the one of `quintet cluster` or `quintet run`:\n  " +
                        list_of_verbs() +
                        ".\nNODE is a number; to kill, pause or remove also a role such as leader; "
                        "to kill or pause also any; to restart or resume also all. `restart all` "
                        "restarts the healthy nodes too. ROLE is one "
                        "part of a replica, as for --fail: coordinator or participant; proposer, "
                        "acceptor or learner; raft; or all. A fault may "
                        "begin with `for TIME`, and then ends by itself."};
  add_ctl_flags(flags, ctl);
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  if (!ctl.is_remote()) {
    return run_local_ctl(ctl);
  }
  const Result<> result = run_remote_ctl(ctl.remote);
  return result ? 0 : fail(result.error().message);
}

}  // namespace kv::tools
