// PUT, DELETE and CAS without a read before them: etcd's own comparisons decide the answer.
#pragma once

#include <optional>

#include "tools/gateway/outcome.h"

namespace kv::etcd {

bool is_one_call(const Command& command);

/// Without Outcome::guard().
Txn one_call_of(const Command& command, const Outcome& outcome, const Layout& layout);

/// The answer, by the branches that the transaction has taken. Nothing if it has changed nothing,
/// because the item has a head (item.h): it may have expired, or have flags or another kind.
std::optional<Status> status_of_one_call(const Command& command, const OpResult& result);

}  // namespace kv::etcd
