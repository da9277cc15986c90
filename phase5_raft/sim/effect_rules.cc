#include "phase5_raft/sim/effect_rules.h"

#include <utility>
#include <variant>

namespace kv::raft {
namespace {

/// Null if it is something else.
template <typename Kind, typename Variant>
const Kind* decoded_as(const std::optional<Variant>& decoded) {
  return decoded ? std::get_if<Kind>(&*decoded) : nullptr;
}

}  // namespace

void EffectRules::before(const Effects& out) {
  records_before_ = out.records.size();
  sends_before_ = out.sends.size();
}

void EffectRules::after(Instant now, const RaftStore& node, ByteView received, const Effects& out) {
  now_ = now;
  const Raft& raft = node.raft();
  const bool speaks = node.identity().may_vote();
  if (std::exchange(term_, raft.term()) != raft.term() || !speaks) {
    unanswered_since_.reset();
  }
  const std::optional<Message> message = decode_message(received);
  const auto* const append = decoded_as<AppendEntries>(message);
  const bool is_asked = speaks && append != nullptr && append->term == term_ && append->round > 0;
  if (is_asked && !unanswered_since_) {
    unanswered_since_ = now;
  }
  for (std::size_t i = records_before_; i < out.records.size(); ++i) {
    check_record(out.records[i]);
  }
  for (std::size_t i = sends_before_; i < out.sends.size() && !raft.leads(); ++i) {
    check_send(node, out.sends[i].message);
  }
  // Otherwise a leader that writes steadily hears nothing after one lost message, and steps down.
  if (is_asked && unanswered_since_ && raft.wake_at() > now) {
    require(now - *unanswered_since_ < 2 * options_.heartbeat_every,
            "a_follower_answers_its_leader");
  }
  if (speaks) {
    require(raft.log().last().value >= node.identity().since(),
            "a_member_has_the_entry_that_made_it_one");
    check_timer(raft);
  }
}

/// Only a half received snapshot is a reason. Otherwise a slow follower makes the journal grow.
void EffectRules::after_refused_snapshot(const RaftStore& node) {
  require(node.raft().receiving_snapshot(now_), "no_other_replica_delays_a_snapshot");
}

/// The journal has a limit for each record, however many writes have waited.
void EffectRules::check_record(ByteView bytes) {
  const auto record =
      bytes.size() > options_.append_bytes_max ? decode_record(bytes) : std::nullopt;
  if (const auto* const entries = decoded_as<EntriesRecord>(record)) {
    ByteView rest = entries->entries;
    require(take_entry(rest) && rest.size() <= options_.append_bytes_max, "a_record_has_a_limit");
  }
}

void EffectRules::check_send(const RaftStore& node, ByteView bytes) {
  const std::optional<Message> message = decode_message(bytes);
  if (const auto* const vote = decoded_as<Vote>(message)) {
    require(node.identity().may_vote() || !vote->granted, "only_a_members_disk_votes");
  } else if (decoded_as<Appended>(message) != nullptr) {
    unanswered_since_.reset();
  }
}

/// Thesis 4.2.2: until its removal is committed, a voter may be the only one that can be elected.
void EffectRules::check_timer(const Raft& raft) {
  if (raft.wake_at() == never) {
    require(!raft.membership().votes(raft.self()) &&
                !raft.committed_membership().second.votes(raft.self()),
            "a_voter_has_an_election_timer");
  }
}

void EffectRules::require(bool holds, const char* rule) {
  if (!holds && broken_ == nullptr) {
    broken_ = rule;
  }
}

}  // namespace kv::raft
