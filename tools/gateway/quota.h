// What etcd charges to its quota. It charges the puts in both branches of a transaction, whichever
// it takes. Before 3.5.33, 3.6.14 and 3.7.1 it overlooks the puts in nested transactions.
#pragma once

#include "tools/gateway/layout.h"

namespace kv::etcd {

/// Whether every version of etcd checks its quota for `txn`.
bool is_charged(const Txn& txn);

/// Whether only the newer versions do.
bool has_only_nested_puts(const Txn& txn);

/// If it has only nested puts, this adds a put to the branch that is never taken. `txn` has no
/// comparisons.
void charge_nested_puts(Txn& txn);

/// Rewrites a transaction that frees space, so that a full etcd may accept it. False, and no
/// change, if it deletes nothing or puts more than cells.
///
/// A deletion of an item must write a cell (layout.h). So it succeeds only on the older versions.
bool exempt_deletion(Txn& txn, const Layout& layout);

/// Has the comparisons of `txn`, and only counts the keys of each range that `txn` erases.
Txn count_of_erased(const Txn& txn);

}  // namespace kv::etcd
