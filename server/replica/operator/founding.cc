#include "server/replica/operator/founding.h"

#include <algorithm>
#include <locale>
#include <sstream>

#include "common/os/disk/directory_owner.h"

namespace kv::server {
namespace {

constexpr const char* founded_file = "founded";
constexpr std::string_view founders_line_begin = "nodes ";

/// Parses a founders_line(). Returns an empty list for any other line.
std::vector<NodeId> founders_in(std::string line) {
  std::vector<NodeId> nodes;
  if (line.starts_with(founders_line_begin)) {
    std::ranges::replace(line, ',', ' ');
    std::istringstream numbers{line.substr(founders_line_begin.size())};
    numbers.imbue(std::locale::classic());  // other locales may join numbers at a space
    for (NodeId node; numbers >> node.value && node.value != 0;) {
      nodes.push_back(node);
    }
  }
  return nodes;
}

}  // namespace

/// Only the names of a replica's own files count, because a file system may put its own entries
/// into an empty directory, such as `lost+found`.
bool is_of_a_replica(const std::string& name) {
  return name == "owner" || name.starts_with("segment-") || name.starts_with("snapshot-");
}

Result<bool> has_replica_data(host::Disk& disk, const std::string& directory) {
  std::vector<std::string> names;
  const std::error_code error = disk.list(directory, names);
  if (error && error != std::errc::no_such_file_or_directory) {
    return Error{"cannot read " + directory + ": " + error.message(), error};
  }
  return std::ranges::any_of(names, is_of_a_replica);
}

std::string owner_line(std::uint32_t phase, NodeId node, const std::string& cluster) {
  return "phase=" + std::to_string(phase) + " node=" + std::to_string(node.value) +
         " cluster=" + cluster;
}

std::string founders_line(const std::vector<NodeId>& founders) {
  std::string line;
  for (const NodeId node : founders) {
    line.append(line.empty() ? founders_line_begin : ",").append(std::to_string(node.value));
  }
  return line;
}

Result<> found_directory(host::Disk& disk, const std::string& directory,
                         const std::vector<NodeId>& founders) {
  std::vector<std::string> names;
  std::error_code error = disk.make_directory(directory);
  if (!error) {
    error = disk.list(directory, names);
  }
  if (std::ranges::any_of(names, is_of_a_replica)) {
    return Error{directory +
                 " already has a replica's data: a cluster is founded only once. Start the replica "
                 "without --found, or give a new cluster another --data"};
  }
  if (!error) {
    error = host::write_line(disk, directory, founded_file, founders_line(founders));
  }
  if (error) {
    return Error{"cannot write in " + directory + ": " + error.message(), error};
  }
  return {};
}

Result<std::vector<NodeId>> founders_by_step(host::Disk& disk, const std::string& directory) {
  const std::string path = directory + "/" + founded_file;
  std::string line;
  const std::error_code error = host::read_line(disk, path, line);
  if (error == std::errc::no_such_file_or_directory || !host::holds_data(directory)) {
    return std::vector<NodeId>{};
  }
  if (error) {
    return Error{"cannot read " + path + ": " + error.message(), error};
  }
  std::vector<NodeId> nodes = founders_in(line);
  if (nodes.empty()) {
    return Error{path +
                 " is damaged: the file must have one line that lists the cluster's first members, "
                 "such as `nodes 1,2,3`. Rewrite the file with the node numbers that were in "
                 "--peers when you ran --found"};
  }
  return nodes;
}

std::optional<FirstStart> first_start_on(host::Disk& disk, const std::string& directory) {
  if (!host::has_owner(directory)) {
    return std::nullopt;
  }
  for (const char* const name : {founded_file, "founders"}) {
    if (std::string line; !host::read_line(disk, directory + "/" + name, line)) {
      FirstStart first{.line = line, .founders = founders_in(line)};
      return line == joiners_line || !first.founders.empty() ? std::optional{first} : std::nullopt;
    }
  }
  return std::nullopt;
}

std::vector<NodeId> first_founders(host::Disk& disk, const std::string& directory) {
  std::string line;
  return host::read_line(disk, directory + "/founders", line) ? std::vector<NodeId>{}
                                                              : founders_in(line);
}

bool began_as_founder(host::Disk& disk, const std::string& directory) {
  return !first_founders(disk, directory).empty();
}

}  // namespace kv::server
