// Declares the meaning of each log event. Traces, diagrams and explanations get all their knowledge
// of events from this table.
//
// A new event of a server needs a row in event_table.cc, or a test fails.
#pragma once

#include <cstdint>
#include <string_view>

#include "tools/logs/model/event.h"

namespace kv::logs {

/// The kind of program that wrote a log line. It is derived from the line's fields, never from the
/// path of its file.
enum class Author : std::uint8_t { server, client, cluster };

enum class EventKind : std::uint8_t {
  local,    // a step inside one node
  message,  // a message left or arrived
  timer,    // a timer expired
  sync,     // the node wrote a record that must reach the disk, perhaps because of a message
};

/// The part that an event plays in an operation.
enum class Duty : std::uint8_t {
  none,
  request,   // a client requests the operation
  answer,    // the operation is answered
  begins,    // the coordinator or leader sends the operation to the other replicas
  names,     // the line only says which slot and ballot hold the operation
  stores,    // a replica stores the operation
  agrees,    // the coordinator or leader learns that a replica has stored the operation
  decides,   // enough replicas have agreed, or the coordinator aborts
  applies,   // a replica executes the operation
  campaign,  // a step of an election, which concerns all operations at that time
  leads,     // a node wins an election, which concerns all operations at that time
  fault,     // a fault begins or ends, which concerns all operations at that time
};

constexpr bool concerns_all(Duty duty) {
  return duty == Duty::campaign || duty == Duty::leads || duty == Duty::fault;
}

/// Says which field of a log line names the node at the other end of a message.
enum class OtherEnd : std::uint8_t {
  none,
  client,
  from,         // the field `from`
  to,           // the field `to`
  leader,       // the field `leader`
  candidate,    // the field `for`
  coordinator,  // the NODE part of the field `txn`, which is NODE.BOOT.NUMBER
  proposer,     // the NODE part of the field `ballot`, which is ROUND.NODE.BOOT
  decider,      // no field: the message comes from the leader that decided
};

struct EventType {
  std::string_view name;
  EventKind kind = EventKind::local;
  Duty duty = Duty::none;
  /// For an event at which a message arrives: `sender` says how to find the sending node. `sent_at`
  /// lists the events, separated by blanks, at which that node may have sent the message.
  OtherEnd sender = OtherEnd::none;
  std::string_view sent_at;
  /// For an event at which a message leaves: `receiver` says how to find the receiving node.
  /// `arrives_as` lists the events with which that node may log the arrival.
  OtherEnd receiver = OtherEnd::none;
  std::string_view arrives_as;
  std::string_view index_field;  // the name of the field that holds the slot or log index
  bool covers = false;           // the event concerns all entries up to that slot or index
};

/// Looks up an event. `phase` matters only for lines of servers.
/// Returns null if the event is not declared.
const EventType* declared_event(Author author, std::uint32_t phase, std::string_view name);

}  // namespace kv::logs
