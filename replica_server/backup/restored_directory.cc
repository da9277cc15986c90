#include "replica_server/backup/restored_directory.h"

#include <fmt/format.h>

#include <system_error>

#include "common/host/disk/directory_owner.h"

namespace kv::rpc {
namespace {

std::string descent_text(const PeerDescent& founder) {
  return founder.restored_from.empty() ? "no backup" : founder.restored_from;
}

/// Whether `founder` has no cluster yet, and `other` is of one that it did not found. DiskIdentity
/// would take that list for proof of a lost disk, and make the founder wait for good.
bool meets_survivor(const PeerDescent& founder, const PeerDescent& other) {
  const Introduction& own = founder.introduction;
  const DisksOfCluster& list = other.introduction.list;
  if (founder.restored_from.empty() || own.list.cluster != 0 || list.cluster == 0 ||
      own.standing == DiskStanding::waiting) {
    return false;
  }
  const DiskOfMember* const listed = list.find(founder.node);
  const bool is_awaited =
      listed != nullptr && listed->disk == 0 && other.restored_from == founder.restored_from;
  return !is_awaited && (listed == nullptr || listed->disk != own.disk);
}

}  // namespace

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

std::string mismatch_of_backups(const PeerDescent& caller, const PeerDescent& own) {
  const std::uint64_t cluster = own.introduction.list.cluster;
  if (cluster != 0 && cluster == caller.introduction.list.cluster) {
    return {};
  }
  if (caller.is_founder && own.is_founder && caller.restored_from != own.restored_from) {
    return fmt::format(
        " was founded from {}, node {} from {}: restore the same file with the same flags at all "
        "founders, and stop the replicas of the old cluster. A new member needs --join and an "
        "empty --data",
        descent_text(caller), own.node.value, descent_text(own));
  }
  const bool caller_survives = meets_survivor(own, caller);
  if (!caller_survives && !meets_survivor(caller, own)) {
    return {};
  }
  return fmt::format(
      " and node {0} are of different clusters: node {1} was restored to found a new one. Stop "
      "node {2} if its cluster is lost. If not, start node {1} with --join and an empty --data",
      own.node.value, (caller_survives ? own : caller).node.value,
      (caller_survives ? caller : own).node.value);
}

}  // namespace kv::rpc
