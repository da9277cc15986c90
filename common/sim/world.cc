#include "common/sim/world.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/replica/loop/traffic.h"
#include "common/wire/checksum.h"
#include "common/wire/frame.h"
#include "common/wire/link_signal.h"
#include "common/wire/logfmt.h"

namespace kv::sim {

World::World(const Scenario& scenario, std::uint64_t seed, NoteSink* notes)
    : network(scenario.weather, Random{seed ^ wire::checksum("network")}),
      seed_(seed),
      reads_every_(scenario.host.reads_every),
      notes_(notes),
      random_(random_for("doors", 0)),
      last_arrivals_(scenario.nodes) {}

Random World::random_for(std::string_view part, std::uint64_t number) const {
  return Random{wire::checksum(part, seed_) + number};
}

void World::after(Duration delay, Event event) {
  check(delay >= Duration{});
  event.at = now_ + delay;
  queue_.push(event);
}

void World::plan(Duration at, Event event, std::uint64_t rank) {
  event.at = Instant{} + at;
  check(event.at >= now_);
  queue_.plan(event, rank);
}

std::optional<Event> World::next(Instant end) {
  if (queue_.empty() || queue_.first().at > end) {
    return std::nullopt;
  }
  const Event event = queue_.pop();
  check(event.at >= now_);
  now_ = event.at;
  ++counts.steps;
  witness(static_cast<std::uint64_t>(now_.time_since_epoch().count()));
  witness(static_cast<std::uint64_t>(event.kind) << 32 | event.target);
  return event;
}

void World::send(NodeId from, const Send& send, std::uint64_t connection, const Replica* sender) {
  check(send.to.value >= 1 && send.to.value <= last_arrivals_.size());
  const std::uint64_t msg = ++last_msg_;
  ++counts.messages;
  if (logs()) {
    trace(from, Level::debug, host::send_line(sender, msg, send));
  }
  Fate fate = network.fate(now_, {from, send.to}, send.message.size());
  if (logs()) {
    notes_->departs({.at = now_,
                     .from = from,
                     .to = send.to,
                     .msg = msg,
                     .message = send.message,
                     .arrives = fate.lost ? std::nullopt : std::optional{now_ + fate.delay}});
  }
  if (fate.lost) {
    ++counts.messages_lost;
    return;
  }
  const std::optional<Duration> repeated = fate.repeated;
  report_parts(from, send.to, fate, connection);
  deliver(from, send, msg, fate, connection);
  if (repeated) {
    ++counts.messages_repeated;
    fate = {.lost = false, .flipped = false, .delay = *repeated, .repeated = std::nullopt};
    deliver(from, send, msg, fate, connection);
  }
}

/// Signals to the receiver that a long message is still arriving, as the real transport does.
void World::report_parts(NodeId from, NodeId to, const Fate& fate, std::uint64_t connection) {
  const Duration interval = std::max(fate.per_part, wire::arriving_interval);
  for (Duration at = fate.delay - fate.passing + interval; at < fate.delay; at += interval) {
    deliver(from, {to, wire::encode_link_signal({})}, 0, {.delay = at}, connection);
  }
}

void World::refuse_redial(Link link, Share chance) {
  constexpr Duration redial_min = std::chrono::microseconds{2500};  // as in a server
  if (chance == Share{} || random_.below(percent(100).ppm) >= chance.ppm) {
    return;
  }
  const Send signal{link.from, wire::encode_link_signal({.event = wire::LinkEvent::refused})};
  const std::uint32_t item = enclose(link.to, signal, 0);
  envelopes[item].is_local = true;
  const Duration round_trip = 2 * door_delay({});
  after(random_.between(redial_min, 2 * redial_min) + round_trip,
        {.kind = EventKind::message, .target = link.from.value, .item = item});
}

std::uint32_t World::enclose(NodeId from, const Send& send, std::uint64_t msg) {
  const std::uint32_t item = envelopes.take();
  Envelope& envelope = envelopes[item];
  envelope.frame.clear();
  wire::append_frame(envelope.frame,
                     {.from = from, .to = send.to, .msg = msg, .body = send.message});
  // Only the header goes into the fingerprint, because it contains the checksum of the rest.
  witness(ByteView{envelope.frame}.substr(0, wire::frame_header_bytes));
  envelope.flipped = envelope.is_local = false;
  return item;
}

void World::deliver(NodeId from, const Send& send, std::uint64_t msg, const Fate& fate,
                    std::uint64_t connection) {
  const std::uint32_t item = enclose(from, send, msg);
  Envelope& envelope = envelopes[item];
  envelope.flipped = fate.flipped;
  envelope.connection = connection;
  if (fate.flipped) {
    const std::uint64_t bit = random_.below(envelope.frame.size() * 8);
    envelope.frame[bit / 8] = static_cast<char>(envelope.frame[bit / 8] ^ (1 << (bit % 8)));
  }
  Instant& last = last_arrivals_.at(from.value - 1);
  last = std::max(last, now_ + fate.delay);
  after(fate.delay, {.kind = EventKind::message, .target = send.to.value, .item = item});
}

void World::answer(const Answer& answer) {
  if (!answer.reply.why.empty()) {
    marks.insert(answer.reply.why + ';');
  }
  // A client must act alike inside the process and behind a wire. Sentences for people may happen
  // to end with the words of node_is_silent.
  if (const FailureReason decoded = reason_in(answer.reply.why);
      decoded != answer.reply.reason && decoded != FailureReason::node_is_silent) {
    fail("a_reply_has_the_code_of_its_sentence", answer.reply.why);
  }
  if (breaks_at_door(answer.request)) {
    ++counts.broken_connections;
    return;
  }
  const std::uint32_t item = tells.take();
  tells[item].id = answer.request;
  tells[item].reply = answer.reply;
  witness(answer.request.value);
  witness(static_cast<std::uint64_t>(answer.reply.status));
  after(door_delay(answer.request),
        {.kind = EventKind::answer, .target = client_of(answer.request), .item = item});
}

void World::ask(NodeId to, RequestId id, const Command& command,
                const std::optional<MemberChange>& change) {
  ++counts.requests;
  if (breaks_at_door(id)) {
    ++counts.broken_connections;
    return;
  }
  const std::uint32_t item = asks.take();
  asks[item].id = id;
  asks[item].command = command;
  asks[item].change = change;
  Duration delay = door_delay(id);
  if (reads_every_ > Duration{}) {
    delay += reads_every_ - (now_ + delay).time_since_epoch() % reads_every_;
  }
  after(delay, {.kind = EventKind::request, .target = to.value, .item = item});
}

bool World::breaks_at_door(RequestId id) {
  return (id.value & in_process_bit) == 0 && network.breaks_at_door();
}

Duration World::door_delay(RequestId id) {
  constexpr std::chrono::microseconds least{20};
  return (id.value & in_process_bit) != 0 ? least : random_.between(least, 10 * least);
}

void World::log_event(NodeId node, Level level, std::string_view fields) {
  witness(fields);
  mark_event(fields);
  if (notes_ != nullptr) {
    notes_->line(now_, node, level, fields);
  }
}

void World::mark_event(std::string_view fields) {
  if (const std::size_t at = fields.find("event="); at != std::string_view::npos) {
    marks.insert(std::string{fields.substr(at, fields.find(' ', at) - at)} + ';');
  }
}

void World::trace(NodeId node, Level level, std::string_view fields) {
  if (notes_ != nullptr) {
    notes_->line(now_, node, level, fields);
  }
}

void World::fail(std::string_view invariant, std::string detail) {
  if (violation_) {
    return;
  }
  violation_ = Violation{.invariant = std::string{invariant}, .detail = std::move(detail)};
  log_event({0}, Level::error,
            wire::LogFields{}
                .add(wire::Event::invariant_broken)
                .add("invariant", violation_->invariant)
                .add("detail", violation_->detail)
                .text());
}

void World::witness(ByteView bytes) {
  witness(wire::checksum(bytes));
}

}  // namespace kv::sim
