#include "phase3_2pc/replica/two_phase_replica.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/replica/members/fresh_id.h"
#include "common/replica/members/handshake.h"
#include "common/wire/logfmt.h"
#include "phase3_2pc/replica/notes.h"

namespace kv::two_phase {
namespace {

/// A longer transaction is encoded again for its record, so that its values are in memory once.
constexpr std::size_t kept_encoding_bytes_max = 1024;

std::vector<NodeId> without(std::vector<NodeId> members, NodeId self) {
  std::erase(members, self);
  return members;
}

bool is_about_members(MessageKind kind) {
  return kind > MessageKind::durable;
}

/// Tells the peers the round trip of this replica's slowest link, since their requests wait for it
/// too.
Bytes slow_link_report(Duration round_trip) {
  return wire::encode_link_signal({wire::LinkEvent::receiving, Instant{} + round_trip});
}

/// Returns 0 if `signal` is not a slow_link_report().
Duration round_trip_in(const wire::LinkSignal& signal) {
  return signal.event == wire::LinkEvent::receiving ? signal.probed_at - Instant{} : Duration{};
}

}  // namespace

TwoPhaseReplica::TwoPhaseReplica(NodeId self, const std::vector<NodeId>& members,
                                 TwoPhaseOptions options)
    : self_(self),
      options_(options),
      random_(options_.seed),
      outbox_(without(members, self)),
      peer_health_(outbox_.peers(), options_.silence),
      forwards_(self, options_, outbox_),
      participant_(self, options_, forwards_, outbox_),
      coordinator_(self, options_, participant_, outbox_),
      replies_(self, options_, outbox_),
      scheduler_(self, options_, {coordinator_, participant_, peer_health_, replies_, outbox_}),
      rounds_(options_, {coordinator_, participant_, forwards_, scheduler_, outbox_},
              [this](Instant now, NodeId from, ByteView body, Effects& out) {
                route(now, from, MessageKind::prepare, body, out);
              }),
      identity_(self, members,
                {.all_founders = true,
                 .listen = options_.listen,
                 .feature_level_max = options_.feature_level_max}),
      lease_(options_, outbox_),
      changes_(self, members, options_,
               {participant_, coordinator_, peer_health_, identity_, processes_, lease_, outbox_}),
      snapshot_sender_(options_, outbox_) {
  check(members.size() <= members_max);
}

void TwoPhaseReplica::start(Instant now, Effects& out) {
  if (identity_.on_feature_level(changes_.promised_level())) {
    return;  // a promised list may be valid by now
  }
  process_id_ = fresh_id(random_, now);
  lease_.start(now, process_id_);
  lease_.count_grants(changes_.now(), changes_.pending());
  outbox_.set_peers(peers());
  peer_health_.set_peers(now, outbox_.peers());
  start_disk(now);
  peer_health_.start(now);
  if (is_out() && !changes_.pauses_transactions()) {
    leave();  // what its disk holds is a member's past, and no snapshot for a newcomer
  } else {
    participant_.start(now);
    coordinator_.start(now);
    forwards_.start(coordinator_.boot());
  }
  begin_process();
  heartbeat_at_ = now;
  flush(now, out);
}

// --- messages ------------------------------------------------------------------------------------

void TwoPhaseReplica::receive(Instant now, NodeId from, ByteView message, Effects& out) {
  if (is_halted()) {
    return;
  }
  participant_.catch_up(now, out);
  lease_.set_time(now);
  if (message.empty()) {
    return log_malformed(from, out);
  }
  if (const auto handshake = wire::handshake_in(message)) {
    return on_handshake(now, from, *handshake, out);
  }
  if (const auto signal = wire::link_signal_in(message)) {
    return on_link_signal(now, from, *signal);
  }
  const auto kind = static_cast<MessageKind>(message.front());
  message.remove_prefix(1);
  if (from != self_) {
    route(now, from, kind, message, out);
    if (alive_.participant) {
      participant_.take_changes(out);
    }
    return;
  }
  const auto durable = wire::decode<Durable>(message);
  check(kind == MessageKind::durable && durable.has_value());
  if (alive_.coordinator) {
    while (const auto committed = coordinator_.on_durable(now, *durable, out)) {
      scheduler_.on_commit(now, *committed, out);
    }
  }
}

void TwoPhaseReplica::on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal) {
  if (const auto delay = signal.disk_delay()) {
    peer_health_.set_disk_delay(*delay);
    return outbox_.slack().on_round_trip(now, self_, *delay);
  }
  if (signal.busy_for() > Duration{}) {
    outbox_.slack().on_busy(now, signal.busy_for());
  }
  if (from == self_) {
    return;
  }
  if (const Duration round_trip = round_trip_in(signal); round_trip > Duration{}) {
    return outbox_.slack().on_report(now, from, round_trip);
  }
  outbox_.on_link_signal(now, from, signal);
  if (signal.shows_transfer()) {
    participant_.on_coordinator_alive(now, from);
    peer_health_.on_transfer(now, from);
    if (snapshot_sender_.is_delayed(now, from)) {
      changes_.on_snapshot_progress(now, false);
    }
  }
}

/// Decodes a list, processes its header, and passes on the items one by one.
template <typename Item, typename OnItem>
void TwoPhaseReplica::for_each_item(Instant now, NodeId from, MessageKind kind, ByteView body,
                                    Effects& out, OnItem on_item) {
  const std::optional<ListView> message = list_in(body);
  if (!message) {
    return log_malformed(from, out);
  }
  // A forwarded update is no promise, so it is valid under any list.
  constexpr bool is_forward = std::is_same_v<Item, Forward> || std::is_same_v<Item, ForwardReply>;
  if (!is_forward && message->header.list != changes_.now().version) {
    return;
  }
  on_header(now, from, kind, message->header);
  if (kind == MessageKind::prepare && rounds_.hold_prepare(from, message->header, body)) {
    return;
  }
  for (ByteView rest = message->items; const std::optional<ByteView> bytes = read_string(rest);) {
    Item item{};
    wire::FieldReader reader{*bytes};
    Item::fields(item, reader);
    if (!reader.good()) {
      return log_malformed(from, out);
    }
    if constexpr (std::is_same_v<Item, Transaction>) {
      item.encoded = bytes->size() <= kept_encoding_bytes_max ? *bytes : ByteView{};
    }
    on_item(message->header, item);
  }
}

void TwoPhaseReplica::route(Instant now, NodeId from, MessageKind kind, ByteView body,
                            Effects& out) {
  if (is_about_members(kind)) {
    return route_about_members(now, from, kind, body) ? void() : log_malformed(from, out);
  }
  if (changes_.now().find(from) == nullptr) {
    return;
  }
  if ((!takes_part() || changes_.takes_for_dead(from)) && kind != MessageKind::heartbeat) {
    return;  // as if it were lost
  }
  switch (kind) {
    case MessageKind::prepare:
      return for_each_item<Transaction>(
          now, from, kind, body, out, [&](const Header&, Transaction& transaction) {
            if (!is_well_formed(from, transaction)) {
              log_malformed(from, out);
            } else if (alive_.participant) {
              participant_.on_prepare(now, std::move(transaction), out);
            }
          });
    case MessageKind::vote:
      return for_each_item<Vote>(now, from, kind, body, out, [&](const Header&, const Vote& vote) {
        on_vote(now, from, vote, out);
      });
    case MessageKind::decide:
      return for_each_item<Decision>(
          now, from, kind, body, out, [&](const Header&, const Decision& decision) {
            if (!is_member(decision.txn.coordinator)) {
              log_malformed(from, out);
            } else if (alive_.participant && decision.txn.coordinator != self_) {
              participant_.on_decision(now, decision, out);
            }
          });
    case MessageKind::ack:
      return for_each_item<TxnId>(now, from, kind, body, out, [&](const Header&, const TxnId& txn) {
        if (txn.coordinator == self_) {
          replies_.on_ack(from, txn, out);  // also while the coordinator is down
          coordinator_.on_ack(from, txn);
        }
      });
    case MessageKind::inquire:
      return for_each_item<TxnId>(now, from, kind, body, out, [&](const Header&, const TxnId& txn) {
        on_inquiry(now, from, txn, out);
      });
    case MessageKind::forward:
      return for_each_item<Forward>(
          now, from, kind, body, out, [&](const Header& head, const Forward& forward) {
            if (alive_.coordinator && changes_something(forward.command.verb) &&
                forwards_.accept(from, head.boot, coordinator_.boot(), forward)) {
              scheduler_.submit(now, {from, forward.number, head.boot}, forward.command, out);
            }
          });
    case MessageKind::forward_reply:
      return for_each_item<ForwardReply>(
          now, from, kind, body, out, [&](const Header&, const ForwardReply& reply) {
            if (alive_.coordinator && reply.to_boot == coordinator_.boot()) {
              forwards_.on_reply(now, from, reply, out);
            }
          });
    case MessageKind::heartbeat:
      if (const auto heartbeat = wire::decode<Heartbeat>(body)) {
        return on_heartbeat(now, from, *heartbeat, out);
      }
      break;
    default:
      break;
  }
  log_malformed(from, out);
}

void TwoPhaseReplica::on_header(Instant now, NodeId from, MessageKind kind, const Header& header) {
  if (alive_.participant) {
    participant_.on_header(from, header);
  }
  forwards_.on_header(from, header);
  rounds_.on_header(from, kind, header);
  coordinator_.advance_clock(header.clock);
  peer_health_.on_heard(now, from);
}

void TwoPhaseReplica::on_vote(Instant now, NodeId from, const Vote& vote, Effects& out) {
  if (!alive_.coordinator || vote.txn.coordinator != self_) {
    return;
  }
  if (const auto aborted = coordinator_.on_vote(now, from, vote, out)) {
    if (aborted->vote == VoteValue::diverged) {
      suspect(from);
    }
    scheduler_.on_abort(now, *aborted, out);
  }
}

void TwoPhaseReplica::on_inquiry(Instant now, NodeId from, const TxnId& txn, Effects& out) {
  if (!is_member(txn.coordinator)) {
    log_malformed(from, out);
  } else if (txn.coordinator != self_) {
    // The Prepare may still be arriving here. An answer would refuse it, and abort the transaction.
    if (alive_.participant &&
        !outbox_.links().transfers(now, txn.coordinator, options_.silence / 2)) {
      participant_.on_inquiry(now, from, txn, out);
    }
  } else if (alive_.coordinator) {
    coordinator_.on_inquiry(from, txn);
  }
}

/// If two replicas have applied the same number of transactions, and this one has no undecided
/// promise, both have applied the same ones. Then their states must be equal.
void TwoPhaseReplica::on_heartbeat(Instant now, NodeId from, const Heartbeat& heartbeat,
                                   Effects& out) {
  const std::uint64_t listed = changes_.now().find(from)->disk;
  const std::uint64_t disk = listed != 0 ? listed : identity_.first_disk_of(from);
  if (disk != 0 && heartbeat.disk != disk) {
    return;  // a node of another cluster
  }
  if (changes_.takes_for_dead(from)) {
    // A change that replaces a lost proposer's change may keep this member. That change needs both
    // sides to record each other's process. The member still gets no lease.
    return changes_.is_spared(from) ? compare_processes(now, from, heartbeat, out) : void();
  }
  leave_if_older_copy(now, from, heartbeat, out);
  on_header(now, from, MessageKind::heartbeat, heartbeat.header);
  compare_processes(now, from, heartbeat, out);
  peer_health_.set_disk_space(from, !heartbeat.full);
  if (heartbeat.tells) {
    participant_.on_coordinator_alive(now, from);
  }
  // A founder answers before it takes part, so its answer does not show that it is ready.
  if (heartbeat.answers == 0 || heartbeat.header.list != 0) {
    forwards_.set_home_ready(now, from, !heartbeat.asks);
  }
  if (!alive_.participant || !takes_part()) {
    return;
  }
  const CommittedState& state = participant_.state();
  const bool comparable = heartbeat.applied == state.applied() && participant_.prepared() == 0;
  if (comparable && heartbeat.checksum != state.checksum() && alarm_due(now, from)) {
    suspect(from);
    log_event(out, options_.log_level, Level::error, participant_role, wire::Event::divergence,
              [&](wire::LogFields& fields) {
                fields.add("from", from.value).add("applied", heartbeat.applied);
              });
  }
  if (heartbeat.presumes_commit != (options_.presumed == Presumed::commit) &&
      alarm_due(now, from)) {
    log_event(out, options_.log_level, Level::error, coordinator_role,
              wire::Event::presumptions_differ,
              [&](wire::LogFields& fields) { fields.add("from", from.value); });
  }
}

/// A lasting problem is logged again from time to time, not with every heartbeat.
bool TwoPhaseReplica::alarm_due(Instant now, NodeId about) {
  const auto [at, fresh] = alarmed_at_.try_emplace(about, now);
  if (!fresh && now - at->second < options_.alarm_every) {
    return false;
  }
  at->second = now;
  return true;
}

Heartbeat TwoPhaseReplica::heartbeat() const {
  const bool can_tell = alive_.coordinator && alive_.participant;
  const bool asks = !takes_part() || !processes_.are_told(outbox_.peers());
  return {.header = header(),
          .applied = participant_.state().applied(),
          .checksum = participant_.state().checksum(),
          .presumes_commit = options_.presumed == Presumed::commit,
          .disk = identity_.disk(),
          .asks = asks,
          .committed = can_tell ? participant_.state().applied() - coordinator_.persisting() : 0,
          .full = peer_health_.full().contains(self_),
          .tells = can_tell,
          .process = processes_.own(),
          .answers = 0,
          .history = asks ? processes_.history() : StartHistory{}};
}

bool TwoPhaseReplica::is_member(NodeId node) const {
  return changes_.now().find(node) != nullptr;
}

/// Whether the sender coordinates the transaction, and its keys are sorted, each once.
bool TwoPhaseReplica::is_well_formed(NodeId from, const Transaction& transaction) const {
  return transaction.id.coordinator == from && is_member(transaction.asker.node) &&
         std::ranges::adjacent_find(transaction.parts, std::ranges::greater_equal{},
                                    &two_phase::Part::key) == transaction.parts.end();
}

void TwoPhaseReplica::log_malformed(NodeId from, Effects& out) const {
  log_event(out, options_.log_level, Level::warn, participant_role, wire::Event::malformed,
            [&](wire::LogFields& fields) { fields.add("from", from.value); });
}

// --- different data ------------------------------------------------------------------------------

std::vector<DataDigest> TwoPhaseReplica::digests() const {
  return digest_ ? std::vector{*digest_} : std::vector<DataDigest>{};
}

void TwoPhaseReplica::on_verdict(Instant /*now*/, DataVerdict verdict, Effects& /*out*/) {
  const bool compared = compares_data();
  verdict_ = verdict;
  if (compares_data() != compared && !is_out()) {
    heartbeat_at_ = Instant{};  // that tick pauses or resumes the transactions
  }
  if (!compares_data()) {
    digest_.reset();
    participant_.end_digest();
  }
}

/// A digest begins only while nothing is undecided here. Then replicas with equally many
/// transactions have the same ones. The pause brings all replicas to the same number.
bool TwoPhaseReplica::is_digest_due() const {
  if (!compares_data() || !alive_.participant || !alive_.coordinator || !takes_part()) {
    return false;
  }
  const CommittedState& state = participant_.state();
  const bool is_settled = participant_.prepared() == 0 && coordinator_.persisting() == 0;
  return state.has_open_digest() || (is_settled && (!digest_ || digest_->index != state.applied()));
}

// --- time ----------------------------------------------------------------------------------------

void TwoPhaseReplica::tick(Instant now, Effects& out) {
  if (is_halted()) {
    return;
  }
  participant_.catch_up(now, out);
  peer_health_.tick(now);
  outbox_.slack().tick(now);
  tick_disk(now);
  advance_member_changes(now, out);
  lease_.set_time(now);
  lease_.count_grants(changes_.now(), changes_.pending());
  if (is_digest_due()) {
    digest_ = participant_.continue_digest();
  }
  resume_queued_reads(now, out);
  resume_early_requests(now, out);
  replies_.tick(now, out);
  participant_.tick(now, out);
  forwards_.tick(now, out);
  if (alive_.coordinator) {
    scheduler_.tick(now, out);
    while (const auto aborted = coordinator_.tick(now, out)) {
      scheduler_.on_abort(now, *aborted, out);
    }
    heartbeat_at_ = coordinator_.take_heartbeat() ? now : heartbeat_at_;
  }
  flush(now, out);
}

void TwoPhaseReplica::flush(Instant now, Effects& out) {
  std::ranges::move(std::exchange(notes_, {}), std::back_inserter(out.notes));
  rounds_.advance(now, may_share_rounds(), out);
  if (alive_.coordinator) {
    scheduler_.flush(now, out);
    coordinator_.record_commits(out);
  }
  if (alive_.participant) {  // or its recovery would be recorded, and published again
    participant_.take_changes(out);
  }
  if (is_out()) {
    heartbeat_at_ = never;  // so that no coordinator waits for its vote
  } else if (now >= heartbeat_at_) {
    const bool asks = std::ranges::any_of(outbox_.peers(), [this](NodeId peer) {
      return !processes_.is_told(peer) && !peer_health_.silent().contains(peer);
    });
    heartbeat_at_ =
        now + (takes_part() && !asks ? options_.pulse_every : options_.join_pulse_every);
    outbox_.heartbeat(heartbeat());
    if (const Duration round_trip = outbox_.slack().own_round_trip(); round_trip > Duration{}) {
      for (const NodeId peer : outbox_.peers()) {
        outbox_.send_at_once(peer, slow_link_report(round_trip));
      }
    }
  }
  if (identity_.may_vote()) {
    lease_.renew(now, identity_.disk());
  }
  const bool late = outbox_.has_later() && now >= later_at_;
  if (!outbox_.empty() || late) {
    outbox_.flush(self_, header(), late ? Outbox::Later::leaves_too : Outbox::Later::may_wait, out);
  }
  if (!outbox_.has_later()) {
    later_at_ = never;
  } else if (later_at_ == never) {
    // A shared round ends with a sync soon, and another one would delay it.
    later_at_ =
        now + (rounds_.is_under_way() ? options_.resend_after / 2 : options_.acknowledge_after);
  }
}

/// The steps of a shared round are made for homes: without them nothing is forwarded.
bool TwoPhaseReplica::may_share_rounds() const {
  return options_.conflict == Conflict::home && has(feature_level(), Feature::shared_rounds) &&
         alive_.coordinator && alive_.participant && takes_part();
}

/// The mark tells others to presume the decisions before it. An older copy of a disk has forgotten
/// some, so there is no mark until a peer has accepted this disk.
Header TwoPhaseReplica::header() const {
  const TxnId mark = takes_part() ? coordinator_.mark() : TxnId{};
  return {.boot = coordinator_.boot(),
          .mark_boot = mark.boot,
          .mark_sequence = mark.sequence,
          .clock = coordinator_.clock(),
          .list = changes_.now().version,
          .round = rounds_.round(),
          .has_writes = rounds_.has_writes()};
}

/// The other replicas are told at once.
void TwoPhaseReplica::set_has_space(bool has_disk_space) {
  peer_health_.set_disk_space(self_, has_disk_space);
  participant_.set_disk_space(has_disk_space);
  if (!is_out()) {
    heartbeat_at_ = Instant{};
  }
}

Instant TwoPhaseReplica::wake_at() const {
  if (is_halted()) {
    return never;
  }
  const bool undated = outbox_.has_later() && later_at_ == never;  // flush() sets the time
  const bool early_can_resume = !early_.empty() && !must_wait(early_.front().command);
  if (!outbox_.empty() || undated || !notes_.empty() || early_can_resume || is_digest_due()) {
    return Instant{};
  }
  const Instant early = early_.empty() ? never : outbox_.slack().extended(early_.front().deadline);
  const Instant renews = identity_.may_vote() ? lease_.renew_at() : never;
  const Instant at =
      std::min({early, renews, heartbeat_at_, later_at_, participant_.wake_at(),
                forwards_.wake_at(), identity_.wake_at(), changes_.wake_at(), replies_.wake_at(),
                rounds_.wake_at(), snapshot_sender_.wake_at(), read_budget_.wake_at()});
  return alive_.coordinator ? std::min({at, scheduler_.wake_at(), coordinator_.wake_at()}) : at;
}

}  // namespace kv::two_phase
