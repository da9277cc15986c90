#include "tools/watch/watch_command.h"

#include <poll.h>
#include <unistd.h>

#include <cstdlib>
#include <string>
#include <thread>
#include <vector>

#include "common/os/clock.h"
#include "common/os/process/standard_output.h"
#include "common/store/changes/resuming_watch.h"
#include "common/wire/logfmt.h"
#include "tools/remote/cluster_view.h"
#include "tools/watch/store_calls.h"

namespace kv::tools {
namespace {

constexpr const char* program = "quintet watch";

struct Settings {
  std::vector<std::string> keys;  // one at most
  bool is_prefix = false;
  bool loads = false;
  std::optional<Position> after;
  std::uint64_t count = 0;
  Duration timeout = std::chrono::seconds{30};
  remote::RemoteFlags remote;
};

Result<> check_settings(const Settings& settings) {
  const bool has_key = !settings.keys.empty() && !settings.keys.front().empty();
  if (settings.keys.size() > 1 || (!has_key && !settings.is_prefix)) {
    return Error{"give exactly one KEY, or --prefix alone to watch all keys"};
  }
  return settings.loads && settings.after ? Error{"give either --load or --after, not both"}
                                          : Result<>{};
}

/// So that `quintet watch … | head` ends also if the key is quiet.
bool has_reader() {
  pollfd output{.fd = STDOUT_FILENO, .events = 0, .revents = 0};
  return ::poll(&output, 1, 0) <= 0 || (output.revents & POLLERR) == 0;
}

std::string line_of(const Change& change) {
  wire::LogFields line;
  line.add("position", to_text(change.position)).add("change", name_of(change.kind));
  if (change.kind < ChangeKind::flush) {
    line.add("key", change.key);
  }
  if (change.kind == ChangeKind::put) {
    line.add("value", change.value);
  }
  return std::string{line.text()} + "\n";
}

ResumingWatch::Calls calls_by(StoreCalls& store) {
  return {.watch = [&store](const WatchRequest& request) { return store.watch(request); },
          .scan = [&store](const std::string& prefix,
                           std::uint64_t from) { return store.call(rpc::kv_scan, {prefix, from}); },
          .read = {},
          .read_many = [&store](std::span<const std::string> keys) { return store.get_all(keys); }};
}

Result<> print_changes(const Settings& settings) {
  auto store = StoreCalls::open(settings.remote);
  if (!store) {
    return store.error();
  }
  ResumingWatch watch{calls_by(*store), settings.keys.empty() ? "" : settings.keys.front(),
                      settings.is_prefix,
                      settings.loads ? ResumingWatch::beginning : settings.after};
  std::uint64_t left = settings.count == 0 ? UINT64_MAX : settings.count;
  for (Instant answered = host::run_now(); left > 0 && has_reader();) {
    const WatchReply reply = watch.next(StoreCalls::watch_wait_ms);
    if (reply.status == Status::bad_request ||
        (reply.status != Status::ok && host::run_now() - answered > settings.timeout)) {
      return Error{remote::printable(reply.why)};
    }
    if (reply.status != Status::ok) {
      std::this_thread::sleep_for(StoreCalls::retry_pause);
      continue;
    }
    std::string lines;
    for (std::size_t i = 0; i < reply.changes.size() && left > 0; ++i, --left) {
      lines += line_of(reply.changes[i]);
    }
    if (Result<> printed = host::print_now(lines); !printed) {
      return printed;
    }
    answered = host::run_now();
  }
  return {};
}

}  // namespace

int watch_command(int argc, const char* const* argv) {
  Settings settings;
  host::Flags flags{program, "Prints each change of a key or a prefix, once and in order."};
  flags.add_rest("KEY", settings.keys, "of database 0; with --prefix and none, all keys");
  flags.add_switch("--prefix", settings.is_prefix, "all keys that begin with KEY; not in phase 3");
  flags.add_switch("--load", settings.loads, "begin with the current values");
  flags.add_value(
      "--after", "POSITION", "",
      [&settings](std::string_view text) {
        settings.after = position_of(text);
        return settings.after ? Result<>{} : Error{"must be a position, such as 17 or 17.0"};
      },
      "begin after this position or revision, instead of now");
  flags.add("--count", settings.count, {}, "end after so many lines; 0: never");
  flags.add("--timeout", settings.timeout, "give up if no server answers for so long");
  flags.show_first({"--prefix", "--load"});
  add_store_flags(flags, settings.remote);
  flags.finally([&settings] { return check_settings(settings); });
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  if (const Result<> printed = print_changes(settings); !printed) {
    host::print_error({program, ": ", printed.error().message});
    return EXIT_FAILURE;
  }
  return EXIT_SUCCESS;
}

}  // namespace kv::tools
