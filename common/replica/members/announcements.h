// What other nodes last said about themselves. A replica has one such table of the applicants,
// which wait to become members, and one of all other nodes.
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
  FeatureLevel feature_level_max = first_feature_level;  // of its program
  std::string address;                                   // of its RPC; empty: it does not know
  Instant heard{};
  bool caught_up = false;                             // see Announcements::see_progress()
  FeatureLevel founding_level = first_feature_level;  // as in an Introduction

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
  /// Beyond this number, the node that was silent longest is forgotten.
  static constexpr std::size_t nodes_max = 128;
  /// An applicant repeats its announcement three times within this timeout.
  static constexpr Duration timeout = std::chrono::seconds{1};

  void hear(Announcement announcement);
  /// Notes the progress of an applicant that follows the log. It has caught up when it has applied
  /// everything that was applied here at its previous report.
  void see_progress(NodeId node, std::uint64_t disk, std::uint64_t applied_there,
                    std::uint64_t applied_here);
  void forget(NodeId node, std::uint64_t disk);

  /// Null if that node has said nothing within the timeout.
  const Announcement* of(Instant now, NodeId node) const;
  /// Returns the node's last announcement, however old. Null if there is none, or if it came from
  /// another disk.
  const Announcement* last_of(NodeId node, std::uint64_t disk) const;
  /// This overload accepts any disk.
  const Announcement* last_of(NodeId node) const;

 private:
  struct Entry {
    Announcement said;
    std::uint64_t applied_here = UINT64_MAX;  // at its previous report
  };

  std::map<NodeId, Entry> entries_;
};

}  // namespace kv
