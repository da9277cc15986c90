#include "tools/logs/steps/scene.h"

#include <algorithm>
#include <utility>

#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

/// A later message to another node is no part of the same broadcast.
constexpr Micros broadcast_time_max = 20'000;

bool has_all(const NodeSet& nodes, const NodeSet& part) {
  return std::ranges::includes(nodes, part);
}

bool can_join(const SceneRow& row, const SceneRow& other) {
  if (row.name != other.name || row.facts != other.facts || row.remark != other.remark ||
      row.round != other.round || row.attempt != other.attempt || row.is_late != other.is_late) {
    return false;
  }
  const bool leaves_with_it = other.at - row.at < broadcast_time_max || has_all(row.to, other.to);
  return row.to == other.to || (row.from == other.from && row.from.size() == 1 && leaves_with_it);
}

}  // namespace

Claim claim_of(const Message& message) {
  return {.at = message.sent_at(),
          .from = message.from,
          .to = message.to,
          .sender = message.sender,
          .receiver = message.receiver,
          .message = message.kind,
          .number = message.number,
          .round = std::string{message.round},
          .first = message.places.first,
          .last = message.places.last,
          .reason = message.reason,
          .name = std::string{message.name},
          .cost = 1};
}

Claim claim_of(Fact fact, const Step& step, Role role) {
  return {.fact = fact, .at = step.at, .from = step.node, .sender = role, .round = step.round};
}

Claim claim_of_election(const Step& step) {
  Claim claim = claim_of(Fact::steps_down, step, Role::leader);
  if (step.id == Event::adopt) {
    claim = claim_of(Fact::adopts, step, Role::proposer);
    claim.first = claim.last = number_in(step, "slot");
    claim.text = field_of(step, "accepted_in");
  } else if (step.id == Event::truncate) {
    claim = claim_of(Fact::truncates, step, Role::follower);
    claim.first = number_in(step, "first");
    claim.last = number_in(step, "last");
  } else {
    claim.reason = reason_named(text_in(step.rest, "why"));
  }
  return claim;
}

void add_row(std::vector<SceneRow>& rows, SceneRow row) {
  // What a client sends and gets stays in its order.
  const bool is_of_client = row.from.contains(0) || row.to.contains(0);
  const auto first = is_of_client && !rows.empty() ? rows.end() - 1 : rows.begin();
  const auto same =
      std::find_if(first, rows.end(), [&row](const SceneRow& each) { return can_join(each, row); });
  if (same == rows.end()) {
    rows.push_back(std::move(row));
    return;
  }
  const bool is_copy = has_all(same->from, row.from) && has_all(same->to, row.to);
  same->resent += is_copy ? row.messages : row.resent;
  same->messages += row.messages;
  same->sender = same->sender == row.sender ? row.sender : Role::replica;
  same->receiver = same->receiver == row.receiver ? row.receiver : Role::replica;
  same->from.merge(row.from);
  same->to.merge(row.to);
}

}  // namespace kv::logs
