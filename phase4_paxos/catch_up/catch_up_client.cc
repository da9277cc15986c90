#include "phase4_paxos/catch_up/catch_up_client.h"

#include <memory>

namespace kv::paxos {
namespace {

constexpr std::size_t snapshot_asks_max = 6;  // without an answer: about three seconds
/// A peer sends one snapshot at a time, and is silent to other requests meanwhile.
constexpr std::size_t first_chunk_asks_max = 2;

}  // namespace

// --- when and whom to ask ------------------------------------------------------------------------

/// Chosen values may still be on their way, so the learner waits a moment before it asks.
void CatchUpClient::schedule(Instant now, Slot applied) {
  if (applied >= chosen_) {
    attempts_ = 0;
    if (!snapshot_) {
      ask_at_ = never;
      retry_.done();
    }
  } else if (ask_at_ == never) {
    // The acceptor's thread may still hold a large value, and a copy of it would cost much.
    const bool large = value_bytes_ >= options_.batch_bytes;
    ask_at_ = now + options_.learn_after + (large ? 2 * options_.resend_after : Duration{});
  }
}

void CatchUpClient::tick(Instant now, Slot applied, const Configurations& configurations,
                         wire::LinkMonitor& links, Random& random, RoleOutput& output) {
  if (now < ask_at_) {
    return;
  }
  if (links.transfers(now, awaited_, options_.election_max) &&
      !links.has_passed(now, awaited_, awaited_since_, output.sends())) {
    ask_at_ = now + options_.learn_after;  // the answer may be among those bytes, or behind them
    return;
  }
  if (snapshot_) {
    const bool has_begun = snapshot_->id != 0;
    if (!is_snapshot_needless(applied) &&
        attempts_++ < (has_begun ? snapshot_asks_max : first_chunk_asks_max)) {
      snapshot_->asked = snapshot_->next;
      return ask_for_chunks(now, snapshot_->next + 1, Leaves::at_once, output);
    }
    attempts_ = is_snapshot_needless(applied) ? 0 : 1;  // after a silent peer, it asks the next
    snapshot_.reset();
  }
  if (applied >= chosen_) {
    ask_at_ = never;
    return;
  }
  ask_at_ = retry_.asked(now);
  if (const NodeId whom = whom_to_ask(configurations, random); whom != self_) {
    ask(now, whom, pack(Learn{applied + 1}), Leaves::at_once, output);
  }
}

/// The learner asks the leader first, and then each peer in turn. Perhaps only one has the values.
NodeId CatchUpClient::whom_to_ask(const Configurations& configurations, Random& random) {
  if (attempts_++ == 0 && leader_ != self_ && leader_.value != 0) {
    return leader_;
  }
  std::vector<NodeId> peers = configurations.known() ? configurations.nodes() : members_;
  if (leader_.value != 0 && std::ranges::find(peers, leader_) == peers.end()) {
    peers.push_back(leader_);  // the leader joined in the missing slots
  }
  std::erase(peers, self_);
  if (peers.empty()) {
    return self_;
  }
  const auto last = std::ranges::find(peers, awaited_);
  if (last == peers.end()) {
    return peers[random.below(peers.size())];
  }
  return last + 1 == peers.end() ? peers.front() : *(last + 1);
}

void CatchUpClient::ask(Instant now, NodeId whom, Bytes question, Leaves leaves,
                        RoleOutput& output) {
  awaited_ = whom;
  awaited_since_ = now;
  output.send(whom, std::move(question), leaves);
}

// --- values --------------------------------------------------------------------------------------

bool CatchUpClient::on_learned(Instant now, NodeId from, const Learned& learned, Slot applied,
                               bool may_begin_snapshot, RoleOutput& output) {
  if (learned.applied <= applied || learned.first > applied + 1) {
    return false;  // or an earlier boot asked, which knew more
  }
  if (snapshot_ && learned.first + learned.values.size() <= applied + 1) {
    return false;
  }
  snapshot_.reset();           // a slower learner still had the values, so no snapshot is needed
  on_chosen(learned.applied);  // perhaps no leader tells this replica how far it is
  if (!learned.values.empty()) {
    return true;
  }
  if (learned.first == applied + 1 && learned.kept_from > learned.first && may_begin_snapshot) {
    snapshot_ = IncomingSnapshot{.id = 0, .from = from};
    attempts_ = 0;
    ask_for_chunks(now, 1, Leaves::at_once, output);
  }
  return false;
}

void CatchUpClient::ask_for_more(Instant now, NodeId whom, Slot applied, RoleOutput& output) {
  ask_at_ = retry_.asked(now);
  ask(now, whom, pack(Learn{applied + 1}), Leaves::after_records, output);
}

// --- a snapshot ----------------------------------------------------------------------------------

/// Asks for the chunks before `end` that were not requested yet.
void CatchUpClient::ask_for_chunks(Instant now, std::uint64_t end, Leaves leaves,
                                   RoleOutput& output) {
  ask_at_ = retry_.asked(now);
  const std::uint64_t first = std::max(snapshot_->next, snapshot_->asked);
  snapshot_->asked = end;
  ask(now, snapshot_->from, pack(SnapshotAsk{snapshot_->id, first, end}), leaves, output);
}

bool CatchUpClient::on_chunk(Instant now, const SnapshotChunk& chunk, ByteView body, Slot applied,
                             DivergenceCheck& divergence, RoleOutput& output) {
  if (!snapshot_ || snapshot_->from.value != chunk.from ||
      !take_chunk(chunk, body, applied, divergence)) {
    return false;
  }
  attempts_ = 0;
  ask_at_ = retry_.answered(now);
  if (!snapshot_->is_complete && snapshot_->asked <= snapshot_->next + chunk_window / 2) {
    // The learner asks for few chunks at first, since the speed of the link is not known.
    const std::uint64_t ahead = std::min(chunk_window, snapshot_->next + 1);
    ask_for_chunks(now, snapshot_->next + ahead, Leaves::after_records, output);
  }
  return true;
}

void CatchUpClient::drop_if_restarted(const SnapshotChunk& chunk) {
  if (snapshot_ && snapshot_->id != 0 && snapshot_->from.value == chunk.from && chunk.chunk == 0 &&
      chunk.snapshot != snapshot_->id) {
    snapshot_.reset();
  }
}

void CatchUpClient::recover(const SnapshotChunk& chunk, ByteView body, Slot applied,
                            DivergenceCheck& divergence) {
  if (!snapshot_) {
    snapshot_ = IncomingSnapshot{.id = 0, .from = {chunk.from}};
  }
  take_chunk(chunk, body, applied, divergence);
  if (snapshot_->id == 0) {
    snapshot_.reset();  // the snapshot's first chunks are missing
  }
}

/// Returns whether the chunk is valid and the next one.
bool CatchUpClient::take_chunk(const SnapshotChunk& chunk, ByteView body, Slot applied,
                               DivergenceCheck& divergence) {
  if (chunk.chunk == 0 && chunk.snapshot != snapshot_->id) {
    const auto head = unpack_with_body<Head>(body);
    AppliedState state;
    if (!head || head->first.applied <= applied ||
        !read_head_body(head->second, state.batches, state.configurations) ||
        !state.configurations.known() || !divergence.check_feature_level(state.configurations)) {
      return false;
    }
    state.machine = std::make_unique<StateMachine>(options_.sessions);
    snapshot_ = IncomingSnapshot{.id = chunk.snapshot,
                                 .from = {chunk.from},
                                 .next = 1,
                                 .applied = head->first.applied,
                                 .state = std::move(state)};
    return true;
  }
  if (chunk.snapshot != snapshot_->id || chunk.chunk != snapshot_->next ||
      !snapshot_->state.machine) {
    return false;
  }
  const StateMachine::Restored restored = snapshot_->state.machine->restore(body);
  if (restored == StateMachine::Restored::damaged) {
    snapshot_ = IncomingSnapshot{.id = 0, .from = snapshot_->from};  // start again
    return false;
  }
  ++snapshot_->next;
  snapshot_->is_complete = restored == StateMachine::Restored::done;
  return true;
}

std::optional<IncomingSnapshot> CatchUpClient::take_complete_snapshot() {
  if (!snapshot_ || !snapshot_->is_complete) {
    return std::nullopt;
  }
  return std::exchange(snapshot_, std::nullopt);
}

/// Values have brought the learner as far as the snapshot would.
bool CatchUpClient::is_snapshot_needless(Slot applied) const {
  return applied >= (snapshot_->id == 0 ? chosen_ : snapshot_->applied);
}

}  // namespace kv::paxos
