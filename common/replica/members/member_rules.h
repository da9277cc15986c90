// The rules for add, remove and raise, and their messages. Phases 3, 4 and 5 use the same ones.
//
// The rules say what the next member list is, or why there is none. Each protocol commits that list
// with its own algorithm, and asks again until the ruling is `done`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/kv/failure_reason.h"
#include "common/replica/members/announcements.h"
#include "common/replica/members/disk_identity.h"
#include "common/replica/members/members.h"

namespace kv {

/// What nodes have said since a change was requested. Earlier announcements may come from a process
/// that has ended.
struct ChangeReplies {
  std::optional<Announcement> applicant;  // the waiting disk with the number that is to be added
  std::vector<Announcement> members;      // for a raise; with this replica

  static void fields(auto& self, auto& visit) {
    visit("applicant", self.applicant);
    visit("members", self.members);
  }
};

struct ChangeFacts {
  DisksOfCluster list;           // the latest one
  std::vector<NodeId> learners;  // its members without a vote
  ChangeReplies replies;
  bool answers = false;         // the listed disk of the change's node has answered lately …
  bool answered_since = false;  // … and after the request
  bool is_confirmed = true;     // false: another replica may have committed a later list
  std::size_t members_max = 0;
  bool has_log = true;  // false: a listed disk that waits can't catch up, and needs a new copy
};

enum class ChangeStep : std::uint8_t {
  done,
  refuse,   // for good: bad_request
  wait,     // ask again
  admit,    // the applicant becomes a member
  replace,  // the applicant takes the place of a silent member
  promote,  // a learner gets its vote
  move,     // a member gets another address
  remove,
  raise,
};

struct Ruling {
  ChangeStep step = ChangeStep::done;
  std::string why;      // refuse, wait
  DisksOfCluster next;  // from admit on; still with the old version

  /// The answer, if the change has ended.
  std::optional<Status> status() const;
  bool admits() const { return step == ChangeStep::admit || step == ChangeStep::replace; }
};

/// Returns why the change is invalid in any cluster, or null if it is well-formed.
const char* refusal_of_form(const MemberChange& change);
/// The verb must not be about leadership: see moves_leadership().
Ruling rule_on(const MemberChange& change, const ChangeFacts& facts);

// These make the texts for the protocols' own reasons to wait.

inline constexpr const char* another_change_runs = wording_of<FailureReason::another_change_runs>;
inline constexpr const char* change_not_committed = "the change is not committed yet";
inline constexpr const char* no_future_majority = "no majority of the future members answers";
/// "node 3".
std::string node_text(NodeId node);
std::string why_not_caught_up(NodeId node);
std::string why_no_successor(NodeId node);
std::string why_transfer_waits(NodeId node);
std::string why_transfer_failed(NodeId node);
inline constexpr const char* successor_is_silent =
    "it has not answered lately, so it can't take over";
inline constexpr const char* leader_hands_over = wording_of<FailureReason::leader_hands_over>;
inline constexpr const char* too_few_voters_stay = "too few voters stay to elect another leader";
/// `leader` is another node, or 0.
std::string why_not_leading(NodeId leader);
std::string why_unsupported(NodeId node, FeatureLevel supported, FeatureLevel needed);

}  // namespace kv
