// A turn: it passes the input to the Replica, and releases the effects in the order that keeps
// "records before messages".
#include "common/host_core/host_core.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/core/check.h"
#include "common/core/slow_wait.h"
#include "common/kv/groups/command_group.h"
#include "common/wire/link_signal.h"
#include "common/wire/logfmt.h"

namespace kv::host {
namespace {

/// During an outage the commands go on, and are refused.
bool holds_early(const Members* members, const OpenRequests& open) {
  return members != nullptr && members->awaits_feature_level() && !open.refuses();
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
      members_(dynamic_cast<Members*>(&replica)),
      roles_(dynamic_cast<Roles*>(&replica)),
      open_(driver, options.request_timeout),
      snapshots_(replica, journal, snapshots, driver, options.snapshots) {
  check(options.self != NodeId{});
  if (members_ != nullptr && !members_->may_change()) {
    members_ = nullptr;
  }
  if (options.subscribers != nullptr) {
    subscribers_.emplace(*options.subscribers, options.self, options.first_stream);
  }
}

void HostCore::start() {
  now_ = driver_.now();
  replica_.start(now_, effects_);
  driver_.see_call();
  look_at_members();
}

InputUsed HostCore::turn(TurnInput& input, Pace pace) {
  now_ = driver_.now();
  take_input(input);
  release_durable();
  look_at_room();
  go_on_with_roles(pace);
  give_excuses();
  give_messages();
  open_.look_at_outage();
  give_returned();
  give_requests();
  give_tick();
  announce_watchers();
  settle();
  exchange_subscribers();
  used_.request_bytes += open_.expire_early(now_);
  open_.expire(now_);
  snapshots_.go_on(now_, may_begin_snapshot());
  if (options_.link_signals) {
    excuses_.end_turn(driver_.now() - now_);
  }
  used_.answered = open_.take_answered();
  return std::exchange(used_, {});
}

/// A turn ends at its limits. The rest follows in the next one, without a pause.
Instant HostCore::due() const {
  const bool input_waits = !own_messages_.empty() || !messages_.empty() || open_.has_returned() ||
                           excuses_.are_due() || (!requests_.empty() && room_ != Room::wait) ||
                           (open_.has_early() && !holds_early(members_, open_));
  if ((input_waits && !held_back()) || may_restart_role() || drained()) {
    return now_;
  }
  const bool awaits_outage = !open_.empty() && driver_.may_be_in_outage();
  return std::min({stop_by_, open_.due(), snapshots_.due(now_, may_begin_snapshot()),
                   held_back() ? never : replica_.wake_at(),
                   takes_requests() ? turn_waits_.due() : never,
                   subscribers_ ? subscribers_->due() : never,
                   awaits_outage ? now_ + options_.outage_ask_again : never});
}

bool HostCore::drained() const {
  return stopping() && ((open_.empty() && withheld_.empty()) || now_ >= stop_by_);
}

std::size_t HostCore::requests_waiting() const {
  std::size_t commands = 0;
  for (const WaitingRequest& request : requests_) {
    commands += commands_in(request.command);
  }
  return commands;
}

// --- input ---------------------------------------------------------------------------------------

void HostCore::take_input(TurnInput& input) {
  if (input.stopping && !stopping()) {
    stop_by_ = now_ + options_.drain_timeout;
  }
  if (input.messages_dropped > 0) {
    driver_.note(Level::warn, wire::LogFields{}
                                  .add("event", "dropped_messages")
                                  .add("count", input.messages_dropped)
                                  .add("why", "this replica is behind")
                                  .text());
  }
  for (PeerMessage& message : input.messages) {
    excuses_.hear(message);
    // Also while the Replica is held back: counting subscribers needs no disk.
    if (members_ != nullptr && subscribers_ &&
        subscribers_->receive(now_, message.from, message.bytes, subscriber_sends_)) {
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
  if (stopping() && resignation_) {  // the server no longer waits for a successor
    open_.answer(*std::exchange(resignation_, std::nullopt),
                 {.status = Status::unknown, .why = "this replica is stopping"});
  }
}

void HostCore::look_at_room() {
  const bool had_space = storage::Journal::has_space(std::exchange(room_, journal_.room()));
  const bool has_space = storage::Journal::has_space(room_);
  backlogged_ = journal_.backlogged();
  if (has_space == had_space) {
    return;
  }
  replica_.see_room(has_space);
  driver_.see_call();
  const std::string why = has_space
                              ? "commands are taken again"
                              : journal_.why_no_space() +
                                    ": commands that change something are refused until it is not";
  driver_.note(has_space ? Level::info : Level::error,
               wire::LogFields{}
                   .add("event", has_space ? "disk_has_room" : "disk_full")
                   .add("why", why)
                   .text());
}

/// After a long turn, before the Replica can find that a timeout has passed.
void HostCore::give_excuses() {
  if (!excuses_.are_due() || held_back()) {
    return;
  }
  const std::uint64_t durable = journal_.durable_records();
  for (const PeerMessage& signal : excuses_.take(durable, durable < journal_.next_record())) {
    replica_.receive(now_, signal.from, signal.bytes, effects_);
    driver_.see_call();
  }
}

void HostCore::give_messages() {
  if (held_back()) {
    return;
  }
  for (; !own_messages_.empty(); own_messages_.pop_front()) {
    replica_.receive(now_, options_.self, own_messages_.front(), effects_);
    driver_.see_call();
  }
  for (std::size_t bytes = 0; !messages_.empty() && bytes < options_.turn_bytes_max;) {
    const PeerMessage& message = messages_.front();
    driver_.see_message(message);
    replica_.receive(now_, message.from, message.bytes, effects_);
    driver_.see_call();
    used_.message_bytes += message.bytes.size();
    bytes += message.bytes.size() + 1;
    messages_.pop_front();
  }
}

Stamp HostCore::stamp_now() {
  Stamp stamp = driver_.stamp();
  stamp.feature_level = members_ != nullptr ? members_->feature_level() : first_feature_level;
  return stamp;
}

void HostCore::give_requests() {
  if (open_.has_early() && !holds_early(members_, open_)) {
    open_.release_early(requests_);
  }
  if ((requests_.empty() && turn_waits_.due() > now_) || !takes_requests()) {
    return;
  }
  if (!requests_.empty()) {
    note_wait("slow_queue", requests_.front().submitted);  // the later ones waited less
  }
  const Stamp stamp = stamp_now();
  const bool holds = stamp.now_ms != 0 && holds_early(members_, open_);  // a stamp has the level
  std::size_t bytes = 0;
  for (std::size_t count = 0; count < options_.turn_requests_max && bytes < options_.turn_bytes_max;
       ++count) {
    if (std::optional<WaitingRequest> write = turn_waits_.release(now_)) {
      bytes += write->bytes();
      give(*write, stamp);
      continue;
    }
    if (requests_.empty()) {
      break;
    }
    WaitingRequest& request = requests_.front();
    if (is_group(request.command.verb) && (holds || !may_give_whole(request.command, stamp))) {
      split_first_request();
      continue;
    }
    count += commands_in(request.command) - 1;
    if (holds && !request.change && request.command.verb != Verb::ping) {
      open_.hold_early(std::move(request));
    } else if (!turn_waits_.hold(request, now_)) {
      bytes += request.bytes();
      give(request, stamp);
    }
    requests_.pop_front();
  }
  used_.request_bytes += bytes;
}

/// False if the commands of the group may have different fates before the Replica executes them. A
/// retry goes alone too: the protocol lets further retries wait for it, so they don't fill the log.
bool HostCore::may_give_whole(const Command& group, const Stamp& stamp) const {
  const bool may_wait_for_turn = group.verb == Verb::write_group && turn_waits_.may_hold();
  return takes_groups() && stamp.now_ms != Stamp::time_unknown && !may_wait_for_turn &&
         !open_.refuses() && !open_.has_retry(group);
}

void HostCore::split_first_request() {
  std::vector<WaitingRequest> singles = open_.split(requests_.front());
  used_.request_bytes += singles.empty() ? requests_.front().bytes() : 0;
  requests_.pop_front();
  requests_.insert(requests_.begin(), std::make_move_iterator(singles.begin()),
                   std::make_move_iterator(singles.end()));
}

/// A command that lacked the time comes again with a new stamp. A read that has met an expired item
/// comes again as a write, which erases the item before the client learns that it is gone.
void HostCore::give_returned() {
  if (!open_.has_returned() || held_back()) {
    return;
  }
  const Stamp stamp = stamp_now();
  for (auto& [id, command] : open_.take_returned()) {
    if (stamp.now_ms == Stamp::time_unknown) {
      open_.answer(id, {.status = Status::unavailable, .why = why_time_is_needed});
      continue;
    }
    if (command.stamp.now_ms != Stamp::time_unknown) {
      command.verb = command.verb == Verb::get ? Verb::expire : Verb::update;
      command.origin.client.clear();
    }
    WaitingRequest request{.command = std::move(command), .submitted = now_, .id = id};
    give(request, stamp);
  }
}

void HostCore::give(WaitingRequest& request, const Stamp& stamp) {
  const bool writes = request.change ? request.change->verb != MemberVerb::resign
                                     : changes_something(request.command.verb);
  if (room_ == Room::none || (writes && room_ == Room::full)) {
    return open_.answer(request.id,
                        {.status = Status::unavailable, .why = journal_.why_no_space()});
  }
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
    members_->change_members(now_, request.id, *request.change, effects_);
  } else {
    replica_.request(now_, request.id, request.command, effects_);
    open_.keep(request.id, std::move(request.command));
  }
  driver_.see_call();
}

void HostCore::tick_if_due() {
  now_ = driver_.now();
  give_excuses();
  give_tick();
}

void HostCore::give_tick() {
  if (!held_back() && now_ >= replica_.wake_at()) {
    replica_.tick(now_, effects_);
    driver_.see_call();
  }
}

// --- effects -------------------------------------------------------------------------------------

/// Handles all effects of this turn. The rule "records before messages" is implemented here.
void HostCore::settle() {
  look_at_members();
  for (const LogEvent& note : effects_.notes) {
    driver_.note(note.level, note.fields);
  }
  turn_waits_.take_turns(effects_.changes, now_);
  driver_.see_effects(effects_);
  for (const Bytes& record : effects_.records) {
    snapshots_.count_record(record);
  }
  journal_.append(effects_.records);
  std::vector<Send> later;
  std::erase_if(effects_.sends, [&later](Send& send) {
    const bool waits = send.after_records;
    if (waits) {
      later.push_back(std::move(send));
    }
    return waits;
  });
  dispatch(effects_.sends);
  if (!answers_need_records_) {
    release(effects_.changes, effects_.answers);
    effects_.changes.clear();
    effects_.answers.clear();
  }
  if (!later.empty() || !effects_.answers.empty() || !effects_.changes.empty()) {
    withheld_.push_back({journal_.next_record(), std::move(later), std::move(effects_.answers),
                         std::move(effects_.changes), now_});
  }
  effects_.clear();
  release_durable();
}

void HostCore::look_at_members() {
  if (members_ != nullptr && members_met_ != members_->members_version()) {
    members_met_ = members_->members_version();
    const MemberList list = members_->members();
    driver_.meet(list);
    if (subscribers_) {
      subscribers_->meet(list);
    }
  }
}

/// A follower learns of a commit with the leader's next message. If it has watchers, it asks for
/// that message at once.
void HostCore::announce_watchers() {
  if (members_ == nullptr || now_ < announces_watchers_at_ || !driver_.is_watched()) {
    return;
  }
  announces_watchers_at_ = now_ + wire::watched_for / 4;
  for (const Member& member : members_->members().members) {
    if (member.node != options_.self) {
      effects_.sends.push_back(
          {member.node, wire::encode_link_signal({.event = wire::LinkEvent::watched}), false});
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
    note_wait("slow_disk", withheld_.front().since);
  }
  for (; !withheld_.empty() && withheld_.front().records <= durable; withheld_.pop_front()) {
    dispatch(withheld_.front().sends);
    release(withheld_.front().changes, withheld_.front().answers);
  }
}

/// The changes come first, so a client that has its answer finds them in the history.
void HostCore::release(std::vector<ChangeBatch>& changes, const std::vector<Answer>& answers) {
  if (!changes.empty()) {
    driver_.publish(changes);
  }
  for (const Answer& answer : answers) {
    open_.answer(answer.request, answer.reply);
  }
}

/// Sends to peers, and to the Replica itself in its next turn.
void HostCore::dispatch(std::vector<Send>& sends) {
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

/// `quintet trace` explains slow operations with it.
void HostCore::note_wait(std::string_view event, Instant since) {
  const Duration took = driver_.now() - since;
  if (took >= slow_wait_least) {
    driver_.note(Level::info, wire::LogFields{}.add("event", event).add("us", took.count()).text());
  }
}

}  // namespace kv::host
