// One line of a log, with its author, event and operation.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "tools/logs/files/log_time.h"
#include "tools/logs/model/event_table.h"

namespace kv::logs {

/// What a line says up to its event. Later fields never say who wrote it.
struct LineHead {
  Author author = Author::server;
  std::uint32_t phase = 0;  // of a server or cluster; clients don't know it
  std::uint32_t node = 0;   // 0: no server
  std::string_view name;    // of a client
  std::string_view event;   // empty: it is no line of a log
  Event id = Event::other;  // of that event
  std::string_view rest{};  // the fields behind the event
};
LineHead head_of(std::string_view fields);

/// Whether this event of a server starts an election of Raft or a ballot of Paxos.
bool is_campaign(Event event, std::string_view fields);
/// Whether a server logs the PING with which a client chooses between its addresses. Nobody has
/// typed that PING, so it is no operation.
bool is_address_probe(std::string_view op, std::string_view fields);

struct Step {
  Micros at = 0;
  std::uint32_t node = 0;  // 0: a client or the cluster
  std::string who;         // "node 3", "client tcp_client", "cluster"
  std::string event;
  std::string rest;        // the other fields, exactly as in the line
  std::uint32_t from = 0;  // the node whose message arrived; 0: none
  Author author = Author::server;
  std::uint32_t phase = 0;
  std::string round;  // its term, ballot or transaction; empty: it has none
  Event id = Event::other;
  Duty duty = Duty::none;
  std::string op{};  // as it is written; empty: it has none
};
Step step_of(Micros at, std::string_view fields);

/// The field as it is written. Empty if there is none.
std::string_view field_of(const Step& step, std::string_view name);
/// 0 if there is none.
std::uint64_t number_in(const Step& step, std::string_view name);

/// Sorted by time.
using StepWindow = std::span<const Step>;
StepWindow part_of(StepWindow steps, const Interval& when);

/// An event that is not declared counts as a local step.
const EventType& type_of(const Step& step);
/// The slot or log index in these fields.
std::optional<std::uint64_t> place_in(const EventType& type, std::string_view fields);
/// The node that these fields name as that end; 0: none.
std::uint32_t node_at(OtherEnd end, std::string_view fields);

}  // namespace kv::logs
