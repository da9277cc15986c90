// The faults, leaders and members of a run over time. ClusterState writes the timeline. The
// step-by-step output, `quintet compare` and `quintet trace` read it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "tools/logs/files/log_time.h"
#include "tools/logs/model/fault.h"

namespace kv::logs {

/// A time in which a replica or one of its roles is down, or a fault affects links.
struct Trouble {
  Interval when;           // ends at INT64_MAX while the trouble lasts
  std::uint32_t node = 0;  // 0: the trouble affects links
  std::string what;        // a description for people; for a dead role, the role's name
  Fault fault{};
  /// True if this Trouble comes from a server's line that says that one of its roles died. The
  /// command that killed the role is recorded as a separate Trouble, with this flag false.
  bool is_dead_role = false;
  /// For a crash, this is the time at which the node's new process started. The new process already
  /// serves requests a moment before `when.end`.
  Micros restarts_at = INT64_MAX;
};

struct Leadership {
  std::uint32_t node = 0;
  Interval election;  // the time from the winner's last candidacy until it became the leader
};

/// Callers must record events in the order of their times.
class Timeline {
 public:
  /// Only this many of the latest events of each kind are kept.
  static constexpr std::size_t events_max = 20'000;

  /// Records the start of a Trouble. The call is ignored for a node that is not a member, and for a
  /// crash of a node that is already down.
  void begin(Trouble trouble);
  /// Ends at most `most` of the troubles that `is_meant` selects, the oldest first. Returns how
  /// many it ended.
  std::size_t end(Micros at, const std::function<bool(const Trouble&)>& is_meant,
                  std::size_t most = SIZE_MAX);
  void add_restart(Micros at, std::uint32_t node);
  void add_leader(const Leadership& leadership);
  void set_members(Micros at, const NodeSet& members);

  // The next three methods return their troubles sorted by begin.
  std::vector<Trouble> troubles(const Interval& during = all_time) const;
  /// Like troubles(), but without the entries that have `is_dead_role` set.
  std::vector<Trouble> faults(const Interval& during = all_time) const;
  std::vector<Trouble> dead_roles(Role role, const Interval& during = all_time) const;

  const std::deque<Leadership>& leaders() const { return leaders_; }
  /// Maps a time to the member list that applies from then on. The first list holds the members
  /// with which the cluster was created.
  const std::map<Micros, NodeSet>& member_lists() const { return members_; }
  /// Returns the members at that time. Before the first list, these are the nodes 1 to `nodes`.
  NodeSet members_at(Micros at, std::uint32_t nodes) const;

 private:
  bool has_left(std::uint32_t node) const;

  std::vector<Trouble> lasting_;
  std::deque<Trouble> ended_;
  std::deque<Leadership> leaders_;
  std::map<Micros, NodeSet> members_;
};

}  // namespace kv::logs
