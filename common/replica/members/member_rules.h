// The rules for adding and removing a member and for raising the feature level, with their
// messages. Phases 3, 4 and 5 share these rules.
//
// The rules return the next member list, or the reason why the change waits or is refused. Each
// protocol commits that list with its own algorithm, and calls rule_on() again until the result is
// `done`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "common/kv/failure_reason.h"
#include "common/replica/members/announcements.h"
#include "common/replica/members/disk_identity.h"
#include "common/replica/members/members.h"

namespace kv {

/// The announcements that nodes have made since a change was requested. Earlier announcements don't
/// count, because they may come from a process that has ended.
struct ChangeReplies {
  /// The announcement of the node to be added, if that node waits to become a member.
  std::optional<Announcement> applicant;
  /// For a raise of the feature level: the members' announcements, including this replica's.
  std::vector<Announcement> members;

  static void fields(auto& self, auto& visit) {
    visit("applicant", self.applicant);
    visit("members", self.members);
  }
};

struct ChangeFacts {
  DisksOfCluster list;           // the latest member list
  std::vector<NodeId> learners;  // the members of `list` that have no vote
  ChangeReplies replies;
  /// True if the node to be changed has answered recently, from the disk that the member list
  /// names.
  bool answers = false;
  /// True if the node has answered from that disk since the change was requested.
  bool answered_since = false;
  bool is_confirmed = true;  // false: another replica may have committed a later list
  std::size_t members_max = 0;
  /// False if the protocol has no log. A new member that has not received all data then can't catch
  /// up, and must be added again with a new copy of the data.
  bool has_log = true;
};

enum class ChangeStep : std::uint8_t {
  done,
  refuse,   // the change is refused for good, with the status bad_request
  wait,     // call rule_on() again later
  admit,    // the node that waits to join becomes a member
  replace,  // the node that waits to join takes the place of a silent member
  promote,  // a learner gets its vote
  move,     // a member gets another address
  remove,
  raise,
};

struct Ruling {
  ChangeStep step = ChangeStep::done;
  Error why;  // set for `refuse` and `wait`
  /// The next member list, which still has the old version number. It is empty for `done`, `refuse`
  /// and `wait`.
  DisksOfCluster next;

  /// Returns the status for the answer if the change has ended, and nothing otherwise.
  std::optional<Status> status() const;
  bool admits() const { return step == ChangeStep::admit || step == ChangeStep::replace; }
};

/// Returns why the change is invalid in any cluster, or nothing if it is well-formed.
std::optional<std::string_view> refusal_of_form(const MemberChange& change);
/// Returns the next step of a change. The change must not be about leadership: see
/// moves_leadership().
Ruling rule_on(const MemberChange& change, const ChangeFacts& facts);

// The reasons that the protocols themselves give when a change waits or fails.

inline constexpr const char* change_not_committed = "the change is not committed yet";
inline constexpr const char* no_future_majority =
    "no majority of the future members answers, so the cluster could not work after this change: "
    "start the missing members";
/// Returns a text such as "node 3".
std::string node_text(NodeId node);
std::string why_not_caught_up(NodeId node);
std::string why_no_successor(NodeId node);
std::string why_transfer_waits(NodeId node);
std::string why_transfer_failed(NodeId node);
inline constexpr const char* successor_is_silent =
    "it has not answered lately, so it can't take over";
inline constexpr const char* too_few_voters_stay = "too few voters stay to elect another leader";
/// `leader` is the other node that leads, or 0 if there is no leader.
Error why_not_leading(NodeId leader);
std::string why_unsupported(NodeId node, FeatureLevel supported, FeatureLevel needed);

}  // namespace kv
