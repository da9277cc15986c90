#include "common/sim/machine/node.h"

#include <utility>

#include "common/core/check.h"
#include "common/kv/command_group.h"
#include "common/replica/loop/traffic.h"
#include "common/replica/members/contradiction.h"
#include "common/replica/members/handshake.h"
#include "common/sim/machine/connections.h"
#include "common/wire/frame.h"
#include "common/wire/link_signal.h"
#include "common/wire/logfmt.h"
#include "common/wire/text/line.h"

namespace kv::sim {
namespace {

using std::chrono::hours;
using std::chrono::microseconds;

constexpr Duration wake_ahead_max = hours{24};
/// The message number of a link signal: a notice such as "the connection was refused", which the
/// transport gives to its own replica. No peer has sent it, so it has no real number.
constexpr std::uint64_t link_signal_msg = 0;

}  // namespace

Node::Node(World& world, Protocol& protocol, const Scenario& scenario, NodeId self)
    : world_(world),
      protocol_(protocol),
      scenario_(scenario),
      self_(self),
      random_(world.random_for("node", self.value)) {}

void Node::handle(const Event& event) {
  if (event.kind == EventKind::message) {
    receive(world_.envelopes[event.item]);
    return world_.envelopes.give(event.item);
  }
  if (event.kind == EventKind::request) {
    accept(world_.asks[event.item]);
    return world_.asks.give(event.item);
  }
  if (event.boot != boot_) {
    return;
  }
  switch (event.kind) {
    case EventKind::wake:
      if (process_->wake_planned != world_.now()) {
        return;  // an earlier wake-up has replaced this one
      }
      process_->wake_planned = never;
      break;
    case EventKind::run:
      process_->run_planned = false;
      break;
    case EventKind::busy:
      return monitor_long_turn();
    case EventKind::sync_done:
      return take_step(storage::DiskJob::records);
    case EventKind::segment:
      return take_step(storage::DiskJob::segments);
    case EventKind::snapshot:
      return take_step(storage::DiskJob::snapshot);
    default:
      check(false);
  }
  if (pauses_ == 0) {
    take_turn();
  }
}

// --- input ---------------------------------------------------------------------------------------

void Node::receive(const Envelope& envelope) {
  if (!up()) {
    return;
  }
  ByteView stream = envelope.frame;
  wire::Frame frame;
  const bool whole = wire::take_frame(stream, frame) == wire::FrameVerdict::whole;
  if (envelope.flipped) {
    if (whole) {
      return world_.fail("the_frame_catches_every_flipped_bit",
                         "a message with a flipped bit passed the check of its frame; the frame's "
                         "checksum must reject every damaged message");
    }
    ++world_.counts.flips_caught;
    return world_.trace(
        self_, Level::debug,
        wire::LogFields{}.add(wire::Event::malformed).add("bytes", envelope.frame.size()).text());
  }
  check(whole && stream.empty() && frame.to == self_);
  const auto link_carries = [&] {
    return world_.network.open({frame.from, self_}) &&
           (connections_ == nullptr ||
            connections_->admits(self_, frame.from, envelope.connection, frame.body));
  };
  if (!envelope.is_local && !link_carries()) {
    ++world_.counts.messages_lost;  // the link was cut or closed meanwhile
    return;
  }
  if (frame.msg == link_signal_msg && process_->core->members() == nullptr) {
    return;  // only protocols with a member list can read the transport's notices about links
  }
  if (!world_.hosts_drop_messages) {
    process_->queue.set_message_bytes_max(HostSpec{}.input_bytes);
  }
  process_->queue.add({.from = frame.from, .msg = frame.msg, .bytes = Bytes{frame.body}});
  plan_run();
}

void Node::hear(NodeId from, const Handshake& handshake) {
  process_->queue.add({.from = from, .bytes = wire::encode_handshake(handshake)});
  plan_run();
}

void Node::accept(Ask& ask) {
  space_.on_request(ask.command);
  if (up() && !ask.change) {
    host::Requester requester{.id = ask.id, .done = {}};
    process_->queue.allow_groups(process_->core->takes_groups());
    if (process_->queue.join(ask.command, requester)) {
      return plan_run();
    }
  }
  host::WaitingRequest request{.command = std::move(ask.command), .id = ask.id};
  if (ask.change) {
    request.change = std::make_unique<const MemberChange>(*ask.change);
  }
  if (const auto refusal = up() ? process_->queue.add(request) : "no connection") {
    return world_.answer({ask.id, {.status = Status::unavailable, .why = std::string{*refusal}}});
  }
  plan_run();
}

// --- turns ---------------------------------------------------------------------------------------

void Node::plan_run() {
  if (!std::exchange(process_->run_planned, true)) {
    schedule(EventKind::run, random_.between(microseconds{1}, microseconds{30}));
  }
}

void Node::take_turn() {
  Process& process = *process_;
  if (process.long_turn_at) {
    return busy() ? void() : end_long_turn();
  }
  take_input();
  if (busy()) {
    return begin_long_turn();
  }
  if (random_.chance(0.5)) {
    process.core->tick_if_due();  // a protocol must be correct whether the tick comes first or not
  }
  process.queue.release_budget(process.core->turn(process.input, host::MainLoop::Pace::any));
  finish_event();
}

void Node::take_input() {
  process_->queue.take(process_->input);
  for (host::WaitingRequest& request : process_->input.requests) {
    // Start the request's timeout now instead of at its arrival. A real process that was paused
    // would only now read the request from its socket.
    request.submitted = now();
  }
}

// --- long turns ----------------------------------------------------------------------------------

void Node::begin_busy(Duration command) {
  ++busy_faults_;
  command_length_ = command;
}

void Node::end_busy() {
  check(busy_faults_ > 0);
  if (--busy_faults_ == 0 && up()) {
    plan_run();
  }
}

/// Begins a turn that lasts as long as the node is busy. In a server, the journal's thread may run
/// a turn, and can't write meanwhile. To simulate that case, the disk's jobs wait during the turn.
void Node::begin_long_turn() {
  Process& process = *process_;
  process.long_turn_at = process.command_began_at = now();
  process.meter.begin(now());
  if (!process.monitor_planned) {
    monitor_long_turn();
  }
}

/// While a long turn lasts, tells the peers that this node is busy and not dead. In a server, the
/// thread named `busy` does that.
void Node::monitor_long_turn() {
  Process& process = *process_;
  process.monitor_planned = process.long_turn_at.has_value();
  if (!process.monitor_planned) {
    return;
  }
  if (command_length_ > Duration{} && now() - process.command_began_at >= command_length_) {
    process.command_began_at = now();
    process.meter.begin_command();
  }
  const host::WorkMeter::Reading reading = process.meter.read(now());
  const bool knows_signals = dynamic_cast<const Members*>(process.replica.get()) != nullptr;
  if (reading.state == host::WorkMeter::State::busy && knows_signals && !paused()) {
    const Bytes signal = wire::encode_link_signal(wire::LinkSignal::busy(reading.length));
    std::vector<Send> sends;
    for (std::uint32_t peer = 1; peer <= scenario_.nodes; ++peer) {
      if (peer != self_.value) {
        sends.push_back({.to = {peer}, .message = signal, .after_records = false});
      }
    }
    send(sends);
  }
  schedule(EventKind::busy, until(reading.next));
}

/// Executes the turn that begin_long_turn() has postponed. In a server, the thread that reads the
/// sockets may run that turn, so no input arrives meanwhile. To simulate that case, an extra turn
/// without input follows half of the time.
void Node::end_long_turn() {
  Process& process = *process_;
  process.runs_long_turn = true;
  process.queue.release_budget(process.core->turn(process.input, host::MainLoop::Pace::any));
  process.long_turn_at.reset();
  process.meter.end();
  if (random_.chance(0.5)) {
    host::TurnInput nothing;
    process.queue.release_budget(process.core->turn(nothing, host::MainLoop::Pace::any));
  }
  plan_run();
  continue_held_jobs();
  finish_event();
}

// --- after an event ------------------------------------------------------------------------------

/// Ends an event after the production code has returned. If the process has reached a crash point,
/// it is destroyed only here, when none of its functions is running.
void Node::finish_event() {
  Process& process = *process_;
  if (std::exchange(process.released, false)) {
    dies_at(CrashPoint::after_send);
  }
  if (!process.struck) {
    watch_files();
    write_records();
  }
  if (const std::optional<Armed> struck = process.struck) {
    return crash(*struck);
  }
  charge_reads();
  check_verdict();
  plan_wake();
}

void Node::plan_wake() {
  const Instant due = up() ? process_->core->due() : never;
  if (due == never || due - now() > wake_ahead_max) {
    return;
  }
  if (process_->long_turn_at) {
    return;  // the end of the long turn plans the next turn
  }
  const Duration delay = until(due);
  if (delay == Duration{}) {
    plan_run();
  } else if (world_.now() + delay < process_->wake_planned) {
    process_->wake_planned = world_.now() + delay;
    schedule(EventKind::wake, delay);
  }
}

void Node::schedule(EventKind kind, Duration delay) {
  world_.after(delay, {.boot = boot_, .kind = kind, .target = self_.value});
}

// --- calls from the MainLoop to its driver -------------------------------------------------------

void Node::send(std::vector<Send>& sends) {
  for (const Send& send : sends) {
    if (send.after_records ? dies_releasing() : process_->struck.has_value()) {
      return;
    }
    check_member_state(send);
    if (connections_ == nullptr) {
      world_.send(self_, send, 0, process_->replica.get());
    } else if (const auto connection = connections_->route(self_, send)) {
      world_.send(self_, send, *connection, process_->replica.get());
    }
  }
}

void Node::publish(std::vector<ChangeBatch>& changes) {
  if (!process_->struck && !hides_from_guests()) {
    world_.publish(self_, !std::exchange(process_->has_published, true), changes);
  }
}

void Node::meet(const MemberList& members) {
  if (connections_ != nullptr && !process_->struck) {
    connections_->meet(self_, members);
  }
}

void Node::answer(RequestId id, const Reply& reply, const Service::Done& /*done*/) {
  if (dies_releasing()) {
    return;
  }
  if (const auto op = process_->ops.extract(id.value)) {
    world_.trace(self_, Level::info,
                 wire::LogFields{}
                     .add(wire::Event::answer)
                     .add("op", op.mapped())
                     .add("result", name_of(reply.status))
                     .text());
  }
  if (client_of(id) == guest_client && hides_from_guests()) {
    return world_.answer({id, {.status = Status::unknown, .why = "its replica is damaged"}});
  }
  world_.answer({id, reply});
}

/// Call this function before sending a message or an answer that has waited for the disk. A crash
/// that is planned for CrashPoint::during_send may happen here. Returns true if the process has
/// died.
bool Node::dies_releasing() {
  if (is_armed(CrashPoint::during_send) && random_.chance(0.5)) {
    dies_at(CrashPoint::during_send);
  }
  process_->released = true;
  return process_->struck.has_value();
}

/// Checks rule 4 of common/replica/members/disk_identity.h: a node whose disk ID the other nodes
/// have refused must never start a new cluster on that disk. Only handshakes that were sent after
/// the journal's sync are checked, because only these show what the disk holds.
void Node::check_member_state(const Send& send) {
  const auto said = send.after_records ? wire::handshake_in(send.message) : std::nullopt;
  if (said && said->state == DiskMemberState::waiting) {
    disk_waited_ = true;
  } else if (said && said->state == DiskMemberState::founding && disk_waited_) {
    world_.fail("a_refused_disk_founds_nothing",
                "node " + std::to_string(self_.value) +
                    " tries to found a cluster, although its disk was waiting to be added to one; "
                    "a node that has waited to join a cluster must never start a new cluster");
  }
}

/// Reports at random that too many replicas are unreachable (an outage), even if all are up. A real
/// server can only suspect an outage, so its answers must be correct even if the suspicion is
/// wrong.
host::Outage Node::outage() {
  if (!may_be_in_outage() || random_.below(percent(100).ppm) >= scenario_.host.outages.ppm) {
    return {};
  }
  return {.why = "too few replicas seem to be reachable to serve the request",
          .refuses = random_.chance(0.5)};
}

/// Called on a fatal error of the journal or the snapshot files. Such an error fails the run,
/// unless the power has failed: while it has power, the simulated disk gives only temporary errors.
void Node::fail(const std::string& why) {
  if (!mounted_.lost_power()) {
    world_.fail("the_files_work_on_a_sound_disk", why);
  }
}

void Node::log_event(Level level, std::string_view fields) {
  if (!process_->struck) {
    world_.log_event(self_, level, fields);
  }
  // A replica logs `why_contradicted` if a peer contradicts the replica's data. With a correct
  // protocol, that happens only after too many disks were lost. The simulator ends such a run
  // before the contradiction, so this log line reveals a bug.
  if (level == Level::error && fields.contains(why_contradicted)) {
    world_.fail("no_replica_is_contradicted",
                "node " + std::to_string(self_.value) +
                    " has stopped, because a peer contradicts what it has committed");
  }
}

void Node::log_named_event(Level level, wire::Event event, std::string_view key,
                           std::string_view value) {
  wire::LogFields fields;
  fields.add(event);
  if (!key.empty()) {
    fields.add(key, value);
  }
  world_.log_event(self_, level, fields.text());
}

// --- traces and checks ---------------------------------------------------------------------------

void Node::on_message(const host::PeerMessage& message) {
  if (world_.logs() && !process_->struck && message.msg != link_signal_msg) {
    world_.notes().arrives(world_.now(), self_, message.msg);
    world_.trace(
        self_, Level::debug,
        host::receive_line(process_->replica.get(), message.msg, message.from, message.bytes));
  }
}

void Node::on_request(const host::WaitingRequest& request) {
  check(process_->unanswered.insert(request.id.value).second);
  trace_request(request.id, request.command);
}

void Node::on_group(const Command& group, std::span<const host::Requester> requesters) {
  check(process_->unanswered.insert(requesters.front().id.value).second);
  world_.counts.requests_grouped += requesters.size();
  auto requester = requesters.begin();
  for_each_command(group, [&](const Command& each) { trace_request(requester++->id, each); });
}

void Node::trace_request(RequestId id, const Command& command) {
  if (world_.logs() && !process_->struck) {
    std::string& op = process_->ops[id.value];
    wire::append_origin(op, command.origin);
    if (const auto name = world_.request_names.extract(id.value)) {
      op = name.mapped();
    }
    world_.trace(self_, Level::info,
                 wire::LogFields{}
                     .add(wire::Event::request)
                     .add("op", op)
                     .add("verb", name_of(command.verb))
                     .add("key", command.key)
                     .text());
  }
}

void Node::on_call() {
  process_->replica->check_invariants();
  ++world_.counts.calls;
}

void Node::on_effects(const Effects& effects) {
  process_->runs_long_turn = false;
  if (!effects.records.empty()) {
    dies_at(CrashPoint::before_write);
  }
  std::uint64_t number = process_->journal->next_record();
  for (const Bytes& record : effects.records) {
    ledger_.on_appended(record);
    if (world_.logs()) {
      world_.notes().records(world_.now(), self_, number++, record);
    }
  }
  for (const Answer& answer : effects.answers) {
    if (process_->unanswered.erase(answer.request.value) == 0) {
      world_.fail("each_request_is_answered_once",
                  "request " + std::to_string(answer.request.value) +
                      " got a second answer from the replica; a request may be answered only once");
    }
  }
}

void Node::on_snapshot(host::SnapshotEvent event) {
  world_.counts.snapshots += event == host::SnapshotEvent::taken ? 1 : 0;
  if (event == host::SnapshotEvent::taken) {
    space_.on_snapshot();
  }
  world_.counts.snapshots_put_off += event == host::SnapshotEvent::deferred ? 1 : 0;
  if (event == host::SnapshotEvent::taken && verdict() >= DataVerdict::disputed) {
    world_.fail("a_distrusted_replica_takes_no_snapshot",
                "node " + std::to_string(self_.value) +
                    " took a snapshot, although it knows that its data may be damaged");
  }
  if (event == host::SnapshotEvent::damaged && disk_.rotten().empty()) {
    world_.fail("what_a_crash_leaves_is_recovered",
                "a snapshot is damaged, although no fault has flipped a bit on this disk");
  }
}

}  // namespace kv::sim
