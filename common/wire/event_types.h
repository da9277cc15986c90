// Says what the log events of log_events.h mean. Traces, diagrams and explanations get all their
// knowledge of events from here.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "common/wire/log_events.h"

namespace kv::wire {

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

/// One or two events. `Event::other` fills the rest.
using EventPair = std::array<Event, 2>;

/// One row of the table.
struct EventType {
  /// The programs that write an event, as a set of bits.
  enum Writers : std::uint8_t {
    client = 1,
    cluster = 2,
    two_phase = 4,
    paxos = 8,
    raft = 16,
    other_server = 32,
    paxos_or_raft = paxos | raft,
    server = two_phase | paxos_or_raft | other_server,
    client_or_server = client | server,
  };

  Event event = Event::other;
  Writers writers = server;
  EventKind kind = EventKind::local;
  Duty duty = Duty::none;
  /// For an event at which a message arrives: `sender` says how to find the sending node. `sent_at`
  /// lists the events at which that node may have sent the message.
  OtherEnd sender = OtherEnd::none;
  EventPair sent_at{};
  /// For an event at which a message leaves: `receiver` says how to find the receiving node.
  /// `arrives_as` lists the events with which that node may log the arrival.
  OtherEnd receiver = OtherEnd::none;
  EventPair arrives_as{};
  std::string_view index_field{};  // the name of the field that holds the slot or log index
  bool covers = false;             // the event concerns all entries up to that slot or index
  /// If it is not empty, server.txt and the terminal of `make run` show each line of this event of
  /// a server: the node's name, then these words, then the line's fields.
  std::string_view note{};
};

/// Returns `Event::other` for a name that the table lacks.
Event event_named(std::string_view name);

/// Returns null if the table has no row for this event from this author. `phase` matters only for
/// lines of servers.
const EventType* declared_event(Author author, std::uint32_t phase, Event event);

/// Why a replica refuses a request, or a leader gives up.
enum class Reason : std::uint8_t {
  unknown,
  // Why a participant of two-phase commit votes no:
  busy,
  refused,
  diverged,
  withdrawn,
  no_room,
  // Why a Raft replica refuses a vote or new entries:
  old_term,
  old_log,
  has_voted,
  has_leader,
  mismatch,
  // Why a leader steps down, or a Paxos acceptor refuses:
  higher_round,
  no_majority,
  own_disk_hangs,
  no_member,
};

/// Returns the meaning of one of the `words` in the field `why` or `says`.
Reason reason_named(std::string_view value);

/// Whether this event of a server can change the list of members.
constexpr bool lists_members(Event event) {
  return event == Event::members || event == Event::membership || event == Event::leader;
}

/// Whether this event in a real client's log carries the result of an operation.
constexpr bool ends_an_operation(Event event) {
  return event == Event::answer || event == Event::timeout || event == Event::lost ||
         event == Event::not_sent;
}

}  // namespace kv::wire
