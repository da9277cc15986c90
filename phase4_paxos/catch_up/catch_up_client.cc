#include "phase4_paxos/catch_up/catch_up_client.h"

#include <memory>

namespace kv::paxos {
namespace {

constexpr std::size_t snapshot_asks_max = 6;  // without an answer: about three seconds
/// A peer gets this many requests for a snapshot before another peer is asked. Each peer sends one
/// snapshot at a time, so a learner should not occupy two.
constexpr int source_asks_min = 3;

}  // namespace

// --- when and whom to ask ------------------------------------------------------------------------

/// A new leader has all chosen slots, or soon will. So it is asked next.
void CatchUpClient::on_leader(NodeId leader) {
  const bool is_new = std::exchange(leader_, leader) != leader;
  if (is_new && !snapshot_ && options_.leadership == Leadership::one) {
    attempts_ = 0;
  }
}

/// Chosen values may still be on their way, so the learner waits a moment before it asks.
void CatchUpClient::schedule(Instant now, Slot applied) {
  if (applied >= chosen_) {
    attempts_ = 0;
    source_.reset();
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
  if (source_ && now >= source_->ask_at) {
    if (may_still_arrive(now, source_->node, source_->asked_at, links, output)) {
      source_->ask_at = now + options_.learn_after;
      ask_at_ = std::max(ask_at_, source_->ask_at);
    } else {
      ask_source(now, output);
    }
  }
  if (now < ask_at_) {
    return;
  }
  if (may_still_arrive(now, awaited_, awaited_since_, links, output)) {
    ask_at_ = now + options_.learn_after;
    return;
  }
  if (snapshot_) {
    const bool is_needless = applied >= snapshot_->applied;  // values have come meanwhile
    if (!is_needless && attempts_++ < snapshot_asks_max) {
      snapshot_->asked = snapshot_->next;
      return ask_for_chunks(now, snapshot_->next + 1, Leaves::at_once, output);
    }
    attempts_ = is_needless ? 0 : 1;  // after a silent peer, it asks the next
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

/// Whether the peer's answer may be among the bytes that move on the link, or behind them.
bool CatchUpClient::may_still_arrive(Instant now, NodeId peer, Instant asked_at,
                                     wire::LinkMonitor& links, RoleOutput& output) const {
  return links.transfers(now, peer, options_.election_max) &&
         !links.has_passed(now, peer, asked_at, output.sends());
}

/// The learner asks the leader first, and then each peer in turn. Perhaps only one has the values.
NodeId CatchUpClient::whom_to_ask(const Configurations& configurations, Random& random) {
  if (attempts_++ == 0 && leader_ != self_ && leader_.value != 0) {
    return leader_;
  }
  std::vector<NodeId> peers = configurations.known() ? configurations.nodes() : members_;
  if (leader_.value != 0 && !std::ranges::contains(peers, leader_)) {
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
  on_chosen(learned.applied);  // perhaps no leader tells this replica how far it is
  if (learned.first + learned.values.size() > applied + 1) {
    drop_snapshot();  // a slower learner still had the values, so no snapshot is needed
    return true;
  }
  // Values that another peer has already sent are not recorded twice.
  schedule(now, applied);
  if (learned.first == applied + 1 && learned.kept_from > learned.first && may_begin_snapshot) {
    on_values_gone(now, from, output);
  }
  return false;
}

void CatchUpClient::ask_for_more(Instant now, NodeId whom, Slot applied, RoleOutput& output) {
  ask_at_ = retry_.asked(now);
  ask(now, whom, pack(Learn{applied + 1}), Leaves::at_once, output);
}

// --- a snapshot ----------------------------------------------------------------------------------

void CatchUpClient::on_values_gone(Instant now, NodeId from, RoleOutput& output) {
  if (snapshot_ || (source_ && (source_->node == from || now < source_->stays_until))) {
    return;
  }
  source_ = Source{.node = from, .stays_until = now + source_asks_min * options_.knock_every};
  ask_at_ = std::max(retry_.asked(now), source_->stays_until);
  ask_source(now, output);
}

/// The request and its answer are short, so the interval does not grow. The transfer then begins
/// soon after the peer can send it.
void CatchUpClient::ask_source(Instant now, RoleOutput& output) {
  source_->asked_at = now;
  source_->ask_at = now + options_.knock_every;
  output.send_before_sync(source_->node, pack(SnapshotAsk{.snapshot = 0, .chunk = 0, .end = 1}));
}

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
  // The first chunk may come from an earlier source, whose link is slow.
  const bool is_awaited = snapshot_ ? snapshot_->from.value == chunk.from : source_.has_value();
  if (!is_awaited || !take_chunk(chunk, body, applied, divergence)) {
    return false;
  }
  source_.reset();
  attempts_ = 0;
  ask_at_ = retry_.answered(now);
  if (!snapshot_->is_complete && snapshot_->asked <= snapshot_->next + chunk_window / 2) {
    // The learner asks for few chunks at first, since the speed of the link is not known.
    const std::uint64_t ahead = std::min(chunk_window, snapshot_->next + 1);
    ask_for_chunks(now, snapshot_->next + ahead, Leaves::after_records, output);
  }
  return true;
}

void CatchUpClient::drop_snapshot() {
  source_.reset();
  snapshot_.reset();
}

void CatchUpClient::drop_if_restarted(const SnapshotChunk& chunk) {
  if (snapshot_ && snapshot_->from.value == chunk.from && chunk.chunk == 0 &&
      chunk.snapshot != snapshot_->id) {
    snapshot_.reset();
  }
}

void CatchUpClient::recover(const SnapshotChunk& chunk, ByteView body, Slot applied,
                            DivergenceCheck& divergence) {
  take_chunk(chunk, body, applied, divergence);
}

/// Returns whether the chunk is valid and the next one.
bool CatchUpClient::take_chunk(const SnapshotChunk& chunk, ByteView body, Slot applied,
                               DivergenceCheck& divergence) {
  if (chunk.chunk == 0 && (!snapshot_ || chunk.snapshot != snapshot_->id)) {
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
  if (!snapshot_ || chunk.snapshot != snapshot_->id || chunk.chunk != snapshot_->next) {
    return false;
  }
  const StateMachine::Restored restored = snapshot_->state.machine->restore(body);
  if (restored == StateMachine::Restored::damaged) {
    snapshot_.reset();  // the next request starts again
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

}  // namespace kv::paxos
