// Finds the logs and histories in a folder.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

namespace kv::logs {

/// Where clients log below logs/ unless they are told otherwise, whichever phase they talk to.
inline constexpr std::array<std::string_view, 3> default_client_logs{
    "phase1_sockets/tcp_client.log", "phase1_sockets/udp_client.log", "phase2_rpc/rpc_client.log"};
/// Beside the folders of runs. It has the runs that they have replaced.
inline constexpr std::string_view before_folder = "before";
/// An empty file in the folder of a run by hand, until that run has an operation.
inline constexpr std::string_view idle_mark = "idle";

/// A file or folder that cannot be read.
struct MissedFile {
  std::string path;
  std::string why;  // for people; it begins with the path
};

struct Files {
  /// All *.log and *.jsonl files at any depth, with their rotated parts (x.log.1, x.log-20261120)
  /// and copies (x.log.txt, x.log.~1~, x.log (copy)). Sorted by name, and the parts of one log from
  /// the oldest on, so that the same logs always give the same report.
  std::vector<std::string> readable;
  std::vector<MissedFile> missed;
};

Files files_in(const std::string& folder);
/// The same without sub-folders.
Files files_directly_in(const std::string& folder);

/// The same without histories.
std::vector<std::string> logs_in(const std::string& folder);
std::vector<std::string> logs_among(std::vector<std::string> files);

/// Whether this folder has a start by hand that no client has used. The mark goes only a moment
/// after the first request, and other servers can log there too. So it also reads the logs.
bool is_idle_run(const std::string& folder);

/// Also true for its rotated parts.
bool is_default_client_log(const std::string& path);

/// True for x.jsonl in any letter case, and for its rotated parts and copies.
bool has_history_name(const std::string& path);

}  // namespace kv::logs
