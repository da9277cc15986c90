// What has happened in a run, and when: its faults, its leaders and its members. ClusterState
// writes it. The steps, the comparison and the traces read it.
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
  Interval when;           // it ends at INT64_MAX while it lasts
  std::uint32_t node = 0;  // 0: links
  std::string what;        // text for people; of a dead role, the role's name
  Fault fault{};
  bool is_dead_role = false;  // as its server has logged; the order to kill a role is a fault
  /// Of a crash: when the next process began. That process serves a moment before `when` ends.
  Micros restarts_at = INT64_MAX;
};

struct Leadership {
  std::uint32_t node = 0;
  Interval election;  // from the winner's last campaign to its victory
};

/// Record events in the order of their times.
class Timeline {
 public:
  static constexpr std::size_t events_max = 20'000;  // of each kind; it keeps the latest

  /// A node that is no member has no troubles, and a node that is down can't crash again.
  void begin(Trouble trouble);
  /// Ends at most `most` troubles, the oldest first. Returns how many.
  std::size_t end(Micros at, const std::function<bool(const Trouble&)>& is_meant,
                  std::size_t most = SIZE_MAX);
  void add_restart(Micros at, std::uint32_t node);
  void add_leader(const Leadership& leadership);
  void set_members(Micros at, const NodeSet& members);

  // These three are sorted by their begins.
  std::vector<Trouble> troubles(const Interval& during = all_time) const;
  /// The troubles without the dead roles.
  std::vector<Trouble> faults(const Interval& during = all_time) const;
  std::vector<Trouble> dead_roles(Role role, const Interval& during = all_time) const;

  const std::deque<Leadership>& leaders() const { return leaders_; }
  /// Each list, from its time on. The first list has the founders.
  const std::map<Micros, NodeSet>& member_lists() const { return members_; }
  /// Before the first list, the members are nodes 1 to `nodes`.
  NodeSet members_at(Micros at, std::uint32_t nodes) const;

 private:
  bool has_left(std::uint32_t node) const;

  std::vector<Trouble> lasting_;
  std::deque<Trouble> ended_;
  std::deque<Leadership> leaders_;
  std::map<Micros, NodeSet> members_;
};

}  // namespace kv::logs
