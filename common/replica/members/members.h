// Interface of a Replica whose cluster can change its members while it runs.
//
// A change is requested like a command: it goes through the protocol's log and is answered when it
// is done. Repeating it does no harm. After `unavailable` (not executed) or `unknown`, repeat it at
// the same or another replica; if it was already done, the answer is ok. `bad_request` is a final
// refusal with its reason.
//
// A node joins with an empty disk. One `add` does everything: the node first becomes a learner,
// catches up, and then gets its vote. A removed node can't return with its old disk. It needs an
// `add` and an empty disk. member_rules.h has the rules.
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

enum class MemberStanding : std::uint8_t {
  joining,  // no member yet; others accept its messages, so that it can become one
  learner,  // receives everything and has no vote
  voter,
  leaving,  // still votes until the running change is done
};
constexpr MemberStanding last_of(MemberStanding) {
  return MemberStanding::leaving;
}
constexpr std::string_view name_of(MemberStanding standing) {
  switch (standing) {
    case MemberStanding::joining:
      return "joining";
    case MemberStanding::learner:
      return "learner";
    case MemberStanding::voter:
      return "voter";
    case MemberStanding::leaving:
      return "leaving";
  }
  return "?";
}

struct Member {
  NodeId node;
  std::string address;  // HOST:PORT of its RPC; empty: the flags of the others have it
  MemberStanding standing = MemberStanding::voter;

  bool operator==(const Member&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("node", self.node.value);
    visit("address", self.address);
    visit("standing", self.standing);
  }
};

struct MemberList {
  NodeId leader;  // the leader, as far as this replica knows; 0: none
  std::vector<Member> members;
  /// What this replica tells others about its disk. For the host; operators don't see it.
  Introduction introduction;
  /// The nodes that this replica is adding now, at the addresses that the operator gave. They are
  /// in `members` too. Also for the host only.
  std::vector<Member> invited;
  /// As Members::feature_level().
  FeatureLevel feature_level = first_feature_level;

  /// True if this replica's program is too old for the cluster. Then it serves nobody.
  bool is_too_old() const { return feature_level > introduction.feature_level_max; }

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
  transfer,  // transfer leadership to a node: done when it leads
  raise,     // raise the cluster's feature level: done when that is committed
  /// This replica is about to stop. It refuses transfers to itself from now on, and a leader hands
  /// over to a voter that stays. Done when it does not lead. Only its own server asks for this.
  resign,
};
constexpr MemberVerb last_of(MemberVerb) {
  return MemberVerb::resign;
}
/// True if the change is about who leads, and leaves the member list as it is.
constexpr bool moves_leadership(MemberVerb verb) {
  return verb == MemberVerb::transfer || verb == MemberVerb::resign;
}

/// A leader that has found no successor by then gives up, and its replica stops without one.
inline constexpr Duration resign_timeout = std::chrono::seconds{1};

struct MemberChange {
  MemberVerb verb = MemberVerb::add;
  NodeId node;
  std::string address;  // add: HOST:PORT of its RPC, as the other members reach it
  /// Only for phase 3, where a minority can remove silent members by force. The nodes that the
  /// caller knows to be dead: only they are forced out. Nothing: all silent members are dead.
  std::optional<std::vector<NodeId>> dead;
  FeatureLevel feature_level = 0;  // raise: the new level

  bool operator==(const MemberChange&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("verb", self.verb);
    visit("node", self.node.value);
    visit("address", self.address);
    visit("dead", self.dead);
    visit("feature_level", self.feature_level);
  }
};

/// Call it under the same rules as the Replica.
class Members {
 public:
  virtual ~Members() = default;

  /// True if members can change at all. If not, nothing else here is called. A wrapper asks the
  /// Replica that it wraps.
  virtual bool may_change() const { return true; }

  /// The replicas that this one talks to, by number; it includes itself if it is a member. Other
  /// replicas are neither sent to nor heard. So a member that leaves stays in the list until it
  /// knows.
  virtual MemberList members() const = 0;
  /// This number changes whenever members() changes, except for the leader. Then the host updates
  /// its connections and tells the peers.
  virtual std::uint64_t members_version() const = 0;
  /// The feature level in force, as far as this replica has committed it. If the cluster is beyond
  /// what this program supports, it is that higher level.
  virtual FeatureLevel feature_level() const { return members().feature_level; }
  /// True if the replica still waits for its first member list, which may bring a higher level. The
  /// host holds commands until then, so that the first ones have that level too.
  virtual bool awaits_feature_level() const { return false; }

  /// The Replica answers `id` once: in a later step, and at the latest when the host's timeout
  /// ends. `aborted` means that it failed, or that it needs an operator. Programs don't retry it.
  virtual void change_members(Instant now, RequestId id, const MemberChange& change,
                              Effects& out) = 0;
};

}  // namespace kv
