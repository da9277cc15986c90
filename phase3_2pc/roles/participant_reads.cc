// Reads from the participant's copy of the store. A read waits while one of its keys is promised.
#include <algorithm>

#include "common/core/check.h"
#include "common/store/commands/execute.h"
#include "common/store/views/store_view.h"
#include "phase3_2pc/participant.h"

namespace kv::two_phase {
namespace {

bool has_message(const Transaction& transaction) {
  ChangeView event;
  for (ByteView rest = transaction.stamped.events; read_change(rest, event);) {
    if (event.kind == ChangeKind::message) {
      return true;
    }
  }
  return false;
}

}  // namespace

bool Participant::must_lock(const Command& view) const {
  return prepared_ > 0 && std::ranges::any_of(owners_of(view), [this](const std::string& key) {
           return key.empty() || locks_.prepared(key);
         });
}

void Participant::read(Instant now, RequestId id, const Command& command, Effects& out) {
  bool is_accepted = true;
  bool awaits_message = false;
  if (command.verb == Verb::get && command.key == message_barrier_key) {
    take_changes(out);
    // A promised message may be committed and answered elsewhere. Other transactions don't matter.
    for (const auto& [txn, held] : held_) {
      const bool is_promised = held->is_uncertain() && has_message(held->transaction);
      if (is_promised && held->has_silent_coordinator()) {
        return out.answers.push_back({id, {Status::conflict, {}, "a message is in doubt"}});
      }
      awaits_message = awaits_message || is_promised;
    }
  }
  if (!awaits_message && reads_one_key(command.verb) &&
      locks_.prepared(item_key(0, command.key, key_buffer_))) {
    is_accepted = reads_.add_get(now, id, command);
  } else if (awaits_message || (command.verb == Verb::scan && prepared_ > 0)) {
    is_accepted = reads_.add_scan(now, id, command, prepared_, last_promised_);
  } else {
    state_->read(command, out.answers.emplace_back(Answer{id, {}}).reply);
    mark_undecided(out.answers.back().reply);
  }
  if (!is_accepted) {
    out.answers.push_back({id, {Status::unavailable, {}, "too many reads wait"}});
  }
}

CommittedState::Plan Participant::plan(const Command& command) {
  CommittedState::Plan plan = state_->plan(command);
  check(state_->freeze_absent_keys(plan.parts, locks_));  // a plan is above all that it has seen
  mark_undecided(plan.reply);
  return plan;
}

/// A script chooses its keys while it runs. So its view must know which keys no GET could read now.
void Participant::mark_undecided(const Reply& reply) const {
  if (!reply.view) {
    return;
  }
  std::vector<std::string> keys;
  for (const auto& [txn, held] : held_) {
    if (held->is_uncertain()) {
      keys.append_range(held->claim.keys);
    }
  }
  reply.view->set_undecided(std::move(keys));
}

}  // namespace kv::two_phase
