// Which acceptors decide a slot. The log itself changes them (Paxos Made Simple, end of section 3).
//
// A change that is chosen in slot s takes effect in slot s + window_slots, not earlier. So the
// voters of a slot depend only on slots that are at least window_slots before it. A replica that
// has applied those knows the voters, and only such a replica may propose in the slot. So two
// proposers never use majorities of different sets for one slot, however large a change is.
//
// A node that lost its disk is a new acceptor. So a voter is identified by its node and an
// incarnation: the number of the configuration that added it. Messages of an acceptor carry its
// incarnation, and count only for that one.
//
// A change that keeps the voters and only adds information (the cluster's ID, a disk, a new
// address, a feature level) takes effect at once, since the majorities stay the same.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/replica/members/disk_identity.h"
#include "phase4_paxos/ballot.h"

namespace kv::paxos {

struct Voter {
  NodeId node;
  std::uint64_t incarnation = 0;  // 0 for founders
  std::uint64_t disk = 0;         // the disk's ID; 0: a founder's, not known yet
  std::string address;            // of its RPC; empty: the flags of the others have it

  bool operator==(const Voter&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("node", self.node.value);
    visit("incarnation", self.incarnation);
    visit("disk", self.disk);
    visit("address", self.address);
  }
};

/// Decides the slots from `from` on, until the next configuration begins.
struct Configuration {
  std::uint64_t number = 0;  // 0: the founders'
  Slot from{1};
  std::vector<Voter> voters;  // sorted by node
  std::uint64_t cluster = 0;  // the cluster's ID; 0: none yet
  FeatureLevel feature_level = first_feature_level;

  bool operator==(const Configuration&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("number", self.number);
    visit("from", self.from.value);
    visit("voters", self.voters);
    visit("cluster", self.cluster);
    visit("feature_level", self.feature_level);
  }
  const Voter* find(NodeId node) const;
  /// "1, 2, 3.4" for log lines; with incarnations, except for founders.
  std::string text() const;
};

/// A change as part of a slot's value. It takes effect only if `base` is the number of the last
/// configuration, and that one is already in effect. So a change that is proposed twice happens
/// once.
struct Reconfigure {
  std::uint64_t base = 0;
  std::vector<Voter> before;  // those of `base`: for nodes that join and do not know them
  std::vector<Voter> voters;
  std::uint64_t cluster = 0;
  FeatureLevel feature_level = first_feature_level;  // a lower one than before is ignored

  static void fields(auto& self, auto& visit) {
    visit("base", self.base);
    visit("before", self.before);
    visit("voters", self.voters);
    visit("cluster", self.cluster);
    visit("feature_level", self.feature_level);
  }
};

/// The known configurations: the one for the first slot that is not applied, and those that take
/// effect later. None if this replica joined later and has not learned them yet.
class Configurations {
 public:
  Configurations() = default;
  explicit Configurations(const std::vector<NodeId>& founders);
  Configurations(const std::vector<NodeId>& founders, FeatureLevel feature_level);

  bool known() const { return !all_.empty(); }
  const std::vector<Configuration>& all() const { return all_; }
  /// Requires known().
  const Configuration& latest() const;
  /// The configuration that decides `slot`, which is not applied yet.
  const Configuration& at(Slot slot) const;
  /// The nodes of all configurations, each once.
  std::vector<NodeId> nodes() const;
  /// Whether `node` decides any slot from `slot` on.
  bool has(NodeId node, Slot slot) const;
  /// The members' disks, for a replica that has applied so far. A node that leaves remains a member
  /// until everything that it helps to decide is applied. None while the cluster has no ID.
  DisksOfCluster disks(Slot applied) const;

  /// Applies a change that was chosen in slot `at`. False if it has no effect. The result is the
  /// same at every replica.
  bool apply(Slot at, const Reconfigure& change, std::uint64_t window_slots);
  /// All slots up to this one are applied.
  void forget(Slot applied);

  /// Whether two objects for the same log agree.
  bool same_as(const Configurations& other) const {
    return all_.size() == other.all_.size() &&
           (all_.empty() || all_.back().number == other.all_.back().number);
  }
  bool operator==(const Configurations&) const = default;
  static void fields(auto& self, auto& visit) { visit("configurations", self.all_); }

 private:
  std::vector<Configuration> all_;
};

/// Why `voters` are not a valid configuration; nothing if they are.
std::optional<std::string_view> refusal_of(const std::vector<Voter>& voters);

}  // namespace kv::paxos
