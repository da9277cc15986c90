// Interface of a Replica whose cluster can change its members while it runs.
//
// A change is requested like a command: it goes through the protocol's log, and is answered when it
// is done. Repeating a change does no harm. After `unavailable` (not executed) or `unknown`, repeat
// the change at the same or another replica. If it was already done, the answer is ok.
// `bad_request` is a final refusal, and comes with the reason.
//
// A node joins with an empty disk. One `add` does everything: the node first becomes a learner,
// catches up, and then gets its vote. A removed node has no vote, even with its old disk, until
// another `add`. member_rules.h has the rules.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/feature_level.h"
#include "common/kv/replica.h"
#include "common/replica/members/disk_identity.h"

namespace kv {

enum class MemberState : std::uint8_t {
  joining,  // not a member yet; the others accept its messages so that it can join
  learner,  // receives all data, but has no vote
  voter,
  leaving,  // still votes until the running change is done
};
constexpr MemberState last_of(MemberState) {
  return MemberState::leaving;
}
constexpr std::string_view name_of(MemberState state) {
  switch (state) {
    case MemberState::joining:
      return "joining";
    case MemberState::learner:
      return "learner";
    case MemberState::voter:
      return "voter";
    case MemberState::leaving:
      return "leaving";
  }
  return "?";
}

struct Member {
  NodeId node;
  /// The RPC address as HOST:PORT. If it is empty, the peers use the address in their --peers.
  std::string address;
  MemberState state = MemberState::voter;

  bool operator==(const Member&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("node", self.node.value);
    visit("address", self.address);
    visit("standing", self.state);
  }
};

struct MemberList {
  NodeId leader;  // the leader, as far as this replica knows; 0: none
  std::vector<Member> members;
  /// The description of its disk that this replica sends to its peers. Only the host uses it, and
  /// operators don't see it.
  Handshake handshake;
  /// The nodes that this replica is adding now, at the addresses that the operator gave. They are
  /// in `members` too. Only the host uses this field.
  std::vector<Member> invited;
  /// The cluster's feature level, as Members::feature_level() returns it.
  FeatureLevel feature_level = first_feature_level;

  /// True if this replica's program is too old for the cluster. The replica then serves no clients.
  bool is_too_old() const { return feature_level > handshake.feature_level_max; }

  bool operator==(const MemberList&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("leader", self.leader.value);
    visit("members", self.members);
    visit("feature_level", self.feature_level);
  }
};

enum class MemberVerb : std::uint8_t {
  add,       // add a node at an address: done when it has its vote
  remove,    // remove a node: done when the others work without it; a leader first hands over
  transfer,  // transfer leadership to a node: done when that node leads
  raise,     // raise the cluster's feature level: done when the new level is committed
  /// This replica is about to stop. From now on it refuses transfers of leadership to itself. If it
  /// leads, it hands over to a voter that stays. The change is done when the replica does not lead.
  /// Only the replica's own server requests this change.
  resign,
};
constexpr MemberVerb last_of(MemberVerb) {
  return MemberVerb::resign;
}
/// True if the change is about leadership, and leaves the member list unchanged.
constexpr bool moves_leadership(MemberVerb verb) {
  return verb == MemberVerb::transfer || verb == MemberVerb::resign;
}

/// A resigning leader that has found no successor within this time gives up, and stops without one.
inline constexpr Duration resign_timeout = std::chrono::seconds{1};

struct MemberChange {
  MemberVerb verb = MemberVerb::add;
  NodeId node;
  std::string address;  // for `add`: the node's RPC address as HOST:PORT, as the members reach it
  /// The nodes that the caller knows to be dead. Only phase 3 (two-phase commit) uses this field.
  /// There a minority can remove silent members by force, and it removes only the nodes named here.
  /// A field that is not set names no node.
  std::optional<std::vector<NodeId>> dead;
  FeatureLevel feature_level = 0;  // for `raise`: the new level

  bool operator==(const MemberChange&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("verb", self.verb);
    visit("node", self.node.value);
    visit("address", self.address);
    visit("dead", self.dead);
    visit("feature_level", self.feature_level);
  }
};

/// Call these functions under the same threading rules as those of the Replica.
class Members {
 public:
  virtual ~Members() = default;

  /// True if the members can change at all. If false, the host calls no other function of this
  /// interface. A wrapper forwards the question to the Replica that it wraps.
  virtual bool may_change() const { return true; }

  /// Returns the replicas that this one talks to, sorted by node. The list includes this replica if
  /// it is a member. No messages go to, or are accepted from, replicas outside the list. So a
  /// member that is being removed stays in the list until it has learned of its removal.
  virtual MemberList members() const = 0;
  /// Returns a number that changes whenever members() changes, unless only the leader has changed.
  /// The host then updates its connections and informs the peers.
  virtual std::uint64_t members_version() const = 0;
  /// Returns the feature level that this replica has committed. If the cluster's level is higher
  /// than this program supports, the result is that higher level.
  virtual FeatureLevel feature_level() const { return members().feature_level; }
  /// True if the replica still waits for its first member list, which may bring a higher feature
  /// level. The host holds commands back until then, so that the first commands get that level too.
  virtual bool awaits_feature_level() const { return false; }

  /// Begins a change of members. The Replica answers `id` exactly once, in a later step, and at the
  /// latest when the host's timeout ends. `aborted` means that the change failed or needs an
  /// operator, so programs don't retry it.
  virtual void change_members(Instant now, RequestId id, const MemberChange& change,
                              Effects& out) = 0;
};

}  // namespace kv
