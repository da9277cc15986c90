#include "tools/logs/files/log_files.h"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string_view>
#include <tuple>

#include "common/core/text/capitals.h"
#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view log_ending = ".LOG";
constexpr std::string_view history_ending = ".JSONL";

/// The parts of a file's name. `TCP.LOG.2.GZ` has the stem `TCP`, the ending `.LOG` and the rest
/// `.2`.
struct Name {
  std::string_view stem;
  std::string_view ending;
  std::string_view rest;
};

bool is_rotated(std::string_view rest) {
  return rest.size() > 1 && (rest.front() == '.' || rest.front() == '-') &&
         std::isdigit(static_cast<unsigned char>(rest[1])) != 0 &&
         rest.find_first_not_of("0123456789-_.T", 1) == rest.npos;
}

/// `name` must be in capitals. The case does not matter, because Windows writes CLIENT.LOG.
std::optional<Name> parts_of(std::string_view name) {
  for (const std::string_view ending : {".GZ", ".ZST", ".XZ", ".BZ2"}) {
    name.remove_suffix(name.ends_with(ending) ? ending.size() : 0);
  }
  for (const std::string_view ending : {log_ending, history_ending}) {
    const std::size_t at = name.rfind(ending);
    if (at == name.npos) {
      continue;
    }
    const Name parts{name.substr(0, at), ending, name.substr(at + ending.size())};
    // No letter or digit may follow the ending, so that a name such as x.logic is rejected.
    if (parts.rest.empty() || std::isalnum(static_cast<unsigned char>(parts.rest.front())) == 0) {
      return parts;
    }
  }
  return std::nullopt;
}

bool has_ending(const std::string& path, std::string_view ending) {
  return parts_of(in_capitals(fs::path{path}.filename().native())).value_or(Name{}).ending ==
         ending;
}

/// Returns a sort key that puts the oldest part of a log first: .3, .2, .1, and then the log
/// itself. Parts with a date in their names are sorted by that date.
std::tuple<std::string, std::int64_t, std::string> order_of(const std::string& path) {
  const fs::path file{path};
  const std::string name = in_capitals(file.filename().native());
  const Name parts = parts_of(name).value_or(Name{.stem = name});
  const std::string rest{parts.rest};
  const std::string log = file.parent_path() / (std::string{parts.stem}.append(parts.ending));
  if (!is_rotated(rest)) {
    return {log, INT64_MAX, rest};
  }
  const std::optional<std::uint64_t> number = number_of(parts.rest.substr(1));
  return {log, number && *number < 10'000 ? -static_cast<std::int64_t>(*number) : 0, rest};
}

}  // namespace

Files files_in(const std::string& folder, Depth depth) {
  Files files;
  std::error_code failure;
  std::error_code unknown;
  constexpr auto options = fs::directory_options::skip_permission_denied;
  for (fs::recursive_directory_iterator entry{folder, options, failure};
       !failure && entry != fs::end(entry); entry.increment(failure)) {
    const fs::path& path = entry->path();
    if (depth == Depth::top && entry->is_directory(unknown)) {
      entry.disable_recursion_pending();
    } else if (entry->is_directory(unknown)) {
      // Open the folder only to find out whether it is readable.
      const fs::directory_iterator opened{path, unknown};
      if (unknown) {
        files.missed.push_back({path, path.string() + ": " + unknown.message()});
      }
    } else if (parts_of(in_capitals(path.filename().native())) && entry->is_regular_file(unknown)) {
      if (const Result<> probed = probe_file(path)) {
        files.readable.push_back(path);
      } else {
        files.missed.push_back({path, probed.error().message});
      }
    }
  }
  std::ranges::sort(files.readable, {}, order_of);
  std::ranges::sort(files.missed, {}, &MissedFile::path);
  return files;
}

std::vector<std::string> logs_in(const std::string& folder) {
  return logs_among(files_in(folder).readable);
}

std::vector<std::string> logs_among(std::vector<std::string> files) {
  std::erase_if(files, [](const std::string& path) { return !has_ending(path, log_ending); });
  return files;
}

bool is_default_client_log(const std::string& path) {
  const fs::path file = fs::path{path}.lexically_normal();
  const std::string end = file.parent_path().filename() / file.filename();
  return std::ranges::any_of(default_client_logs,
                             [&end](auto log) { return end.starts_with(log); });
}

bool has_history_name(const std::string& path) {
  return has_ending(path, history_ending);
}

}  // namespace kv::logs
