#include "phase4_paxos/catch_up/divergence_check.h"

#include <algorithm>
#include <utility>

#include "common/replica/members/contradiction.h"
#include "common/wire/log_events.h"
#include "phase4_paxos/requests/operation_notes.h"

namespace kv::paxos {
namespace {

bool has_chosen_another(const SlotLog& log, Slot slot, ByteView value) {
  return slot >= log.kept_from() && slot < log.end() && log[slot].chosen &&
         *log[slot].value != value;
}

}  // namespace

void DivergenceCheck::compare(Slot at, std::uint64_t checksum, const SlotLog& log,
                              RoleOutput& output) {
  if (at > log.applied()) {
    if (!deferred_) {
      deferred_ = Deferred{at, checksum};
    }
    return;
  }
  if (deferred_ && deferred_->at <= log.applied()) {
    deferred_.reset();
  }
  if (!log.keeps(at) || diverged_ || verdict_) {
    return;
  }
  const std::uint64_t ours = log[at].checksum;
  if (ours != checksum) {
    diverged_ = true;
    output.log_event(Level::error, event_of("learner", wire::Event::divergence)
                                       .add("slot", at.value)
                                       .add("checksum", ours)
                                       .add("leaders", checksum)
                                       .text());
  }
}

void DivergenceCheck::compare_deferred(const SlotLog& log, RoleOutput& output) {
  if (deferred_ && deferred_->at <= log.applied()) {
    compare(deferred_->at, deferred_->checksum, log, output);
  }
}

/// 2.2, P2b: if a proposal is chosen, every higher-numbered proposal has its value. A lower one may
/// differ, and the ballot of a value from another learner is not known.
void DivergenceCheck::compare(const Accept& accept, ByteView value, const SlotLog& log,
                              RoleOutput& output) {
  if (has_chosen_another(log, accept.slot, value) && !log[accept.slot].learned &&
      accept.ballot >= log[accept.slot].ballot) {
    stop_contradicted(node_of(accept.ballot), accept.slot, output);
  }
}

void DivergenceCheck::compare(NodeId from, const Learned& learned, const SlotLog& log,
                              RoleOutput& output) {
  for (std::size_t i = 0; i < learned.values.size(); ++i) {
    if (has_chosen_another(log, learned.first + i, learned.values[i])) {
      return stop_contradicted(from, learned.first + i, output);
    }
  }
}

void DivergenceCheck::stop_contradicted(NodeId from, Slot slot, RoleOutput& output) {
  if (!std::exchange(diverged_, true)) {
    output.log_event(Level::error, event_of("learner", wire::Event::contradicted)
                                       .add("from", from.value)
                                       .add("slot", slot.value)
                                       .add("why", why_contradicted)
                                       .text());
  }
}

bool DivergenceCheck::check_feature_level(const Configurations& configurations) {
  if (configurations.known()) {
    feature_level_ = std::max(feature_level_, configurations.latest().feature_level);
  }
  const bool is_supported = feature_level_ <= supported_;
  diverged_ = diverged_ || !is_supported;
  return is_supported;
}

}  // namespace kv::paxos
