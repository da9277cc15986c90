// Members and disks: whether this disk may vote, who belongs to the cluster, and the snapshot for a
// new member.
#include <algorithm>
#include <utility>

#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "common/replica/members/fresh_id.h"
#include "common/wire/logfmt.h"
#include "phase3_2pc/replica/notes.h"
#include "phase3_2pc/replica/two_phase_replica.h"

namespace kv::two_phase {
namespace {

/// Boot numbers on a node's later disks are always higher than those on its earlier disks.
constexpr unsigned boots_of_a_disk_shift = 32;

}  // namespace

// --- disks ---------------------------------------------------------------------------------------

/// All output of a turn leaves with the next flush, so the effects of identity_ wait for it too.
void TwoPhaseReplica::queue_for_flush(Effects of_identity) {
  for (const Bytes& known_disk : of_identity.records) {
    outbox_.record(RecordKind::met, known_disk);
    ++members_version_;  // the handshake has changed
  }
  for (Send& send : of_identity.sends) {
    outbox_.send_after_sync(send.to, std::move(send.message));
  }
  for (const LogEvent& line : of_identity.notes) {
    notes_.push_back(
        {line.level,
         std::string{"role="}.append(participant_role).append(" ").append(line.fields)});
  }
}

/// An old record that is not `whole` lacks the member state. Its disk is a member's if it knows all
/// other disks.
void TwoPhaseReplica::recover_disk(const KnownDisk& known) {
  identity_.recover({.node = known.node,
                     .disk = known.disk,
                     .speaks = known.speaks,
                     .waited = known.waited,
                     .since = known.since,
                     .founding_level = known.founding_level});
  if (known.node == self_) {
    old_disk_ = known.whole ? 0 : known.disk;
  }
  const bool met_all =
      std::ranges::all_of(changes_.now().members, [this](const DiskOfMember& member) {
        return member.node == self_ || identity_.first_disk_of(member.node) != 0;
      });
  if (old_disk_ != 0 && met_all) {
    identity_.recover({.node = self_, .disk = std::exchange(old_disk_, 0), .speaks = true});
  }
}

void TwoPhaseReplica::start_disk(Instant now) {
  Effects of_identity;
  identity_.start(now, fresh_id(random_, now), changes_.now(), of_identity);
  queue_for_flush(std::move(of_identity));
}

void TwoPhaseReplica::tick_disk(Instant now) {
  Effects of_identity;
  identity_.tick(now, of_identity);
  queue_for_flush(std::move(of_identity));
}

void TwoPhaseReplica::on_handshake(Instant now, NodeId from, const Handshake& handshake,
                                   Effects& out) {
  const std::uint64_t newest = identity_.newest_list().version;
  const bool was_out = is_out();
  Effects of_identity;
  identity_.on_handshake(now, from, handshake, of_identity);
  queue_for_flush(std::move(of_identity));
  members_version_ += identity_.newest_list().version == newest ? 0 : 1;
  if (identity_.may_vote() && changes_.has_lost_promise_of(handshake.list)) {
    abandon_disk(now, from, out);
  }
  if (handshake.state == DiskMemberState::waiting) {
    changes_.on_applicant(from, handshake.disk);
  }
  const DiskOfMember* const member = changes_.now().find(from);
  const bool replaced = identity_.may_vote() && handshake.state == DiskMemberState::waiting &&
                        member != nullptr && member->disk != handshake.disk;
  if (is_out() && !was_out) {
    leave();
  }
  if ((is_out() && !was_out) || (replaced && alarm_due(now, from))) {
    log_lost_disk(is_out() ? self_ : from, from, out);
  }
}

void TwoPhaseReplica::log_lost_disk(NodeId of, NodeId from, Effects& out) const {
  log_event(out, options_.log_level, Level::error, participant_role, wire::Event::disk_lost,
            [&](wire::LogFields& fields) { fields.add("of", of.value).add("from", from.value); });
}

/// Nothing is committed without this replica's promise, which is on its disk before it is sent. So
/// everything that another replica has committed is applied or promised here.
void TwoPhaseReplica::leave_if_older_copy(Instant now, NodeId from, const Heartbeat& heartbeat,
                                          Effects& out) {
  if (identity_.may_vote() && alive_.participant &&
      heartbeat.committed > participant_.state().applied() + participant_.prepared()) {
    abandon_disk(now, from, out);
  }
}

void TwoPhaseReplica::begin_process() {
  if (is_out()) {
    processes_.forget_own();
  }
  processes_.begin({coordinator_.boot(), process_id_});
  outbox_.record(RecordKind::processes, own_process());
}

ProcessOfNode TwoPhaseReplica::own_process() const {
  return {.node = self_, .process = processes_.own(), .history = processes_.history()};
}

/// Learns whether this disk has seen all processes of its node, and tells the sender the same about
/// its disk.
void TwoPhaseReplica::compare_processes(Instant now, NodeId from, const Heartbeat& heartbeat,
                                        Effects& out) {
  if (is_out()) {
    return;
  }
  if (heartbeat.answers == process_id_) {
    const bool was_told = processes_.is_told(from);
    if (!processes_.on_answer(from, heartbeat.known)) {
      return abandon_disk(now, from, out);
    }
    if (processes_.trim_history(outbox_.peers())) {
      outbox_.record(RecordKind::processes, own_process());
    }
    const bool is_first = heartbeat.tells && !std::exchange(heard_, true);
    if (is_first || processes_.is_told(from) != was_told) {
      // Participants in doubt wait for the mark, and writes wait for the last answer.
      heartbeat_at_ = now;
    }
  }
  if (heartbeat.asks) {
    if (processes_.hear(from, heartbeat.process, heartbeat.history)) {
      outbox_.record(RecordKind::processes,
                     ProcessOfNode{.node = from, .process = heartbeat.process, .history = {}});
    }
    Heartbeat answer = this->heartbeat();
    answer.asks = !processes_.is_told(from);
    answer.answers = heartbeat.process.id;
    answer.known = processes_.last_of(from);
    outbox_.heartbeat_to(from, answer);
  }
}

void TwoPhaseReplica::abandon_disk(Instant now, NodeId from, Effects& out) {
  Effects of_identity;
  identity_.disown(fresh_id(random_, now), of_identity);
  queue_for_flush(std::move(of_identity));
  changes_.forget_promises();
  leave();
  log_lost_disk(self_, from, out);
}

/// Waiting clients get a definite answer. After that, this replica answers nobody.
void TwoPhaseReplica::leave() {
  alive_ = {.coordinator = false, .participant = false};
  scheduler_.leave();
  crash_coordinator();
  participant_.die();
}

// --- members -------------------------------------------------------------------------------------

MemberList TwoPhaseReplica::members() const {
  MemberList list{.leader = identity_.may_vote() ? self_ : NodeId{},
                  .members = changes_.members(),
                  .handshake = identity_.handshake_with_founders(),
                  .invited = changes_.invited(),
                  .feature_level = feature_level()};
  // A founder that does not know its cluster's ID yet can have heard the list of another cluster.
  const DiskOfMember* const own = identity_.newest_list().find(self_);
  const bool may_be_foreign = identity_.may_vote() && list.handshake.list.cluster == 0 &&
                              (own == nullptr || own->disk != identity_.disk());
  if (!may_be_foreign) {
    identity_.add_missed_members(list.members);
  }
  std::ranges::sort(list.members, {}, &Member::node);
  return list;
}

void TwoPhaseReplica::change_members(Instant now, RequestId id, const MemberChange& change,
                                     Effects& out) {
  is_halted() ? refuse_early(id, out) : changes_.ask(now, id, change, out);
}

std::vector<NodeId> TwoPhaseReplica::peers() const {
  std::vector<NodeId> peers = transformed(changes_.now().members, &DiskOfMember::node);
  std::erase(peers, self_);
  return peers;
}

/// Returns false if the message is malformed, or is not about members.
bool TwoPhaseReplica::route_about_members(Instant now, NodeId from, MessageKind kind,
                                          ByteView body) {
  if (is_out()) {
    peer_health_.on_heard(now, from);  // a node that is no member gets no heartbeats
  }
  const auto with = [&]<typename Body>(std::optional<Body> message, auto use) {
    if (message) {
      use(*message);
    }
    return message.has_value();
  };
  switch (kind) {
    case MessageKind::proposal:
      return with(wire::decode<Proposal>(body),
                  [&](const Proposal& proposal) { changes_.on_proposal(now, from, proposal); });
    case MessageKind::promise:
      return with(wire::decode<Promise>(body),
                  [&](const Promise& promise) { changes_.on_promise(now, from, promise); });
    case MessageKind::list_news:
      return with(wire::decode<ListNews>(body),
                  [&](const ListNews& news) { changes_.on_news(from, news); });
    case MessageKind::snapshot_chunk:
      return with(wire::decode<SnapshotChunk>(body),
                  [&](const SnapshotChunk& chunk) { on_snapshot_chunk(from, chunk); });
    case MessageKind::snapshot_ack:
      return with(wire::decode<SnapshotAck>(body), [&](const SnapshotAck& ack) {
        if (snapshot_sender_.sends() && snapshot_sender_.on_ack(now, ack)) {
          changes_.on_snapshot_progress(now, false);
        }
      });
    case MessageKind::lease_request:
    case MessageKind::lease_grant:
      return with(wire::decode<LeaseMessage>(body),
                  [&](const LeaseMessage& message) { on_lease(now, from, kind, message); });
    default:
      return false;
  }
}

/// Only members grant and get leases, and only on the disk that the list names.
void TwoPhaseReplica::on_lease(Instant now, NodeId from, MessageKind kind,
                               const LeaseMessage& message) {
  const DiskOfMember* const member = changes_.now().find(from);
  if (member == nullptr || (member->disk != 0 && member->disk != message.disk)) {
    return;
  }
  if (kind == MessageKind::lease_grant) {
    lease_.on_grant(now, from, message);
    if (message.process == process_id_) {
      rounds_.on_round_trip(now, from, now - message.asked);
    }
    lease_.count_grants(changes_.now(), changes_.pending());
  } else if (takes_part() && !changes_.takes_for_dead(from)) {
    lease_.grant(now, from, message, identity_.disk());
  }
}

void TwoPhaseReplica::advance_member_changes(Instant now, Effects& out) {
  const bool live = !killed_.coordinator && !killed_.participant;
  const auto set_paused = [&] {
    const bool paused =
        changes_.pauses_transactions() || !processes_.are_told(outbox_.peers()) || compares_data();
    scheduler_.set_paused(paused);
    if (alive_.participant) {
      participant_.set_paused(now, paused, out);
    }
  };
  set_paused();
  changes_.tick(now, live, out);
  if (const auto configured = changes_.take_new()) {
    adopt(now, *configured, out);
  }
  set_paused();
  continue_transfer(now);
}

/// Switches all parts to a member list that has become valid.
void TwoPhaseReplica::adopt(Instant now, const Configured& configured, Effects& out) {
  log_event(out, options_.log_level, Level::info, participant_role, wire::Event::members,
            [&](wire::LogFields& fields) {
              const auto number_of = [](const DiskOfMember& member) { return member.node.value; };
              const std::string nodes = joined(transformed(configured.now.members, number_of), ",");
              fields.add("list", configured.now.version).add("nodes", nodes);
            });
  const bool was_member = identity_.may_vote();
  Effects of_identity;
  identity_.learn(configured.now, of_identity);
  queue_for_flush(std::move(of_identity));
  outbox_.set_peers(peers());
  peer_health_.set_peers(now, outbox_.peers());
  lease_.renew_at_once();
  for (const NodeId node : configured.left) {
    peer_health_.on_heard(now, node);  // it may be there on another disk
  }
  participant_.commit_for_removed(now, configured.left, out);
  forwards_.drop_homes(configured.left, out);
  if (!identity_.may_vote()) {
    return was_member ? leave() : void();
  }
  if (was_member) {
    coordinator_.forget_all();
    return scheduler_.drop_forwarded_by(now, configured.left, out);
  }
  heard_ = false;  // this may be an older copy of the disk, which was a member long ago
  heartbeat_at_ = now;
  alive_ = {!killed_.coordinator, !killed_.participant};
  scheduler_.die();
  coordinator_.die();
  coordinator_.start(now, identity_.since() >> boots_of_a_disk_shift << boots_of_a_disk_shift);
  forwards_.start(coordinator_.boot());
  processes_.forget_own();
  begin_process();
  if (killed_.coordinator) {  // the role is down, so only its boot record remains
    crash_coordinator();
  }
}

// --- a newcomer's snapshot -----------------------------------------------------------------------

/// An unconfirmed replica may send, since the new list needs equal checksums at all members.
void TwoPhaseReplica::continue_transfer(Instant now) {
  const auto newcomer =
      verdict_ == DataVerdict::disputed ? std::nullopt : changes_.needs_snapshot(now);
  if (snapshot_sender_.sends() && (!newcomer || newcomer->change != snapshot_sender_.change())) {
    end_transfer();
  }
  if (!newcomer) {
    return;
  }
  if (!snapshot_sender_.sends()) {
    if (snapshot_open_ || !open_snapshot()) {
      return;  // the host is taking a snapshot
    }
    snapshot_sender_.begin(newcomer->node, newcomer->change);
  }
  snapshot_sender_.send_chunks(now, [this] { return next_chunk(); });
  if (snapshot_sender_.done()) {
    snapshot_sender_.end();
    changes_.on_snapshot_progress(now, true);
  }
}

void TwoPhaseReplica::end_transfer() {
  snapshot_sender_.end();
  participant_.end_snapshot();
  head_out_ = {};
  next_chunk_ = Chunk::end;
}

/// This replica is the new member. The snapshot replaces its old state.
void TwoPhaseReplica::on_snapshot_chunk(NodeId from, const SnapshotChunk& chunk) {
  if (!is_out() || killed_.participant || !identity_.supports(feature_level())) {
    return;
  }
  const auto keep = [this](const std::string& bytes) {
    outbox_.record(RecordKind::snapshot_chunks, bytes);
    restore_received(bytes);
  };
  if (snapshot_receiver_.begins_another(chunk)) {
    changes_.forget_promises();  // they were given for the state that this snapshot replaces
    changes_.set_received_snapshot({});
    keep({});
  }
  const bool has_begun = snapshot_receiver_.on_chunk(chunk, [&](const std::string& bytes) {
    keep(bytes);
    if (static_cast<Chunk>(bytes.front()) == Chunk::end) {
      changes_.set_received_snapshot(chunk.change);
    }
  });
  if (has_begun) {
    outbox_.send_after_sync(from, MessageKind::snapshot_ack, snapshot_receiver_.ack());
  }
}

}  // namespace kv::two_phase
