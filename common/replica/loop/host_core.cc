// The main loop. A turn delivers the input to the Replica, and then applies the Replica's effects.
// apply_effects() and release_durable() enforce the rule "persist before you send".
#include "common/replica/loop/host_core.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/core/check.h"
#include "common/core/slow_wait.h"
#include "common/kv/command_group.h"
#include "common/wire/link_signal.h"
#include "common/wire/logfmt.h"

namespace kv::host {
namespace {

/// Commands wait for the first member list, because it may raise the feature level. During an
/// outage they don't wait, so that the host can refuse them at once.
bool awaits_feature_level(const Members* members, const OpenRequests& open) {
  return members != nullptr && members->awaits_feature_level() && !open.refuses();
}

void log_dropped(HostDriver& driver, std::uint64_t messages, const char* why) {
  if (messages > 0) {
    driver.note(Level::warn, wire::LogFields{}
                                 .add("event", "dropped_messages")
                                 .add("count", messages)
                                 .add("why", why)
                                 .text());
  }
}

bool needs_disk(const WaitingRequest& request) {
  return request.change ? request.change->verb != MemberVerb::resign
                        : changes_something(request.command.verb);
}

}  // namespace

HostCore::HostCore(Replica& replica, storage::Journal& journal, storage::SnapshotWriter& snapshots,
                   HostDriver& driver, const Options& options)
    : replica_(replica),
      journal_(journal),
      snapshot_files_(snapshots.files()),
      driver_(driver),
      options_(options),
      answers_need_records_(replica.answers_need_records()),
      replica_takes_groups_(replica.takes_groups()),
      replica_orders_writes_(replica.orders_writes()),
      members_(dynamic_cast<Members*>(&replica)),
      roles_(dynamic_cast<Roles*>(&replica)),
      audited_(dynamic_cast<Audited*>(&replica)),
      open_(driver, options.request_timeout),
      snapshots_(replica, journal, snapshots, driver, options.snapshots) {
  check(options.self != NodeId{});
  if (members_ != nullptr && !members_->may_change()) {
    members_ = nullptr;
  }
  if (options.subscribers != nullptr) {
    subscribers_.emplace(*options.subscribers, options.self, options.first_stream);
  }
  if (options.snapshot_rule) {
    check(!options.snapshots.is_due);
    keeper_.emplace(*options.snapshot_rule, options.self, replica, journal, snapshot_files_,
                    snapshots_);
  }
}

void HostCore::start() {
  now_ = driver_.now();
  replica_.start(now_, effects_);
  driver_.see_call();
  report_members();
  audit_data();
}

InputUsed HostCore::turn(TurnInput& input, Pace pace) {
  now_ = driver_.now();
  take_input(input);

  // 1. See what the disk has done, and send what earlier turns withheld for it.
  release_durable();
  check_disk_space();
  restart_roles(pace);

  // 2. Deliver the input. The Replica collects its effects in effects_.
  signal_new_segment();
  deliver_busy_signals();
  deliver_messages();
  audit_data();
  open_.check_outage(audit_refusal());
  resubmit_requests();
  deliver_requests();
  deliver_tick();
  announce_watchers();
  watch_syncs();

  // 3. Append the records, and send what need not wait for their sync.
  apply_effects();

  // 4. Do the background work: subscribers, timeouts, and one step of a snapshot.
  exchange_subscribers();
  used_.request_bytes += open_.expire_deferred(now_);
  open_.expire(now_);
  forget_expired_writes();
  keep_disk();
  if (options_.link_signals) {
    busy_signals_.end_turn(driver_.now() - now_);
  }

  used_.answered = open_.take_answered();
  return std::exchange(used_, {});
}

/// If a turn reached its limits and left input behind, the next turn is due at once.
Instant HostCore::due() const {
  if ((has_input() && !input_paused()) || may_restart_role() || drained()) {
    return now_;
  }
  const bool awaits_outage = !open_.empty() && driver_.may_be_in_outage();
  return std::min({stop_by_, open_.due(), disk_work_due(), slow_disks_.due(),
                   audit_ ? audit_->due() : never, input_paused() ? never : replica_.wake_at(),
                   takes_writes() ? blocked_writes_.due() : never,
                   subscribers_ ? subscribers_->due() : never,
                   awaits_outage ? now_ + options_.outage_ask_again : never});
}

bool HostCore::has_input() const {
  return !own_messages_.empty() || !messages_.empty() || busy_signals_.are_due() ||
         ((open_.has_resubmissions() || !requests_.empty()) && !audit_holds_requests()) ||
         (!writes_awaiting_disk_.empty() && takes_writes()) ||
         (open_.has_deferred() && takes_writes() && !awaits_feature_level(members_, open_));
}

bool HostCore::drained() const {
  return stopping() && ((open_.empty() && withheld_.empty()) || now_ >= stop_by_);
}

std::size_t HostCore::requests_waiting() const {
  std::size_t commands = 0;
  for (const auto* const queue : {&writes_awaiting_disk_, &requests_}) {
    for (const WaitingRequest& request : *queue) {
      commands += commands_in(request.command);
    }
  }
  return commands;
}

// --- input ---------------------------------------------------------------------------------------

void HostCore::take_input(TurnInput& input) {
  if (input.stopping && !stopping()) {
    stop_by_ = now_ + options_.drain_timeout;
  }
  log_dropped(driver_, input.messages_dropped, "this replica is behind");
  for (PeerMessage& message : input.messages) {
    busy_signals_.on_message(message);
    if (take_host_message(message)) {
      driver_.see_message(message);
      used_.message_bytes += message.bytes.size();
    } else {
      messages_.push_back(std::move(message));
    }
  }
  for (WaitingRequest& request : input.requests) {
    open_.add(request);
    if (request.change && request.change->verb == MemberVerb::resign) {
      resignation_ = request.id;
    }
    requests_.push_back(std::move(request));
  }
  if (stopping() && resignation_) {  // the server has stopped waiting for a successor
    open_.answer(*std::exchange(resignation_, std::nullopt),
                 {.status = Status::unknown, .why = "this replica is stopping"});
  }
}

void HostCore::deliver_messages() {
  if (input_paused()) {
    return;
  }
  for (; !own_messages_.empty(); own_messages_.pop_front()) {
    replica_.receive(now_, options_.self, own_messages_.front(), effects_);
    driver_.see_call();
  }
  std::uint64_t dropped = 0;
  for (std::size_t bytes = 0; !messages_.empty() && bytes < options_.turn_bytes_max;) {
    const PeerMessage& message = messages_.front();
    if (!keeper_ || keeper_->admit(now_, message.bytes)) {
      driver_.see_message(message);
      replica_.receive(now_, message.from, message.bytes, effects_);
      driver_.see_call();
    } else {
      ++dropped;
    }
    used_.message_bytes += message.bytes.size();
    bytes += message.bytes.size() + 1;
    messages_.pop_front();
  }
  log_dropped(driver_, dropped, "the disk runs short, and a snapshot must come first");
}

Stamp HostCore::stamp_now() {
  Stamp stamp = driver_.stamp();
  stamp.feature_level = feature_level();
  return stamp;
}

/// With no space at all, requests don't wait, because they are refused.
bool HostCore::takes_requests() const {
  return disk_space_ == Space::none || (!input_paused() && !audit_holds_requests());
}

bool HostCore::takes_writes() const {
  const bool is_held =
      disk_space_ == Space::free && keeper_ && keeper_->holds_writes() && !open_.refuses();
  return takes_requests() && disk_space_ != Space::wait && !is_held;
}

/// Delivers the waiting requests in order, up to the limits of one turn.
void HostCore::deliver_requests() {
  const bool writes_wait = !takes_writes();
  for (; !writes_wait && !writes_awaiting_disk_.empty(); writes_awaiting_disk_.pop_back()) {
    requests_.push_front(std::move(writes_awaiting_disk_.back()));
  }
  if (!writes_wait && open_.has_deferred() && !awaits_feature_level(members_, open_)) {
    open_.release_deferred(requests_);
  }
  const bool has_requests = !requests_.empty() || blocked_writes_.due() <= now_;
  if (!has_requests || !takes_requests()) {
    return;
  }
  if (!requests_.empty()) {
    log_if_slow("slow_queue", requests_.front().submitted);  // the first request has waited longest
  }
  const Stamp stamp = stamp_now();
  // Only a stamp can carry the feature level, so commands without a stamp need not wait for it.
  const bool defers = stamp.now_ms != 0 && awaits_feature_level(members_, open_);
  std::size_t bytes = 0;
  for (std::size_t count = 0; count < options_.turn_requests_max && bytes < options_.turn_bytes_max;
       ++count) {
    // A write that waited for a script arrived earlier, so it goes first.
    if (auto write = writes_wait ? std::nullopt : blocked_writes_.release(now_)) {
      bytes += write->bytes();
      deliver_request(*write, stamp);
      continue;
    }
    if (requests_.empty()) {
      break;
    }
    WaitingRequest& request = requests_.front();
    if (writes_wait && needs_disk(request)) {
      writes_awaiting_disk_.push_back(std::move(request));
      requests_.pop_front();
      continue;
    }
    if (is_group(request.command.verb) && (defers || !may_stay_grouped(request.command, stamp))) {
      split_first_request();
      continue;
    }
    count += commands_in(request.command) - 1;
    if (defers && !request.change && request.command.verb != Verb::ping) {
      open_.defer(std::move(request));
    } else if (!blocked_writes_.hold(request, now_)) {
      bytes += request.bytes();
      deliver_request(request, stamp);
    }
    requests_.pop_front();
  }
  used_.request_bytes += bytes;
}

/// They are answered, and must not keep the input's byte budget from the reads.
void HostCore::forget_expired_writes() {
  while (!writes_awaiting_disk_.empty() && !open_.has(writes_awaiting_disk_.front().id)) {
    used_.request_bytes += writes_awaiting_disk_.front().bytes();
    writes_awaiting_disk_.pop_front();
  }
}

/// A group stays together only if the host would treat all its commands alike.
bool HostCore::may_stay_grouped(const Command& group, const Stamp& stamp) const {
  // The protocol does not take groups, or the feature level does not allow them.
  if (!takes_groups()) {
    return false;
  }
  // Some of the commands may need the cluster's time, and others not.
  if (stamp.now_ms == Stamp::time_unknown) {
    return false;
  }
  // A script may have reserved some of the keys.
  if (group.verb == Verb::write_group && blocked_writes_.may_hold()) {
    return false;
  }
  // In an outage, each command's refusal depends on whether the protocol has seen it before.
  if (open_.refuses()) {
    return false;
  }
  // A retry goes alone. The protocol then lets further retries wait for it, outside the log.
  return !open_.has_retry(group);
}

void HostCore::split_first_request() {
  check(is_group(requests_.front().command.verb));
  std::vector<WaitingRequest> singles = open_.split(requests_.front());
  used_.request_bytes += singles.empty() ? requests_.front().bytes() : 0;
  requests_.pop_front();
  requests_.insert(requests_.begin(), std::make_move_iterator(singles.begin()),
                   std::make_move_iterator(singles.end()));
}

/// Delivers the commands that the Replica has returned because they need the cluster's time. A
/// command that had no time gets a new stamp. A read that found an expired item becomes a write,
/// which erases the item before the client learns that it is gone.
void HostCore::resubmit_requests() {
  if (!open_.has_resubmissions() || input_paused() || audit_holds_requests()) {
    return;
  }
  const Stamp stamp = stamp_now();
  for (auto& [id, command] : open_.take_resubmissions()) {
    if (stamp.now_ms == Stamp::time_unknown) {
      open_.answer(id, {.status = Status::unavailable, .why = why_time_is_needed});
      continue;
    }
    if (command.stamp.now_ms != Stamp::time_unknown) {
      command.verb = command.verb == Verb::get ? Verb::expire : Verb::update;
      command.origin.client.clear();
    }
    WaitingRequest request{.command = std::move(command), .submitted = now_, .id = id};
    deliver_request(request, stamp);
  }
}

/// Passes one request to the Replica, unless the host must refuse it.
void HostCore::deliver_request(WaitingRequest& request, const Stamp& stamp) {
  // A full disk refuses writes. Once the reserve is used up too, it refuses everything.
  if (disk_space_ == Space::none || (disk_space_ == Space::full && needs_disk(request))) {
    return open_.answer(request.id, {.status = Status::unavailable, .why = why_no_space()});
  }
  // Nobody waits for a read after its deadline. The end of this turn answers it.
  if (request.submitted + options_.request_timeout <= now_ && !needs_disk(request)) {
    return;
  }
  // The request may have timed out already, or an outage may refuse it.
  if (!open_.admit(request)) {
    return;
  }
  if (stamp.now_ms != 0) {
    request.command.stamp = stamp;
  }
  if (is_group(request.command.verb)) {
    driver_.see_group(request.command, open_.requesters_of(request.id));
  } else {
    driver_.see_request(request);
  }
  if (request.change) {
    check(members_ != nullptr);  // a driver passes no change if the members are fixed
    members_->change_members(now_, request.id, *request.change, effects_);
  } else {
    if (stamp.now_ms == Stamp::time_unknown && order() == Service::Order::of_writes) {
      blocked_writes_.wait_behind(request, open_);
    }
    replica_.request(now_, request.id, request.command, effects_);
    open_.keep_for_resubmission(request.id, std::move(request.command));
  }
  driver_.see_call();
}

void HostCore::tick_if_due() {
  now_ = driver_.now();
  deliver_busy_signals();
  deliver_tick();
}

void HostCore::deliver_tick() {
  if (!input_paused() && now_ >= replica_.wake_at()) {
    replica_.tick(now_, effects_);
    driver_.see_call();
  }
}

// --- effects -------------------------------------------------------------------------------------

/// Appends this turn's records to the journal, sends what needs no sync, and withholds the rest for
/// release_durable().
void HostCore::apply_effects() {
  report_members();
  for (const LogEvent& note : effects_.notes) {
    driver_.note(note.level, note.fields);
  }
  blocked_writes_.take_reservations(effects_.changes, now_);
  driver_.see_effects(effects_);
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
  if (!answers_need_records_) {
    release_answers(effects_.changes, effects_.answers);
    effects_.changes.clear();
    effects_.answers.clear();
  }

  // The rest waits until all records so far are durable, including those of earlier turns.
  if (!after_sync.empty() || !effects_.answers.empty() || !effects_.changes.empty()) {
    const std::uint64_t records = journal_.next_record();
    check(withheld_.empty() || withheld_.back().records <= records);  // effects leave in order
    withheld_.push_back({records, std::move(after_sync), std::move(effects_.answers),
                         std::move(effects_.changes), now_});
  }
  effects_.clear();
  release_durable();  // if no record is pending, nothing has to wait
}

/// Reports a new member list to the driver, before any message goes to a new member.
void HostCore::report_members() {
  if (members_ != nullptr && reported_members_version_ != members_->members_version()) {
    reported_members_version_ = members_->members_version();
    const MemberList list = members_->members();
    driver_.meet(list);
    if (subscribers_) {
      subscribers_->meet(list);
    }
    if (audit_) {
      audit_->meet(list);
    }
  }
}

/// A follower learns of a commit with the leader's next message. A follower with watchers therefore
/// asks the leader to send that message at once.
void HostCore::announce_watchers() {
  if (members_ == nullptr || now_ < announces_watchers_at_ || !driver_.is_watched()) {
    return;
  }
  announces_watchers_at_ = now_ + wire::watched_for / 4;
  send_to_peers(wire::encode_link_signal({.event = wire::LinkEvent::watched}));
}

void HostCore::send_to_peers(const Bytes& signal) {
  const MemberList list = members_ != nullptr ? members_->members() : MemberList{};
  for (const Member& member : list.members) {
    if (member.node != options_.self) {
      effects_.send_before_sync(member.node, signal);
    }
  }
}

void HostCore::exchange_subscribers() {
  if (subscribers_) {
    subscribers_->tick(now_, subscriber_sends_);
  }
  if (!subscriber_sends_.empty()) {
    driver_.send(subscriber_sends_);
    subscriber_sends_.clear();
  }
}

void HostCore::release_durable() {
  if (withheld_.empty()) {
    return;
  }
  const std::uint64_t durable = journal_.durable_records();
  if (withheld_.front().records <= durable) {
    log_if_slow("slow_disk", withheld_.front().since);
  }
  for (; !withheld_.empty() && withheld_.front().records <= durable; withheld_.pop_front()) {
    send_messages(withheld_.front().sends);
    release_answers(withheld_.front().changes, withheld_.front().answers);
  }
}

/// The changes leave first, so a client that has its answer finds them in the history.
void HostCore::release_answers(std::vector<ChangeBatch>& changes,
                               const std::vector<Answer>& answers) {
  if (!changes.empty()) {
    driver_.publish(changes);
  }
  for (const Answer& answer : answers) {
    open_.answer(answer.request, answer.reply);
  }
}

/// Sends messages to peers. A message to this replica is queued for the next turn.
void HostCore::send_messages(std::vector<Send>& sends) {
  std::erase_if(sends, [this](Send& send) {
    const bool own = send.to == options_.self;
    if (own) {
      own_messages_.push_back(std::move(send.message));
    }
    return own;
  });
  if (!sends.empty()) {
    driver_.send(sends);
  }
}

/// Logs a long wait. `quintet trace` uses these lines to explain slow operations.
void HostCore::log_if_slow(std::string_view event, Instant since) {
  const Duration took = driver_.now() - since;
  if (took >= slow_wait_least) {
    driver_.note(Level::info, wire::LogFields{}.add("event", event).add("us", took.count()).text());
  }
}

}  // namespace kv::host
