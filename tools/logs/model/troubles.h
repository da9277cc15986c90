// When the nodes, roles and links of a finished run had their faults.
#pragma once

#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/files/log_time.h"
#include "tools/logs/model/fault.h"

namespace kv::logs {

/// Something that happened to a replica or link, or that a replica did about it.
struct Mark {
  enum class Kind : std::uint8_t {
    fault_begins,
    fault_ends,
    down,
    up,
    healed,
    leader,
    campaign,  // an election, or a ballot, begins
    role_died,
    role_born,
    members  // the cluster has a new list
  };
  Micros at = 0;
  Kind kind = Kind::fault_begins;
  std::uint32_t node = 0;        // 0: all, or none
  std::string what;              // text for people; in a role's event, the role's name
  std::optional<Fault> fault{};  // that begins or ends; nothing: `what` has all that is known
  NodeSet members{};
};

/// The members of a finished run over time, from its sorted marks. Until one lists them, they are
/// nodes 1 to `nodes`.
class MemberTimes {
 public:
  MemberTimes(const std::vector<Mark>& marks, std::uint32_t nodes);

  const NodeSet& at(Micros time) const { return std::prev(lists_.upper_bound(time))->second; }
  const std::map<Micros, NodeSet>& lists() const { return lists_; }

 private:
  std::map<Micros, NodeSet> lists_;  // from that time on
};

/// The text of a mark `healed` that ends every trouble, not only those of links.
inline constexpr std::string_view cluster_stopped_text = "the cluster has stopped";

/// A time in which a replica is down, or a fault affects links.
struct Trouble {
  Interval when;
  std::uint32_t node = 0;  // 0: links
  std::string what;        // text for people
  Fault fault{};
};
/// Nothing lasts beyond `end`. A node that is no member has no troubles.
std::vector<Trouble> troubles_of(const std::vector<Mark>& marks, Micros end);
/// When a role of a running replica was dead. `what` is the role's name.
std::vector<Trouble> dead_roles_of(const std::vector<Mark>& marks, Micros end);

}  // namespace kv::logs
