// Stores the last announcement that each other node made about itself. A replica has two such
// tables: one for the *applicants*, which wait to become members, and one for all other nodes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/feature_level.h"

namespace kv {

inline constexpr std::size_t member_address_bytes_max = 256;

struct Announcement {
  NodeId node;
  std::uint64_t disk = 0;
  /// The highest feature level that the node's program supports.
  FeatureLevel feature_level_max = first_feature_level;
  std::string address;  // the node's RPC address; empty if the node does not know it
  Instant heard{};
  bool caught_up = false;  // true if the node has caught up with this replica's log
  /// The feature level that the node proposes for a new cluster.
  FeatureLevel founding_level = first_feature_level;

  static void fields(auto& self, auto& visit) {
    visit("node", self.node.value);
    visit("disk", self.disk);
    visit("feature_level_max", self.feature_level_max);
    visit("address", self.address);
    visit("heard", self.heard);
    visit("caught_up", self.caught_up);
    visit("founding_level", self.founding_level);
  }
};

class Announcements {
 public:
  /// The table holds at most this many nodes. To make space for a new node, the table forgets the
  /// node that has been silent longest.
  static constexpr std::size_t nodes_max = 128;
  /// An announcement counts as recent for this time. An applicant repeats its announcement three
  /// times within it.
  static constexpr Duration timeout = std::chrono::seconds{1};

  void hear(Announcement announcement);
  /// Records the progress of an applicant that follows the log. The log keeps growing, so the
  /// applicant may never be exactly level with this replica. It counts as caught up once it reaches
  /// the index that this replica had at the applicant's previous report.
  void on_progress(NodeId node, std::uint64_t disk, std::uint64_t applied_there,
                   std::uint64_t applied_here);
  void forget(NodeId node, std::uint64_t disk);

  /// Returns the node's announcement, or null if none has arrived within the timeout.
  const Announcement* of(Instant now, NodeId node) const;
  /// Returns the node's last announcement, however old. Null if there is none, or if it came from
  /// another disk.
  const Announcement* last_of(NodeId node, std::uint64_t disk) const;
  /// Returns the node's last announcement from any disk, or null if there is none.
  const Announcement* last_of(NodeId node) const;

 private:
  struct Entry {
    Announcement said;
    /// How far this replica had applied the log when the applicant last reported its progress.
    std::uint64_t applied_here = UINT64_MAX;
  };

  std::map<NodeId, Entry> entries_;
};

}  // namespace kv
