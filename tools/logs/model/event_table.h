// Declares what each log event is. Traces, diagrams and explanations know events only from here.
//
// A new event of a server needs a row in event_table.cc, or a test fails.
#pragma once

#include <cstdint>
#include <string_view>

#include "tools/logs/model/event.h"

namespace kv::logs {

/// Who wrote a line. Its fields say that, never the name or the place of its file.
enum class Author : std::uint8_t { server, client, cluster };

enum class EventKind : std::uint8_t {
  local,    // the node did it alone
  message,  // a message left or arrived
  timer,    // a timeout ended
  sync,  // the node wrote a record that the protocol needs on disk; a message may have asked for it
};
std::string_view kind_name(EventKind kind);

/// What an event means for an operation.
enum class Duty : std::uint8_t {
  none,
  request,   // it is asked for
  answer,    // it is answered
  begins,    // the coordinator or leader asks the others
  names,     // says which slot and ballot have the operation, and is no step itself
  stores,    // a replica keeps it
  agrees,    // the coordinator or leader hears of that
  decides,   // enough replicas have agreed, or the coordinator aborts
  applies,   // a replica executes it
  campaign,  // a step of an election; it concerns all operations at that time
  leads,     // the same: the election is won
  fault,     // the same for a fault and its end
};

constexpr bool concerns_all(Duty duty) {
  return duty == Duty::campaign || duty == Duty::leads || duty == Duty::fault;
}

/// Where a line names the other end of its message.
enum class OtherEnd : std::uint8_t {
  none,
  client,
  from,         // in that field
  to,           // in that field
  leader,       // in that field
  candidate,    // in `for`
  coordinator,  // in `txn`: NODE.BOOT.NUMBER
  proposer,     // in `ballot`: ROUND.NODE.BOOT
  decider,      // nowhere: the news comes from the leader that decided
};

struct EventType {
  std::string_view name;
  std::string_view only_with;  // a field that this row needs: "decision=abort"
  EventKind kind = EventKind::local;
  Duty duty = Duty::none;
  /// The message that arrived, and the events (separated by blanks) at which its sender sends it.
  OtherEnd sender = OtherEnd::none;
  std::string_view sent_at;
  /// The message that leaves, and the event with which its receiver logs it.
  OtherEnd receiver = OtherEnd::none;
  std::string_view arrives_as;
  std::string_view place;  // the field with its slot or log index
  bool covers = false;     // it is about all entries up to that place
};

/// `names` is an EventType's `sent_at` or `arrives_as`.
bool is_among(std::string_view event, std::string_view names);

/// `fields` are those of the line. `phase` counts only for servers. Null: it is not declared.
const EventType* declared_event(Author author, std::uint32_t phase, std::string_view name,
                                std::string_view fields = {});

}  // namespace kv::logs
