#include "server/replica/second_cluster.h"

#include <fmt/format.h>

#include <locale>
#include <sstream>
#include <utility>

#include "common/os/disk/directory_owner.h"
#include "common/os/flags.h"
#include "common/os/sockets/address.h"

namespace kv::server {
namespace {

constexpr const char* addresses_file = "addresses";  // NODE DISK HOST:PORT, for each node

/// Returns the node's disk ID in a committed list, or 0 if there is none.
std::uint64_t listed_disk_of(NodeId node, const DisksOfCluster& list) {
  const DiskOfMember* const member = list.find(node);
  return list.cluster == 0 || member == nullptr ? 0 : member->disk;
}

}  // namespace

SecondClusterGuard::SecondClusterGuard(NodeId self, host::Disk& disk, std::string directory)
    : self_(self), disk_(disk), directory_(std::move(directory)) {
  std::string line;
  stopped_ = !host::read_line(disk_, directory_ + "/" + second_cluster_file, line);
  if (host::read_line(disk_, directory_ + "/" + addresses_file, line)) {
    return;  // without the file, the addresses are learned again as the members answer
  }
  std::istringstream words{line};
  words.imbue(std::locale::classic());  // other locales may join numbers at a space
  NodeId node;
  for (Answered each; words >> node.value >> each.disk >> each.address;) {
    answered_[node] = each;
  }
}

void SecondClusterGuard::on_welcome(const Handshake& own, NodeId node, std::uint64_t disk,
                                    const std::string& address) {
  const std::uint64_t listed = listed_disk_of(node, own.list);
  if (disk == 0 || (listed != 0 && listed != disk)) {
    return;
  }
  const MutexLock lock{mutex_};
  if (answered_.size() >= addresses_max) {
    std::erase_if(answered_,
                  [&own](const auto& each) { return own.list.find(each.first) == nullptr; });
  }
  const Answered now{.disk = disk, .address = address};
  changed_ = std::exchange(answered_[node], now) != now || changed_;
}

bool SecondClusterGuard::is_listed_at(const Handshake& own, NodeId node,
                                      const std::string& address) const {
  const std::uint64_t listed = listed_disk_of(node, own.list);
  if (listed == 0 || own.state != DiskMemberState::member || stopped_) {
    return false;
  }
  const MutexLock lock{mutex_};
  const auto last = answered_.find(node);
  if (last != answered_.end() && last->second.disk == listed) {
    return address == last->second.address;
  }
  const auto endpoint = host::read_endpoint(own.list.find(node)->address);
  return endpoint && address == host::to_text(*endpoint);
}

void SecondClusterGuard::persist() {
  std::string line;
  {
    const MutexLock lock{mutex_};
    if (!std::exchange(changed_, false)) {
      return;
    }
    for (const auto& [node, each] : answered_) {
      line += fmt::format("{} {} {} ", node.value, each.disk, each.address);
    }
  }
  if (host::write_line(disk_, directory_, addresses_file, line)) {
    const MutexLock lock{mutex_};
    changed_ = true;  // try again later, when the disk may have space
  }
}

// A replica that is not a member yet has founded no cluster, so the guard ignores it. DiskIdentity
// already keeps such a replica from voting.
bool SecondClusterGuard::on_listed(const Handshake& own, const DisksOfCluster& list) {
  const std::uint64_t listed = listed_disk_of(self_, list);
  if (own.state != DiskMemberState::member || list.cluster == own.list.cluster || listed == 0 ||
      listed == own.disk || stopped_ || stopping_.exchange(true)) {
    return false;
  }
  // If this write fails, the replica serves again after a restart, but only until the next such
  // hello stops it.
  static_cast<void>(host::write_line(disk_, directory_, second_cluster_file,
                                     fmt::format("cluster {}", list.cluster)));
  stopped_ = true;
  return true;
}

std::string SecondClusterGuard::why() const {
  return fmt::format(
      "this replica founded a second cluster, and serves nobody: another cluster has node {0} at "
      "this replica's address. Move {1} away, start this replica with --join, and run `quintet ctl "
      "replace "
      "{0}` in the other cluster. If the other cluster is obsolete, stop it, delete {1}/{2} and "
      "restart this replica",
      self_.value, directory_, second_cluster_file);
}

}  // namespace kv::server
