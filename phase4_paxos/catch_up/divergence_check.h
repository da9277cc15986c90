// Stops a learner whose state differs from the others', or soon would.
//
// Two replicas that applied the same slots have the same checksum, or one of them is broken. A
// program that lacks the cluster's feature level would apply commands differently. A slot gets a
// second value only if an acceptor's disk has forgotten what it accepted.
#pragma once

#include <cstdint>
#include <optional>

#include "common/kv/feature_level.h"
#include "common/replica/members/audited.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/members/configuration.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/roles/role_output.h"
#include "phase4_paxos/slot_log.h"

namespace kv::paxos {

class DivergenceCheck {
 public:
  /// `supported`: the highest level that this program has.
  explicit DivergenceCheck(FeatureLevel supported) : supported_(supported) {}

  /// The leader's log has this checksum up to `at`. If `at` is not applied yet, the comparison is
  /// deferred. One comparison waits at a time.
  void compare(Slot at, std::uint64_t checksum, const SlotLog& log, RoleOutput& output);
  /// Call it after applying.
  void compare_deferred(const SlotLog& log, RoleOutput& output);
  /// Stops the learner if it knows another value as chosen in this slot, by no greater ballot.
  void compare(const Accept& accept, ByteView value, const SlotLog& log, RoleOutput& output);
  /// Stops the learner if it knows another value as chosen in one of these slots.
  void compare(NodeId from, const Learned& learned, const SlotLog& log, RoleOutput& output);
  /// Returns false if the learner must stop because of these configurations' feature level.
  bool check_feature_level(const Configurations& configurations);

  /// From now on the majority decides, and compare() stops nobody: see Audited.
  void on_verdict(DataVerdict verdict) { verdict_ = verdict; }

  bool diverged() const { return diverged_; }
  /// Whether other learners may get this state.
  bool is_trusted() const { return !diverged_ && (!verdict_ || may_give_snapshots(*verdict_)); }
  /// The highest level in any configuration so far.
  FeatureLevel feature_level() const { return feature_level_; }

 private:
  struct Deferred {
    Slot at;
    std::uint64_t checksum = 0;
  };

  void stop_contradicted(NodeId from, Slot slot, RoleOutput& output);

  FeatureLevel supported_;
  FeatureLevel feature_level_ = first_feature_level;
  std::optional<Deferred> deferred_;
  std::optional<DataVerdict> verdict_;
  bool diverged_ = false;
};

}  // namespace kv::paxos
