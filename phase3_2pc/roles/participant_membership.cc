// What a participant does while the members change. See MemberChanges.
#include <algorithm>
#include <iterator>

#include "phase3_2pc/participant.h"

namespace kv::two_phase {

void Participant::set_paused(Instant now, bool paused, Effects& out) {
  if (std::exchange(members_changing_, paused) || !paused) {
    return;
  }
  for (const TxnId& txn : all_held()) {
    // Dropping one transaction can refuse and drop a later one.
    if (const Held* const held = find(txn); held != nullptr && !held->is_uncertain()) {
      send_vote(txn, VoteValue::busy);
      release_locks(now, txn, out);
    }
  }
}

std::optional<std::vector<TxnId>> Participant::promised_to(
    const std::vector<DeadMember>& dead) const {
  std::vector<NodeId> nodes;
  std::ranges::transform(dead, std::back_inserter(nodes), &DeadMember::node);
  std::vector<TxnId> promised = held_of(nodes);
  const bool tells_all = std::ranges::all_of(promised, [this](const TxnId& txn) {
    return held_.at(txn)->is_uncertain() && !coordinators_.is_before_mark(txn);
  });
  return tells_all && promised.size() == held_.size() ? std::optional{std::move(promised)}
                                                      : std::nullopt;
}

void Participant::commit_for_removed(Instant now, const std::vector<NodeId>& left, Effects& out) {
  for (const TxnId& txn : held_of(left)) {
    witness_.inherited(txn, left);
    decide(now, *held_.at(txn), true, out);
  }
  coordinators_.forget(left);
}

void Participant::recover_members(RecordKind kind, ByteView body) {
  if (kind != RecordKind::configured) {
    return;
  }
  for (const Configured& configured : items_of<Configured>(body)) {
    for (const TxnId& txn : held_of(configured.left)) {
      recover_decision(txn, true);
    }
    coordinators_.forget(configured.left);
  }
}

}  // namespace kv::two_phase
