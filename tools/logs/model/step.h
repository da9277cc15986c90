// One line of a log, with its author, event and operation.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "common/wire/event_types.h"
#include "tools/logs/files/log_time.h"

namespace kv::logs {

using wire::Author;
using wire::Duty;
using wire::Event;
using wire::EventKind;
using wire::EventType;
using wire::OtherEnd;
using wire::Reason;

/// The fields of a line up to its event. Only these fields identify the line's author.
struct LineHead {
  Author author = Author::server;
  std::uint32_t phase = 0;  // set for a server or the cluster; clients don't know the phase
  std::uint32_t node = 0;   // 0: the author is not a server
  std::string_view name;    // the client's name, if the author is a client
  std::string_view event;   // empty: the text is not a log line
  Event id = Event::other;  // `event` as an enumerator
  std::string_view rest{};  // the fields after the event
};
LineHead head_of(std::string_view fields);

/// Whether this event of a server starts an election of Raft or a ballot of Paxos.
bool is_campaign(Event event, std::string_view fields);
/// Whether this server line is about a PING that a client sent by itself, to find out which of its
/// server addresses works. No user has typed that PING, so it does not count as an operation.
bool is_address_probe(std::string_view op, std::string_view fields);

struct Step {
  Micros at = 0;
  std::uint32_t node = 0;  // 0: a client or the cluster
  std::string who;  // the author's name for display: "node 3", "client tcp_client", "cluster"
  std::string event;
  std::string rest;        // the other fields, exactly as in the line
  std::uint32_t from = 0;  // if the line logs a message's arrival, the sending node; otherwise 0
  Author author = Author::server;
  std::uint32_t phase = 0;
  std::string round;  // the line's term, ballot or transaction; empty if it has none
  Event id = Event::other;
  Duty duty = Duty::none;
  std::string op{};  // the operation's ID as written in the line; empty if it has none
};
Step step_of(Micros at, std::string_view fields);

/// Returns the field's value as written, with its quotes. It is empty if the field is absent.
std::string_view field_of(const Step& step, std::string_view name);
/// Returns the field's value as a number, or 0 if the field is absent.
std::uint64_t number_in(const Step& step, std::string_view name);

/// A range of steps, sorted by time.
using StepWindow = std::span<const Step>;
StepWindow part_of(StepWindow steps, const Interval& when);

/// Returns the row of the event table for this step. An event without a row counts as a step inside
/// one node (EventKind::local).
const EventType& type_of(const Step& step);
/// Returns the node that these fields name as the other end of a message, or 0 if they name none.
std::uint32_t node_at(OtherEnd end, std::string_view fields);

}  // namespace kv::logs
