#include "phase4_paxos/catch_up/catch_up_server.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/replica/members/fresh_id.h"
#include "common/wire/log_events.h"
#include "phase4_paxos/requests/operation_notes.h"

namespace kv::paxos {

void CatchUpServer::send_values(Instant now, NodeId to, const Learn& learn, const SlotLog& log,
                                wire::LinkMonitor& links, RoleOutput& output) {
  if (learn.from > log.applied()) {
    return;  // the peer knows as much as this learner
  }
  Reader& reader = readers_[to];
  if (learn.from < reader.long_until &&
      !links.has_passed(now, to, reader.answered_at, output.sends())) {
    return;  // these values may still be on their way
  }
  // Answers grow only while they arrive quickly. On a narrow link, a long one would hold up the
  // leader's other messages.
  const bool goes_on = learn.from > reader.from;
  const bool quick = goes_on && now - reader.answered_at < election_min_ / 2;
  reader = {.from = learn.from,
            .asked_at = now,
            .bytes = std::min(quick ? 2 * reader.bytes : Reader{}.bytes, learned_bytes_max_),
            .answered_at = now};
  Learned learned{
      .first = learn.from, .values = {}, .kept_from = log.kept_from(), .applied = log.applied()};
  std::size_t bytes = 0;
  for (Slot slot = learn.from; log.keeps(slot) && bytes < reader.bytes; slot = slot + 1) {
    learned.values.push_back(*log[slot].value);
    bytes += learned.values.back().size();
  }
  output.send_before_sync(to, pack(learned));
  if (bytes >= wire::long_message_bytes) {
    reader.long_until = learn.from + learned.values.size();
    links.probe(now, to, output.sends());
  }
}

void CatchUpServer::send_chunks(Instant now, NodeId to, const SnapshotAsk& ask, Slot applied,
                                AppliedState& state, Random& random, RoleOutput& output) {
  if (ask.end < ask.chunk || ask.end - ask.chunk > chunk_window) {
    return;
  }
  if (ask.snapshot != 0 && ask.snapshot == delivered_id_) {
    return;  // a late request; a new snapshot for it would keep the other learners waiting
  }
  if (snapshot_ && !sends_snapshot_to(to)) {
    if (has_receiver_begun_ || now - snapshot_->asked_at() < timeout_ / 2) {
      return;  // only one snapshot is sent at a time; the peer will ask again
    }
    snapshot_.reset();  // its receiver has died, has found another peer, or has no disk space
  }
  const bool same = snapshot_ && snapshot_->id() == ask.snapshot;
  // A peer that asks for another snapshot while the first chunk is on its way gets it again.
  // Otherwise two requests under way would end each other's snapshots for ever.
  const bool again = snapshot_ && snapshot_->chunk(0, 0) != nullptr;
  if (!same && !again) {
    snapshot_.reset();
    Bytes head = pack(Head{.boot = 0, .promised = {}, .applied = applied}, state.head_body());
    const std::uint64_t id = fresh_id(random, now);
    snapshot_ =
        std::make_unique<OutgoingSnapshot>(*state.machine, applied, std::move(head), id, to, now);
    has_receiver_begun_ = false;
    readers_[to] = {.from = applied + 1};
    output.log_event(Level::info, event_of("learner", wire::Event::image_lent)
                                      .add("to", to.value)
                                      .add("slot", applied.value)
                                      .text());
  }
  if (same) {  // requests for the first chunk don't prolong a transfer
    has_receiver_begun_ = true;
    snapshot_->asked(now);
  }
  readers_[to].asked_at = readers_[to].answered_at = now;
  const std::uint64_t first = same ? ask.chunk : 0;
  const std::uint64_t end = same ? ask.end : 1;
  const std::uint64_t kept_from = first - std::min(first, chunk_window);  // they may be lost
  for (std::uint64_t number = first; number < end; ++number) {
    const Bytes* chunk = snapshot_->chunk(number, kept_from);
    if (chunk == nullptr) {
      break;
    }
    output.send_before_sync(to, pack(SnapshotChunk{snapshot_->id(), number, self_.value}, *chunk));
  }
}

void CatchUpServer::on_position(NodeId from, Slot next) {
  if (sends_snapshot_to(from) && next > snapshot_->applied()) {
    delivered_id_ = snapshot_->id();
    snapshot_.reset();
  }
}

/// A reader can't ask for more while the last answer is still on its way.
void CatchUpServer::on_transfer(Instant now, NodeId from, wire::LinkMonitor& links,
                                RoleOutput& output) {
  const auto reader = readers_.find(from);
  if (reader == readers_.end() || now - reader->second.asked_at < election_min_ ||
      links.has_passed(now, from, reader->second.answered_at, output.sends())) {
    return;
  }
  reader->second.asked_at = now;
  if (sends_snapshot_to(from)) {
    snapshot_->asked(now);
  }
}

void CatchUpServer::expire(Instant now) {
  std::erase_if(readers_, [&](const auto& each) { return now - each.second.asked_at >= timeout_; });
  if (snapshot_ && now - snapshot_->asked_at() >= timeout_) {
    snapshot_.reset();
  }
}

Instant CatchUpServer::wake_at() const {
  Instant at = snapshot_ ? snapshot_->asked_at() + timeout_ : never;
  for (const auto& [node, reader] : readers_) {
    at = std::min(at, reader.asked_at + timeout_);
  }
  return at;
}

bool CatchUpServer::needs(Slot slot) const {
  return std::ranges::any_of(readers_,
                             [slot](const auto& each) { return each.second.from <= slot; });
}

}  // namespace kv::paxos
