#include "tools/gateway/one_call.h"

#include <utility>

#include "common/kv/items/stored_key.h"

namespace kv::etcd {
namespace {

std::vector<Compare> has_a_head(const Bytes& key) {
  Bytes beyond{head_mark};
  ++beyond.back();
  return {{{key}, Compare::Target::value, Compare::Relation::greater, 0, Bytes{head_mark}},
          {{key}, Compare::Target::value, Compare::Relation::less, 0, std::move(beyond)}};
}

Compare is_present(const Bytes& key) {
  return {.keys = {key}, .relation = Compare::Relation::greater, .revision = 0};
}

/// The result of the transaction that is the first operation of the chosen branch.
const OpResult& inner_of(const OpResult& result) {
  static const OpResult none;
  return result.results.empty() ? none : result.results.front();
}

}  // namespace

bool is_one_call(const Command& command) {
  return (command.verb == Verb::put || command.verb == Verb::erase ||
          command.verb == Verb::compare_and_set) &&
         command.lives_ms == 0 && !command.wants_revision;
}

Txn one_call_of(const Command& command, const Outcome& outcome, const Layout& layout) {
  const Bytes item = item_key(0, command.key);
  const Bytes key = layout.key_of(item);
  const auto only = [&outcome](Status status) { return outcome.after({}, {.status = status}); };
  std::vector<Op> change;
  if (command.verb == Verb::erase) {
    change = {erase_op({key}), put_op(layout.cell_of(item), {})};
  } else {
    change.push_back(put_op(key, stored({.value = command.value})));
  }
  if (command.verb == Verb::put) {
    change.push_back(erase_op(layout.pages_of(item, 0)));
    return {.then = outcome.after(std::move(change), {})};
  }
  Txn plain{.then = outcome.after(std::move(change), {})};
  if (command.verb == Verb::erase) {
    plain.ifs = {is_present(key)};
    plain.otherwise = only(Status::not_found);
  } else {
    plain.ifs = {{.keys = {key}, .target = Compare::Target::value, .value = command.expected}};
    plain.otherwise = {
        txn_op({{is_present(key)}, only(Status::conflict), only(Status::not_found)})};
  }
  return {.then = {txn_op({.ifs = has_a_head(key), .otherwise = {txn_op(std::move(plain))}})}};
}

std::optional<Status> status_of_one_call(const Command& command, const OpResult& result) {
  if (command.verb == Verb::put) {
    return Status::ok;
  }
  const OpResult& head = inner_of(result);
  if (head.succeeded) {
    return std::nullopt;
  }
  const OpResult& plain = inner_of(head);
  return plain.succeeded                                             ? Status::ok
         : command.verb == Verb::erase || !inner_of(plain).succeeded ? Status::not_found
                                                                     : Status::conflict;
}

}  // namespace kv::etcd
