// Finds the logs and histories in a folder.
#pragma once

#include <string>
#include <vector>

namespace kv::logs {

struct Files {
  /// All *.log and *.jsonl files at any depth, with their rotated parts (x.log.1, x.log-20261120)
  /// and copies (x.log.txt, x.log.~1~, x.log (copy)). Sorted by name, and the parts of one log from
  /// the oldest on, so that the same logs always give the same report.
  std::vector<std::string> readable;
  /// The same that cannot be read, and folders: each with the reason, for people.
  std::vector<std::string> missed;
};

Files files_in(const std::string& folder);
/// The same without sub-folders.
Files files_directly_in(const std::string& folder);

/// The same without histories.
std::vector<std::string> logs_in(const std::string& folder);
std::vector<std::string> logs_among(std::vector<std::string> files);

}  // namespace kv::logs
