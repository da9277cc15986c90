// The main loop. A turn delivers the input to the Replica, and then applies the Replica's effects.
// apply_effects() and release_durable() enforce the rule "persist before you send".
#include "common/replica/loop/main_loop.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "common/core/check.h"
#include "common/core/slow_wait.h"
#include "common/kv/command_group.h"
#include "common/wire/link_signal.h"
#include "common/wire/logfmt.h"

namespace kv::host {
namespace {

Members* changeable_members_of(Replica& replica) {
  auto* const members = dynamic_cast<Members*>(&replica);
  return members != nullptr && members->may_change() ? members : nullptr;
}

void log_dropped(LoopEnvironment& environment, std::uint64_t messages, const char* why) {
  if (messages > 0) {
    environment.log_event(Level::warn, wire::LogFields{}
                                           .add(wire::Event::dropped_messages)
                                           .add("count", messages)
                                           .add("why", why)
                                           .text());
  }
}

}  // namespace

MainLoop::MainLoop(Replica& replica, storage::Journal& journal, storage::SnapshotWriter& snapshots,
                   LoopEnvironment& environment, const Options& options)
    : replica_(replica),
      journal_(journal),
      environment_(environment),
      options_(options),
      members_(changeable_members_of(replica)),
      roles_(dynamic_cast<Roles*>(&replica)),
      open_(environment, options.request_timeout, options.window_bytes_min,
            [this](RequestId id, Command&& command) {
              waiting_.resubmit(id, std::move(command), now_);
            }),
      waiting_(open_, {.timeout = options.request_timeout,
                       .turn_requests_max = options.turn_requests_max,
                       .turn_bytes_max = options.turn_bytes_max}),
      snapshots_(replica, journal, snapshots, environment, options.snapshots),
      disk_(replica, journal, environment),
      auditor_(members_ != nullptr ? dynamic_cast<Audited*>(&replica) : nullptr, environment,
               options_.audit) {
  check(options.self != NodeId{});
  if (options.subscribers != nullptr) {
    subscribers_.emplace(*options.subscribers, options.self, options.first_stream);
  }
  if (options.snapshot_rule) {
    check(!options.snapshots.is_due);
    keeper_.emplace(*options.snapshot_rule, options.self, replica, journal, snapshots.files(),
                    snapshots_);
  }
}

void MainLoop::start() {
  now_ = environment_.now();
  waiting_.start_until(now_ + options_.outage_known_after);
  replica_.start(now_, effects_);
  environment_.on_call();
  report_members();
  auditor_.advance(now_, effects_);
}

InputUsed MainLoop::turn(TurnInput& input, Pace pace) {
  now_ = environment_.now();
  open_.window().advance(now_, replica_.syncs_per_write() * slow_disks_.delay());
  std::size_t message_bytes = take_input(input);

  // 1. Read the disk's progress, and send the effects that earlier turns withheld until their
  //    records were durable.
  release_durable();
  disk_.update(volume_need());
  restart_roles(pace);

  // 2. Deliver the input. The Replica collects its effects in effects_.
  signal_new_segment();
  deliver_busy_signals();
  message_bytes += deliver_messages();
  auditor_.advance(now_, effects_);
  open_.check_outage(auditor_.refusal());
  end_start();
  serve_requests();
  deliver_tick();
  announce_watchers();
  watch_syncs();

  // 3. Append the records, and send the effects that need not wait for the sync.
  apply_effects();

  // 4. Do the background work: subscribers, timeouts, and one step of a snapshot.
  exchange_subscribers();
  open_.expire(now_);
  keep_disk();
  if (options_.link_signals) {
    busy_signals_.end_turn(environment_.now() - now_);
  }

  return {.answered = open_.take_answered(),
          .request_bytes = waiting_.take_released_bytes(),
          .message_bytes = message_bytes};
}

/// If a turn reached its limits and left input behind, the next turn is due at once.
Instant MainLoop::due() const {
  const bool has_messages = !own_messages_.empty() || !messages_.empty() || busy_signals_.are_due();
  if ((has_messages && !input_paused()) || may_restart_role() || drained()) {
    return now_;
  }
  const bool awaits_outage = !open_.empty() && environment_.may_be_in_outage();
  return std::min({stop_by_, open_.due(), waiting_.empty() ? never : waiting_.due(now_, facts()),
                   disk_work_due(), slow_disks_.due(), auditor_.due(),
                   input_paused() ? never : replica_.wake_at(),
                   subscribers_ ? subscribers_->due() : never,
                   awaits_outage ? now_ + options_.outage_ask_again : never});
}

bool MainLoop::drained() const {
  return stopping() && ((open_.empty() && withheld_.empty()) || now_ >= stop_by_);
}

// --- input ---------------------------------------------------------------------------------------

/// Queues the turn's input. Returns the bytes of the messages that the host handled itself.
std::size_t MainLoop::take_input(TurnInput& input) {
  if (input.stopping && !stopping()) {
    stop_by_ = now_ + options_.drain_timeout;
  }
  log_dropped(environment_, input.messages_dropped,
              "this replica is behind: its queue of messages from peers is full, so new messages "
              "are dropped. If this repeats, check this machine's processor load and disk");
  if (input.has_refused_requests) {
    // The input queue was full and has refused requests. Shorten the time for which writes may
    // wait, so that waiting writes don't fill the queue and keep reads out.
    open_.window().begin_short_waits();
  }
  std::size_t used_bytes = 0;
  for (PeerMessage& message : input.messages) {
    busy_signals_.on_message(message);
    if (take_host_message(message)) {
      environment_.on_message(message);
      used_bytes += message.bytes.size();
    } else {
      messages_.push_back(std::move(message));
    }
  }
  for (WaitingRequest& request : input.requests) {
    waiting_.add(std::move(request));
  }
  if (stopping()) {
    open_.abandon_resignation();
  }
  return used_bytes;
}

/// Delivers the waiting messages. Returns the bytes of the peers' messages that were delivered or
/// dropped.
std::size_t MainLoop::deliver_messages() {
  if (input_paused()) {
    return 0;
  }
  for (; !own_messages_.empty(); own_messages_.pop_front()) {
    replica_.receive(now_, options_.self, own_messages_.front(), effects_);
    environment_.on_call();
  }
  std::uint64_t dropped = 0;
  std::size_t used_bytes = 0;
  for (std::size_t bytes = 0; !messages_.empty() && bytes < options_.turn_bytes_max;) {
    const PeerMessage& message = messages_.front();
    if (!keeper_ || keeper_->admit(now_, message.bytes)) {
      environment_.on_message(message);
      replica_.receive(now_, message.from, message.bytes, effects_);
      environment_.on_call();
    } else {
      ++dropped;
    }
    used_bytes += message.bytes.size();
    bytes += message.bytes.size() + 1;
    messages_.pop_front();
  }
  log_dropped(
      environment_, dropped,
      "disk space is short, so writes from peers are dropped until a snapshot has freed space");
  return used_bytes;
}

/// Ends the startup phase, in which writes wait, as soon as the host knows whether it can serve
/// them. A replica that is not a member need not wait: its protocol refuses writes.
void MainLoop::end_start() {
  const auto is_no_member = [this] {
    return members_ != nullptr && members_->members().handshake.state == DiskMemberState::waiting;
  };
  if (waiting_.is_starting(now_) && (!environment_.may_be_in_outage() || stopping() ||
                                     is_no_member() || environment_.outage().why)) {
    waiting_.start_until(now_);
  }
}

HostFacts MainLoop::facts() const {
  return {.is_paused = input_paused() || auditor_.holds_requests(),
          .is_starting = waiting_.is_starting(now_) && environment_.may_be_in_outage(),
          .awaits_founders = members_ != nullptr && members_->awaits_feature_level(),
          .space = disk_.space(),
          .disk_holds_writes = keeper_ && keeper_->holds_writes(),
          .is_in_outage = open_.refuses(),
          .takes_groups = takes_groups()};
}

/// Delivers or refuses the requests that need not wait. requests/admission.cc has the rules.
void MainLoop::serve_requests() {
  if (waiting_.empty()) {
    return;
  }
  const std::optional<Footprint> footprint = replica_.footprint();
  Stamp stamp = environment_.stamp(feature_level(),
                                   footprint ? std::optional{footprint->time_ms} : std::nullopt);
  stamp.feature_level = feature_level();
  HostFacts host = facts();
  host.knows_time = stamp.now_ms != Stamp::time_unknown;
  // In a new cluster, commands wait until its first members (the founders) have agreed on the
  // feature level, because that level goes into each command's stamp. If the environment provides
  // no stamp, there is nothing to wait for.
  host.awaits_founders = host.awaits_founders && stamp.now_ms != 0;
  bool is_first = true;
  const auto on_leave = [&](WaitingRequest& request, Admission admission) {
    if (admission.action == Admission::Action::refuse) {
      return refuse_request(request, admission.reason);
    }
    if (std::exchange(is_first, false)) {
      // Log only the first request, which has waited longest.
      log_if_slow(wire::Event::slow_queue, request.submitted);
    }
    deliver_request(request, stamp);
  };
  waiting_.serve(now_, host, std::ref(on_leave));  // std::ref keeps std::function from allocating
}

void MainLoop::deliver_request(WaitingRequest& request, const Stamp& stamp) {
  open_.mark_delivered(request, now_);
  if (stamp.now_ms != 0) {
    request.command.stamp = stamp;
  }
  if (is_group(request.command.verb)) {
    environment_.on_group(request.command, open_.requesters_of(request.id));
  } else {
    environment_.on_request(request);
  }
  if (request.change) {
    // If the members are fixed, the environment has already refused any request to change them.
    check(members_ != nullptr);
    members_->change_members(now_, request.id, *request.change, effects_);
  } else {
    if (stamp.now_ms == Stamp::time_unknown && order() == Service::Order::of_writes) {
      waiting_.block_writes_behind(request);
    }
    replica_.request(now_, request.id, request.command, effects_);
    open_.keep_for_resubmission(request.id, std::move(request.command));
  }
  environment_.on_call();
}

void MainLoop::refuse_request(const WaitingRequest& request, Admission::Reason reason) {
  const auto refuse = [&](std::string why) {
    open_.answer(request.id, {.status = Status::unavailable, .why = std::move(why)});
  };
  switch (reason) {
    case Admission::Reason::outage:
      return open_.refuse_in_outage(request);
    case Admission::Reason::disk_is_full:
      return refuse(disk_.why_no_space(volume_need()));
    case Admission::Reason::time_is_unknown:
      return open_.answer(request.id,
                          Reply::failure(Status::unavailable, FailureReason::time_is_needed));
    case Admission::Reason::founders_have_not_agreed:
      return refuse(
          "the founders have not agreed yet on the new cluster's member list: start all replicas "
          "that --peers names (the founders), and try again. If a founder has lost its directory, "
          "and `quintet ctl replace` fails, the founders must begin again: stop them, move all "
          "their directories away, and repeat --found or the restore at each");
    // If the request was answered already, this answer is ignored.
    case Admission::Reason::time_is_over:
      return refuse(why_too_busy);
    default:  // the request timed out while it waited
      return request.has_waited_for_capacity ? open_.refuse_for_overload(request)
                                             : open_.refuse_as_late(request);
  }
}

void MainLoop::tick_if_due() {
  now_ = environment_.now();
  deliver_busy_signals();
  deliver_tick();
}

void MainLoop::deliver_tick() {
  if (!input_paused() && now_ >= replica_.wake_at()) {
    replica_.tick(now_, effects_);
    environment_.on_call();
  }
}

// --- effects -------------------------------------------------------------------------------------

/// Appends this turn's records to the journal, and sends the effects that need no sync. The other
/// effects wait for release_durable().
void MainLoop::apply_effects() {
  report_members();
  for (const LogEvent& note : effects_.notes) {
    environment_.log_event(note.level, note.fields);
  }
  waiting_.take_reservations(effects_.changes, now_);
  environment_.on_effects(effects_);
  for (const Bytes& record : effects_.records) {
    snapshots_.count_record(record);
  }

  // The journal writes and syncs in the background.
  journal_.append(effects_.records);

  // Messages that don't depend on the records leave now, so the peers work while our disk syncs.
  std::vector<Send> after_sync;
  std::erase_if(effects_.sends, [&after_sync](Send& send) {
    const bool waits = send.after_records;
    if (waits) {
      after_sync.push_back(std::move(send));
    }
    return waits;
  });
  send_messages(effects_.sends);
  if (!replica_.answers_need_records()) {
    release_answers(effects_.changes, effects_.answers);
    effects_.changes.clear();
    effects_.answers.clear();
  }

  // The remaining messages, answers and changes wait until all records so far are durable,
  // including those of earlier turns.
  if (!after_sync.empty() || !effects_.answers.empty() || !effects_.changes.empty()) {
    const std::uint64_t records = journal_.next_record();
    check(withheld_.empty() || withheld_.back().records <= records);  // effects leave in order
    std::size_t answer_bytes = 0;
    for (const Answer& answer : effects_.answers) {
      answer_bytes += answer.reply.value.size();
    }
    withheld_answer_bytes_ += answer_bytes;
    withheld_.push_back({records, std::move(after_sync), std::move(effects_.answers),
                         std::move(effects_.changes), now_, answer_bytes});
  }
  effects_.clear();
  release_durable();  // sends them at once if all records are durable already
}

/// Reports a new member list to the environment, before any message goes to a new member.
void MainLoop::report_members() {
  if (members_ != nullptr && reported_members_version_ != members_->members_version()) {
    reported_members_version_ = members_->members_version();
    const MemberList list = members_->members();
    environment_.meet(list);
    if (subscribers_) {
      subscribers_->meet(list);
    }
    auditor_.meet(list);
  }
}

/// A follower learns of a commit with the leader's next message. That would delay the notifications
/// of clients that watch keys at this follower. So while such clients exist, the follower asks the
/// leader to announce each commit at once.
void MainLoop::announce_watchers() {
  if (members_ == nullptr || now_ < announces_watchers_at_ || !environment_.is_watched()) {
    return;
  }
  announces_watchers_at_ = now_ + wire::watched_for / 4;
  send_to_peers(wire::encode_link_signal({.event = wire::LinkEvent::watched}));
}

void MainLoop::send_to_peers(const Bytes& signal) {
  const MemberList list = members_ != nullptr ? members_->members() : MemberList{};
  for (const Member& member : list.members) {
    if (member.node != options_.self) {
      effects_.send_before_sync(member.node, signal);
    }
  }
}

/// Sends the peers this replica's numbers of pub/sub subscribers. These messages go straight to the
/// environment, and the Replica never sees them.
void MainLoop::exchange_subscribers() {
  if (!subscribers_) {
    return;
  }
  std::vector<Send> sends;
  subscribers_->tick(now_, sends);
  send_messages(sends);
}

void MainLoop::release_durable() {
  if (withheld_.empty()) {
    return;
  }
  const std::uint64_t durable = journal_.durable_records();
  if (withheld_.front().records <= durable) {
    log_if_slow(wire::Event::slow_disk, withheld_.front().since);
  }
  for (; !withheld_.empty() && withheld_.front().records <= durable; withheld_.pop_front()) {
    send_messages(withheld_.front().sends);
    release_answers(withheld_.front().changes, withheld_.front().answers);
    withheld_answer_bytes_ -= withheld_.front().answer_bytes;
  }
}

/// Publishes the changed keys to watchers first, and then sends the answers. So when a client gets
/// the answer to its write, a watch can already see that write.
void MainLoop::release_answers(std::vector<ChangeBatch>& changes,
                               const std::vector<Answer>& answers) {
  if (!changes.empty()) {
    environment_.publish(changes);
  }
  for (const Answer& answer : answers) {
    open_.answer(answer.request, answer.reply);
  }
}

/// Sends messages to peers. A message to this replica is queued for the next turn.
void MainLoop::send_messages(std::vector<Send>& sends) {
  std::erase_if(sends, [this](Send& send) {
    const bool own = send.to == options_.self;
    if (own) {
      own_messages_.push_back(std::move(send.message));
    }
    return own;
  });
  if (!sends.empty()) {
    environment_.send(sends);
  }
}

/// Logs a long wait. `quintet trace` uses these lines to explain slow operations.
void MainLoop::log_if_slow(wire::Event event, Instant since) {
  const Duration took = environment_.now() - since;
  if (took >= slow_wait_min) {
    environment_.log_event(Level::info,
                           wire::LogFields{}.add(event).add("us", took.count()).text());
  }
}

}  // namespace kv::host
