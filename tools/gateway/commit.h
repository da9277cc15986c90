// Turns the changes of a command into the operations of one etcd transaction.
#pragma once

#include <vector>

#include "tools/gateway/read_items.h"

namespace kv::etcd {

/// It may ask `items` for more. Then they miss something, and the result does not count. What it
/// asks for must be guarded too.
std::vector<Op> ops_of(const Changes& changes, ReadItems& items, const Layout& layout);

}  // namespace kv::etcd
