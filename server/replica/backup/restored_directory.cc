#include "server/replica/backup/restored_directory.h"

#include <fmt/format.h>

#include <system_error>

#include "common/os/disk/directory_owner.h"

namespace kv::server {

Result<std::string> restored_from(host::Disk& disk, const std::string& directory) {
  std::string line;
  if (!host::read_line(disk, directory + "/" + restoring_file, line)) {
    return Error{"a restore into " + directory +
                 " is running, or was interrupted: wait for it, or repeat `quintet restore`"};
  }
  const std::string path = directory + "/" + restored_file;
  const std::error_code error = host::read_line(disk, path, line);
  if (error == std::errc::no_such_file_or_directory || !host::holds_data(directory)) {
    return std::string{};
  }
  if (error || line.empty()) {
    return Error{"cannot read " + path + ": " + (error ? error.message() : "it is empty"), error};
  }
  return line;
}

Result<bool> was_restored_alone(host::Disk& disk, const std::string& directory) {
  const std::string path = directory + "/" + restored_alone_file;
  std::string line;
  const std::error_code error = host::read_line(disk, path, line);
  if (error && error != std::errc::no_such_file_or_directory) {
    return Error{"cannot read " + path + ": " + error.message(), error};
  }
  return !error;
}

/// A missing or damaged owner file is accepted here, because host::claim_directory() reports it.
Result<> check_restored_for(host::Disk& disk, const std::string& directory,
                            const std::string& owner) {
  std::string line;
  if (host::read_line(disk, directory + "/owner", line) || !line.starts_with("phase=") ||
      line == owner) {
    return {};
  }
  return Error{
      fmt::format("{} belongs to {}, but this replica is {}: give this replica its own directory "
                  "with --data, or correct --node and --cluster. If `quintet restore` had the "
                  "wrong flags, move the directory away and restore again",
                  directory, line, owner)};
}

}  // namespace kv::server
