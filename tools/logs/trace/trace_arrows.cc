#include "tools/logs/trace/trace_arrows.h"

#include <algorithm>

#include "common/wire/log_events.h"
#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

/// Whether `other` can be the other end of a message that `step` sends or receives: it must be one
/// of `events`, logged by `node`, and fit the ballot, term or transaction of `step`.
bool is_other_end(const Step& step, const Step& other, std::uint32_t node,
                  const wire::EventPair& events) {
  const bool any_round =
      step.round.empty() || other.round.empty() || type_of(step).sender == OtherEnd::decider;
  return other.node == node && other.author != Author::cluster && other.id != Event::other &&
         std::ranges::contains(events, other.id) && (any_round || step.round == other.round);
}

/// Returns the node that made the last decision before the step with the index `at`. Returns 0 if
/// there is no such decision, or if a node has won an election since that decision.
std::uint32_t decider_before(const std::vector<Step>& steps, std::size_t at) {
  while (at-- > 0) {
    const Duty duty = type_of(steps[at]).duty;
    if (duty == Duty::decides || duty == Duty::leads) {
      return duty == Duty::decides ? steps[at].node : 0;
    }
  }
  return 0;
}

std::optional<Arrow> arriving_at(const std::vector<Step>& steps, std::size_t at) {
  const Step& step = steps[at];
  const EventType& type = type_of(step);
  const std::uint32_t from =
      type.sender == OtherEnd::decider ? decider_before(steps, at) : step.from;
  if (from == step.node || (from == 0 && type.sender != OtherEnd::client)) {
    return std::nullopt;
  }
  Arrow arrow{.from = from, .to = step.node, .arrived = at};
  for (std::size_t i = at; i-- > 0 && !arrow.sent;) {
    if (is_other_end(step, steps[i], from, type.sent_at)) {
      arrow.sent = i;
    }
  }
  return arrow;
}

/// Returns the message that leaves at the step `at`. If the node resends it, a later arrival
/// belongs to the later copy.
std::optional<Arrow> leaving_at(const std::vector<Step>& steps, std::size_t at) {
  const Step& step = steps[at];
  const EventType& type = type_of(step);
  const std::uint32_t to = node_at(type.receiver, step.rest);
  if (to == step.node || (to == 0 && type.receiver != OtherEnd::client)) {
    return std::nullopt;
  }
  Arrow arrow{.from = step.node, .to = to, .sent = at, .unseen = to != 0};
  for (std::size_t i = at + 1; i < steps.size() && !arrow.arrived; ++i) {
    const Step& later = steps[i];
    if (later.node == step.node && later.event == step.event) {
      break;
    }
    if (is_other_end(step, later, to, type.arrives_as)) {
      arrow.arrived = i;
    }
    const bool is_reply =
        later.node == step.node && later.from == to && type_of(later).duty == Duty::none;
    arrow.unseen = arrow.unseen && !arrow.arrived && !is_reply;
  }
  return arrow;
}

/// Returns the message that the step `at` sends, if `quintet judge` has logged it with a message
/// number. Only a late message has a separate step for its arrival, with the same number.
std::optional<Arrow> numbered_at(const std::vector<Step>& steps, std::size_t at) {
  const Step& step = steps[at];
  const auto number = step.id == Event::send ? find_field(step.rest, "msg") : std::nullopt;
  if (!number) {
    return std::nullopt;
  }
  Arrow arrow{.from = step.node, .to = node_at(OtherEnd::to, step.rest), .sent = at};
  for (std::size_t i = at + 1; i < steps.size() && !arrow.arrived; ++i) {
    if (steps[i].id == Event::receive && find_field(steps[i].rest, "msg") == number) {
      arrow.arrived = i;
    }
  }
  arrow.unseen = find_field(step.rest, "lost").has_value();
  return arrow;
}

}  // namespace

std::vector<Arrow> arrows_of(const std::vector<Step>& steps) {
  std::vector<Arrow> arrows;
  for (std::size_t at = 0; at < steps.size(); ++at) {
    for (const std::optional<Arrow>& arrow :
         {arriving_at(steps, at), leaving_at(steps, at), numbered_at(steps, at)}) {
      if (arrow) {
        arrows.push_back(*arrow);
      }
    }
  }
  return arrows;
}

std::uint32_t nodes_in(const std::vector<Step>& steps) {
  std::uint32_t nodes = 1;
  for (const Step& step : steps) {
    nodes = std::max({nodes, step.node, step.from, node_at(type_of(step).receiver, step.rest)});
  }
  return nodes;
}

}  // namespace kv::logs
