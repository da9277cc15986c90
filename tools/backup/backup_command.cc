#include "tools/backup/backup_command.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <span>
#include <string>
#include <string_view>

#include "common/os/flags.h"
#include "common/os/process/standard_output.h"
#include "tools/backup/backup_file.h"
#include "tools/backup/running_replica.h"
#include "tools/backup/stopped_replica.h"
#include "tools/remote/remote_flags.h"

namespace kv::tools {
namespace {

constexpr const char* program = "quintet backup";

struct Settings {
  std::string file;
  remote::RemoteFlags remote;
  std::string data;
  Duration timeout = std::chrono::seconds{10};
};

Result<> check_settings(const Settings& settings, std::span<const char* const> words) {
  if (settings.remote.servers.empty() == settings.data.empty()) {
    return Error{"give either --servers of a running cluster, or --data of a stopped replica"};
  }
  const auto is_flag = [](std::string_view word) { return word.starts_with("--") && word != "--"; };
  if (!settings.data.empty() && std::ranges::count_if(words, is_flag) > 1) {
    return Error{"--data: the other flags are only for --servers"};
  }
  if (settings.file == "-") {
    return Error{"FILE: a backup can't go to standard output; name a file"};
  }
  return settings.timeout > Duration{} ? Result<>{} : Error{"--timeout: must be more than 0"};
}

Result<backup::FrozenStore> freeze(const Settings& settings) {
  if (!settings.data.empty()) {
    return backup::freeze_stopped(settings.data);
  }
  const auto options = remote::client_options(settings.remote);
  if (!options) {
    return options.error();
  }
  return backup::freeze_running(*options, settings.timeout);
}

Result<> take_backup(const Settings& settings) {
  auto file = backup::NewFile::create(settings.file);
  if (!file) {
    return file.error();
  }
  const auto store = freeze(settings);
  if (!store) {
    return store.error();
  }
  const auto summary = backup::write_backup(*store, *file);
  if (!summary) {
    return summary.error();
  }
  std::string text = backup::description_of(settings.file, *summary);
  for (const std::string& remark : store->remarks) {
    text.append(remark).append(".\n");
  }
  return host::print_now(text);
}

}  // namespace

int backup_command(int argc, const char* const* argv) {
  Settings settings;
  host::Flags flags{program,
                    "Copies the store of a running cluster, or of a stopped replica, into a file."};
  flags.add_positional("FILE", settings.file, "the backup; it must not exist");
  remote::add_remote_flags(flags, settings.remote);
  flags.add("--timeout", settings.timeout,
            "with --servers: until a replica has frozen its store, and for each chunk");
  flags.add("--data", settings.data, "instead of --servers: the directory of a stopped replica",
            "DIR");
  flags.finally([&] { return check_settings(settings, {argv + 1, argv + argc}); });
  flags.show_first({"--data"});
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  std::signal(SIGXFSZ, SIG_IGN);  // a limit on the file's size is an error like a full disk
  if (const Result<> taken = take_backup(settings); !taken) {
    host::print_error({program, ": ", taken.error().message});
    return EXIT_FAILURE;
  }
  return EXIT_SUCCESS;
}

}  // namespace kv::tools
