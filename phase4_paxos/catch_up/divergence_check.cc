#include "phase4_paxos/catch_up/divergence_check.h"

#include <algorithm>

#include "common/wire/logfmt.h"

namespace kv::paxos {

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
    output.note(Level::error, wire::LogFields{}
                                  .add("role", "learner")
                                  .add("event", "divergence")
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

bool DivergenceCheck::check_feature_level(const Configurations& configurations) {
  if (configurations.known()) {
    feature_level_ = std::max(feature_level_, configurations.latest().feature_level);
  }
  const bool is_supported = feature_level_ <= supported_;
  diverged_ = diverged_ || !is_supported;
  return is_supported;
}

}  // namespace kv::paxos
