#include "phase4_paxos/catch_up/learner_reports.h"

#include <utility>

#include "common/core/hash.h"

namespace kv::paxos {

void LearnerReports::answer_for(std::uint64_t boot, std::uint64_t first) {
  boot_ = boot;
  first_answered_ = first;
}

/// A batch of a later boot of this node means that the disk is an old copy. The frontend checks
/// that.
Replied* LearnerReports::replies_for(const BatchId& id, ByteView batch) {
  const bool is_wanted = id.node == self_ && boot_ != 0 &&
                         (id.boot > boot_ || (id.boot == boot_ && id.number >= first_answered_));
  if (!is_wanted) {
    return nullptr;
  }
  return &replies_.emplace_back(
      Replied{.boot = id.boot, .number = id.number, .batch_hash = hash_of(batch), .replies = {}});
}

void LearnerReports::send(const SlotLog& log, const AppliedState& state,
                          const DivergenceCheck& divergence, RoleOutput& output) {
  const Configurations& configurations = state.configurations;
  for (const Replied& replied : replies_) {
    output.send_before_sync(self_, pack(replied));
  }
  replies_.clear();
  if (was_reset_) {
    Bytes windows;
    state.batches.encode_to(windows);
    output.send_before_sync(self_, pack(LearnerReset{}, windows));
  }
  if (was_reset_ || was_asked_ || !configurations.same_as(told_voters_)) {
    output.send_before_sync(self_, pack(VotersChanged{log.applied(), configurations}));
    told_voters_ = configurations;
  }
  record_applied(log.applied(), configurations, output);
  if (was_reset_ || was_asked_ || took_chunk_ || has_grown_ || divergence.diverged() ||
      log.applied() != told_applied_) {
    const Progress progress{
        .applied = log.applied(),
        .kept_from = log.kept_from(),
        .time = static_cast<std::uint64_t>(state.machine->time().time_since_epoch().count()),
        .checksum = state.machine->checksum(),
        .receives_snapshot = took_chunk_,
        .diverged = divergence.diverged(),
        .members = configurations.known() ? configurations.latest().number : 0,
        .feature_level = divergence.feature_level(),
        .store_bytes = state.machine->memory_bytes(),
        .store_used_bytes = state.machine->store().used_bytes(),
        .store_items = state.machine->size(),
        .snapshot_bytes = state.machine->snapshot_bytes(),
        .unapplied_bytes = log.unapplied_bytes(),
        .work = state.machine->work(),
        .store_ms = state.machine->store().time_ms(),
        .passed = std::exchange(passed_, {})};
    output.send_before_sync(self_, pack(progress));
    untold_bytes_ = 0;
  }
  was_reset_ = was_asked_ = took_chunk_ = has_grown_ = false;
  told_applied_ = log.applied();
}

/// Records that everything applied is chosen, so that a restart need not learn it again:
///   - after an election, because no Accept says that the old leader's last slots are chosen;
///   - once for each new configuration, because the earlier voters may leave;
///   - for a new acceptor.
void LearnerReports::record_applied(Slot applied, const Configurations& configurations,
                                    RoleOutput& output) {
  bool due = recorded_slot_ < std::min(applied, inherited_);
  if (configurations.known() && configurations.latest().from <= applied + 1) {
    const std::uint64_t latest = configurations.latest().number;
    due = due || was_reset_ || was_asked_ || recorded_configuration_ != latest;
    recorded_configuration_ = latest;
  }
  if (due) {
    recorded_slot_ = applied;
    output.record(pack(Applied{applied}));
    output.send_after_sync(self_, pack(Applied{applied}));
  }
}

}  // namespace kv::paxos
