#include "tools/watch/lock_command.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <cstdlib>
#include <span>
#include <string>
#include <vector>

#include "common/os/clock.h"
#include "common/os/process/server_process.h"
#include "common/os/process/standard_output.h"
#include "tools/remote/cluster_view.h"
#include "tools/watch/child_command.h"
#include "tools/watch/store_lock.h"

namespace kv::tools {
namespace {

constexpr const char* program = "quintet lock";
constexpr Duration life_min = std::chrono::milliseconds{300};
constexpr Duration life_max = std::chrono::hours{24};

struct Settings {
  std::vector<std::string> names;  // one
  std::vector<std::string> command;
  Duration life = std::chrono::seconds{15};
  std::optional<Duration> wait;
  remote::RemoteFlags remote;
};

Result<> check_settings(const Settings& settings) {
  if (settings.names.size() != 1 || settings.names[0].empty() || settings.command.empty()) {
    return Error{"give a name, two dashes and a command: quintet lock NAME -- COMMAND..."};
  }
  return settings.life < life_min || settings.life > life_max
             ? Error{"--ttl must be between 300ms and 24h"}
             : Result<>{};
}

/// People can see in it who holds a lock.
std::string own_name() {
  std::array<char, HOST_NAME_MAX + 1> machine{};
  ::gethostname(machine.data(), machine.size() - 1);
  return std::string{machine.data()} + ":" + std::to_string(::getpid()) + ":" +
         std::to_string(host::seed_or_drawn({}));
}

void complain(const Settings& settings, std::string_view what, const std::string& why) {
  host::print_error(
      {program, ": ", settings.names.front(), ": ", what, ": ", remote::printable(why)});
}

/// Renews after a third of the lock's life, and tries until two thirds are over.
Reply renew_in_time(StoreLock& lock, ChildCommand& child, Duration life) {
  const Instant until = lock.written_at() + life * 2 / 3;
  Reply reply{.status = Status::unavailable, .why = "this process was paused"};
  const auto has_ended = [&child] { return child.wait(host::run_now()).has_value(); };
  while (reply.status == Status::unavailable && host::run_now() < until) {
    reply = lock.renew(until - host::run_now(), has_ended);
    const Instant again = std::min(until, host::run_now() + StoreCalls::retry_pause);
    if (reply.status == Status::unavailable && child.wait(again)) {
      return {};  // it has ended while the lock was valid
    }
  }
  return reply;
}

int hold(const Settings& settings, StoreLock& lock, ChildCommand& child) {
  for (;;) {
    const std::optional<int> status = child.wait(lock.written_at() + settings.life / 3);
    if (status && host::run_now() < lock.written_at() + settings.life) {
      const Reply released = lock.release();
      if (released.status == Status::conflict) {
        complain(settings, "the lock was lost while the command ran", "the lock's key has changed");
        return exit_no_lock;
      }
      if (released.status != Status::ok) {
        complain(settings, "the release failed, so the key stays locked until it expires",
                 released.why);
      }
      return *status;
    }
    if (const Reply renewed = renew_in_time(lock, child, settings.life);
        renewed.status != Status::ok) {
      child.send(SIGTERM);
      const Instant soon = host::run_now() + settings.life / 4;
      child.wait(std::min(soon, lock.written_at() + settings.life * 11 / 12));
      do {  // again, for a process that was started meanwhile
        child.send(SIGKILL);
      } while (!child.wait(host::run_now() + StoreCalls::retry_pause));
      complain(settings, "the lock is lost, so the command was ended", renewed.why);
      return exit_no_lock;
    }
  }
}

int run_locked(const Settings& settings, ChildCommand& child) {
  if (const Result<> guarded = child.start_guard(); !guarded) {
    host::print_error({program, ": ", guarded.error().message});
    return EXIT_FAILURE;
  }
  auto store = StoreCalls::open(settings.remote);
  if (!store) {
    host::print_error({program, ": ", store.error().message});
    return EXIT_FAILURE;
  }
  StoreLock lock{*store, settings.names.front(), own_name(), settings.life};
  const Reply taken = lock.take(
      settings.wait ? host::run_now() + *settings.wait : never,
      [&settings](const std::string& why) {
        complain(settings, "the lock is not taken yet, and this client keeps trying", why);
      },
      [&child] { return child.has_signal(); });
  if (child.has_signal()) {
    if (taken.status == Status::ok) {
      lock.release();
    }
    return EXIT_FAILURE;
  }
  if (taken.status != Status::ok) {
    complain(settings, "the lock was not taken", taken.why);
    return taken.status == Status::conflict ? exit_no_lock : EXIT_FAILURE;
  }
  ::setenv("QUINTET_FENCING_TOKEN", std::to_string(taken.revision).c_str(), 1);
  if (const Result<> started = child.start(settings.command); !started) {
    host::print_error({program, ": ", started.error().message});
    lock.release();
    return EXIT_FAILURE;
  }
  return hold(settings, lock, child);
}

}  // namespace

int lock_command(int argc, const char* const* argv) {
  const std::span words{argv, static_cast<std::size_t>(argc)};
  const auto dashes = std::ranges::find(words, std::string_view{"--"});
  Settings settings;
  settings.command.assign(dashes == words.end() ? dashes : dashes + 1, words.end());
  host::Flags flags{program,
                    "Waits in line for a lock, and runs the command after `--`. It holds the lock "
                    "until the command's process group has ended. The command gets "
                    "QUINTET_FENCING_TOKEN."};
  flags.add_rest("NAME", settings.names, "the lock's key");
  flags.add("--ttl", settings.life,
            "how long the lock, or a place in its queue, outlives its last renewal");
  flags.add_value("--wait", "DURATION", "", host::reader_of(settings.wait, host::read_duration),
                  "for the lock; without it, for ever");
  flags.show_first({"--ttl", "--wait"});
  add_store_flags(flags, settings.remote);
  flags.finally([&settings] { return check_settings(settings); });
  if (const auto exit_code = flags.parse(static_cast<int>(dashes - words.begin()), argv)) {
    return *exit_code;
  }
  ChildCommand child;
  const int status = run_locked(settings, child);
  child.end_by_signal();
  return status;
}

}  // namespace kv::tools
