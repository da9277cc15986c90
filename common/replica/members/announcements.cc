#include "common/replica/members/announcements.h"

#include <algorithm>
#include <utility>

namespace kv {

void Announcements::hear(Announcement announcement) {
  if (entries_.size() >= nodes_max && !entries_.contains(announcement.node)) {
    entries_.erase(std::ranges::min_element(
        entries_, {}, [](const auto& each) { return each.second.said.heard; }));
  }
  Entry& entry = entries_[announcement.node];
  if (entry.said.disk != announcement.disk) {
    entry = {};
  }
  if (announcement.address.size() > member_address_bytes_max) {
    announcement.address.clear();
  }
  announcement.caught_up = entry.said.caught_up;
  entry.said = std::move(announcement);
}

void Announcements::on_progress(NodeId node, std::uint64_t disk, std::uint64_t applied_there,
                                std::uint64_t applied_here) {
  if (last_of(node, disk) != nullptr) {
    Entry& entry = entries_.at(node);
    entry.said.caught_up = applied_there >= std::exchange(entry.applied_here, applied_here);
  }
}

void Announcements::forget(NodeId node, std::uint64_t disk) {
  if (last_of(node, disk) != nullptr) {
    entries_.erase(node);
  }
}

const Announcement* Announcements::of(Instant now, NodeId node) const {
  const auto found = entries_.find(node);
  const bool is_recent = found != entries_.end() && now - found->second.said.heard < timeout;
  return is_recent ? &found->second.said : nullptr;
}

const Announcement* Announcements::last_of(NodeId node, std::uint64_t disk) const {
  const Announcement* const said = last_of(node);
  return said != nullptr && said->disk == disk ? said : nullptr;
}

const Announcement* Announcements::last_of(NodeId node) const {
  const auto found = entries_.find(node);
  return found != entries_.end() ? &found->second.said : nullptr;
}

}  // namespace kv
