#include "tools/gateway/quota.h"

#include <algorithm>

#include "common/core/check.h"

namespace kv::etcd {
namespace {

bool is_put_op(const Op& op) {
  return op.kind == Op::Kind::put;
}

/// On any level.
const Op* first_put_in(const Txn& txn) {
  for (const std::vector<Op>* const branch : {&txn.then, &txn.otherwise}) {
    for (const Op& op : *branch) {
      if (const Op* const put = is_put_op(op) ? &op : first_put_in(op.txn)) {
        return put;
      }
    }
  }
  return nullptr;
}

}  // namespace

bool is_charged(const Txn& txn) {
  return std::ranges::any_of(txn.then, is_put_op) || std::ranges::any_of(txn.otherwise, is_put_op);
}

bool has_only_nested_puts(const Txn& txn) {
  return !is_charged(txn) && first_put_in(txn) != nullptr;
}

/// etcd also checks the permission for that put. Older versions check none for nested ones.
void charge_nested_puts(Txn& txn) {
  check(txn.ifs.empty());
  if (has_only_nested_puts(txn)) {
    txn.otherwise.push_back(put_op(first_put_in(txn)->keys.key, {}));
  }
}

bool exempt_deletion(Txn& txn, const Layout& layout) {
  const KeyRange cells = layout.cells();
  const auto erases = [](const Op& op) { return op.kind == Op::Kind::erase; };
  const auto may_pass = [&](const Op& op) {
    return erases(op) || (is_put_op(op) && op.keys.key >= cells.key && op.keys.key < cells.end);
  };
  if (std::ranges::none_of(txn.then, erases) || !std::ranges::all_of(txn.then, may_pass)) {
    return false;
  }
  if (std::erase_if(txn.then, is_put_op) > 0) {
    txn.then.push_back(txn_op({.then = {put_op(layout.last_cell(), {})}}));
  }
  return true;
}

Txn count_of_erased(const Txn& txn) {
  Txn count{.ifs = txn.ifs};
  for (const Op& op : txn.then) {
    if (op.kind == Op::Kind::erase) {
      count.then.push_back({.keys = op.keys, .wants = Op::Wants::count});
    }
  }
  return count;
}

}  // namespace kv::etcd
