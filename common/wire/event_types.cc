#include "common/wire/event_types.h"

#include <algorithm>
#include <unordered_map>

namespace kv::wire {
namespace {

#define QUINTET_ROW(name, its_writers, its_kind, ...) \
  {.event = Event::name,                              \
   .writers = EventType::its_writers,                 \
   .kind = EventKind::its_kind,                       \
   __VA_ARGS__},
constexpr EventType event_types[] = {QUINTET_LOG_EVENTS(QUINTET_ROW, QUINTET_ROW)};
#undef QUINTET_ROW

static_assert(std::ranges::is_sorted(event_types, {}, &EventType::event),
              "an ALSO must follow the EVENT with its name");

EventType::Writers writer_of(Author author, std::uint32_t phase) {
  return author == Author::client    ? EventType::client
         : author == Author::cluster ? EventType::cluster
         : phase == 3                ? EventType::two_phase
         : phase == 4                ? EventType::paxos
         : phase == 5                ? EventType::raft
                                     : EventType::other_server;
}

}  // namespace

Event event_named(std::string_view name) {
  static const auto events = [] {
    std::unordered_map<std::string_view, Event> by_name;
    for (const EventType& type : event_types) {
      by_name.emplace(event_name(type.event), type.event);
    }
    return by_name;
  }();
  const auto found = events.find(name);
  return found == events.end() ? Event::other : found->second;
}

const EventType* declared_event(Author author, std::uint32_t phase, Event event) {
  for (const EventType& type :
       std::ranges::equal_range(event_types, event, {}, &EventType::event)) {
    if ((type.writers & writer_of(author, phase)) != 0) {
      return &type;
    }
  }
  return nullptr;
}

Reason reason_named(std::string_view value) {
  using enum Reason;
  static const std::unordered_map<std::string_view, Reason> reasons{
      {words::busy, busy},
      {words::refused, refused},
      {words::diverged, diverged},
      {words::withdrawn, withdrawn},
      {words::no_room, no_room},
      {words::old_term, old_term},
      {words::old_log, old_log},
      {words::has_voted, has_voted},
      {words::has_leader, has_leader},
      {words::mismatch, mismatch},
      {words::later_term, higher_round},
      {words::another_leads, higher_round},
      {words::no_majority, no_majority},
      {words::no_majority_answers, no_majority},
      {words::no_majority_promises, no_majority},
      {words::own_disk_hangs, own_disk_hangs},
      {words::no_member, no_member},
      {words::no_member_any_more, no_member},
  };
  const auto found = reasons.find(value);
  return found == reasons.end() ? unknown : found->second;
}

}  // namespace kv::wire
