// The files that a run by hand makes in its folder. People keep notes and copies beside them, and
// other servers log there. So a run moves and deletes only these names, and removes a folder only
// if that is empty. tools/logs/run_files.sh follows the same rule for the demo and for scripts.
//
// The functions throw std::filesystem::filesystem_error.
#pragma once

#include <filesystem>
#include <string_view>
#include <vector>

namespace kv::cluster {

/// An empty file. `quintet cluster --dir` may use the same folders, and its runs lack it.
inline constexpr std::string_view by_hand_mark = "by_hand";
/// An empty file, which exists until a client sends the first operation.
inline constexpr std::string_view idle_mark = "idle";
/// The lines of the run's clients.
inline constexpr std::string_view client_log_name = "client.log";

/// Returns those that exist, relative to the folder. A replica's data directory counts as one file.
std::vector<std::filesystem::path> run_files_in(const std::filesystem::path& folder);

/// `to` must have no files of a run. It is created if there is something to move.
void move_run_files(const std::filesystem::path& from, const std::filesystem::path& to);

void remove_run_files(const std::filesystem::path& folder);

/// Removes the folder unless it has files, or is missing or a symbolic link.
void remove_if_empty(const std::filesystem::path& folder);

}  // namespace kv::cluster
