#include "tools/logs/outcomes.h"

#include "common/core/hash.h"
#include "common/kv/names.h"
#include "tools/logs/files/log_lines.h"

namespace kv::logs {

/// Returns the outcome of the operation with the ID `op`, and adds an entry if the ID is new.
/// Returns null if `op` is empty, or if the ID is new and `most` outcomes are already kept.
Outcome* Outcomes::find_or_add(std::string_view op, std::size_t most) {
  if (!op.empty() && outcomes_.size() < most &&
      indexes_.try_emplace(hash_of(op), outcomes_.size()).second) {
    return &outcomes_.emplace_back();
  }
  const auto found = indexes_.find(hash_of(op));
  return found == indexes_.end() ? nullptr : &outcomes_[found->second];
}

bool Outcomes::add_request(Micros at, std::uint32_t node, std::string_view fields) {
  const std::string_view op = find_field(fields, "op").value_or("");
  Outcome* outcome = find_or_add(op, size_max);
  if (outcome == nullptr) {
    return true;
  }
  const Outcome request{.verb = named<Verb>(text_in(fields, "verb")).value_or(Verb::ping),
                        .when = {at, at},
                        .key = hash_of(text_in(fields, "key"))};
  if (outcome->node != 0) {
    // A server makes up an ID such as ".7" for a request without one, and reuses it after a
    // restart.
    if (!op.starts_with('.') && outcome->verb == request.verb && outcome->key == request.key) {
      return false;
    }
    if (!outcome->is_from_client) {
      indexes_.erase(hash_of(op));
      return add_request(at, node, fields);
    }
  }
  *outcome = outcome->is_from_client ? *outcome : request;
  outcome->node = node;
  outcome->expires = number_in(fields, "lives_ms") > 0;
  return true;
}

bool Outcomes::add_answer(std::string_view op, const Finished& answer) {
  Outcome* const outcome = find_or_add(op, 0);
  if (outcome == nullptr) {
    return true;
  }
  // Each abort ends a transaction of its own, and so it is no repetition.
  if (outcome->served && (is_good(*outcome->served) ||
                          (outcome->served == answer.status && answer.status != Status::aborted))) {
    return false;
  }
  outcome->served = answer.status;
  if (!outcome->is_from_client) {
    outcome->status = answer.status;
    outcome->when.end = answer.end.value_or(answer.call);
    outcome->is_answered = true;
  }
  return true;
}

void Outcomes::add_clients(std::string_view op, const Finished& finished,
                           const checker::Operation& operation, bool has_value) {
  if (Outcome* const outcome = find_or_add(op, 2 * size_max)) {
    *outcome = {.verb = finished.verb,
                .status = finished.status,
                .when = {finished.call, finished.end.value_or(finished.call)},
                .key = hash_of(operation.key),
                .value = has_value ? std::optional{hash_of(operation.value)} : std::nullopt,
                .node = outcome->node,
                .is_answered = finished.reached_a_server && finished.end,
                .is_from_client = true,
                .expires = outcome->expires,
                .served = outcome->served};
  }
}

}  // namespace kv::logs
