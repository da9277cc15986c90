// Finds the logs and histories in a folder.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

namespace kv::logs {

/// The default log files of clients, below logs/. A client's default file is the same for servers
/// of all five phases.
inline constexpr std::array<std::string_view, 3> default_client_logs{
    "phase1_sockets/tcp_client.log", "phase1_sockets/udp_client.log", "phase2_rpc/rpc_client.log"};
/// The name of the folder that keeps earlier runs. When a phase is run again, its previous logs are
/// moved into this folder, which lies beside the folders of the runs.
inline constexpr std::string_view before_folder = "before";

/// A file or folder that cannot be read.
struct MissedFile {
  std::string path;
  std::string why;  // a message for people, which begins with the path
};

struct Files {
  /// All *.log and *.jsonl files at any depth, with their rotated parts (x.log.1, x.log-20261120)
  /// and copies (x.log.txt, x.log.~1~, x.log (copy)). The list is sorted by name, with the oldest
  /// part of each log first, so that the same logs always give the same report.
  std::vector<std::string> readable;
  std::vector<MissedFile> missed;
};

enum class Depth : bool { top, any };
/// Lists the logs and histories in the folder, and by default in all its sub-folders.
Files files_in(const std::string& folder, Depth depth = Depth::any);

/// Lists the readable logs in the folder and in all its sub-folders. Histories are left out.
std::vector<std::string> logs_in(const std::string& folder);
std::vector<std::string> logs_among(std::vector<std::string> files);

/// Whether the path names one of `default_client_logs`, or a rotated part of one.
bool is_default_client_log(const std::string& path);

/// True for x.jsonl in any letter case, and for its rotated parts and copies.
bool has_history_name(const std::string& path);

}  // namespace kv::logs
