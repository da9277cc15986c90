// Collects what a learner has to tell the other parts of its replica, and sends it at the end of a
// step: replies for the frontend, the voters, and how far the log is applied.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/replica/members/digest_ladder.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/catch_up/applied_state.h"
#include "phase4_paxos/catch_up/divergence_check.h"
#include "phase4_paxos/members/configuration.h"
#include "phase4_paxos/requests/command_batch.h"
#include "phase4_paxos/roles/local_messages.h"
#include "phase4_paxos/roles/role_output.h"
#include "phase4_paxos/slot_log.h"

namespace kv::paxos {

class LearnerReports {
 public:
  explicit LearnerReports(NodeId self) : self_(self) {}

  /// The frontend wants the replies for batches of that boot, from number `first` on.
  void answer_for(std::uint64_t boot, std::uint64_t first);
  /// Where the replies for this batch go; null if the frontend does not want them. Valid until the
  /// next call.
  Replied* replies_for(const BatchId& id, ByteView batch);

  /// The learner has restarted, or has installed a peer's snapshot.
  void on_reset() {
    was_reset_ = true;
    passed_.clear();
  }
  void on_applied(const DataDigest& digest) {
    if (digest.index % DigestLadder::first_step == 0) {
      passed_.push_back(digest);
    }
  }
  /// A part that has started asks how far the learner is.
  void on_ask() { was_asked_ = true; }
  /// A chunk of a peer's snapshot is progress too.
  void on_chunk() { took_chunk_ = true; }
  /// Counts a received value. After `untold_bytes_max`, a report is due even if nothing was
  /// applied.
  void on_value(std::size_t bytes, std::size_t untold_bytes_max) {
    untold_bytes_ += bytes;
    has_grown_ = untold_bytes_ > untold_bytes_max;
  }
  /// Another ballot leads. The last leader had reported all up to `chosen` as chosen.
  void on_new_leader(Slot chosen) { inherited_ = std::max(inherited_, chosen); }

  void send(const SlotLog& log, const AppliedState& state, const DivergenceCheck& divergence,
            RoleOutput& output);

 private:
  void record_applied(Slot applied, const Configurations& configurations, RoleOutput& output);

  NodeId self_;
  std::uint64_t boot_ = 0;  // replies to this boot's batches are reported; 0: to none
  std::uint64_t first_answered_ = 0;

  // For the next report:
  std::vector<Replied> replies_;
  std::vector<DataDigest> passed_;
  bool was_reset_ = false;
  bool was_asked_ = false;
  std::size_t untold_bytes_ = 0;
  bool has_grown_ = false;
  bool took_chunk_ = false;

  // In the last one:
  Slot told_applied_;
  Configurations told_voters_;

  Slot inherited_;      // the highest slot that earlier leaders reported as chosen
  Slot recorded_slot_;  // of the last Applied record
  /// Everything before the slots of this configuration is recorded as chosen.
  std::uint64_t recorded_configuration_ = 0;
};

}  // namespace kv::paxos
