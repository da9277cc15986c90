// Reservations (program.h) in the store. Each is an entry that names its holder, and expires by
// itself. The program that failed first is the oldest, and takes a key from any younger one.
#pragma once

#include <cstdint>

#include "common/kv/program.h"
#include "common/store/commands/workspace.h"

namespace kv::commands {

/// Whether the current request has written a key that an older program has reserved.
bool violates_reservation(Workspace& items, const Attempt& attempt);

// Each of these is a request of its own.

/// The attempt has failed: reserves the keys that it asks for. From feature level 2 on it also
/// renews its reservations, and returns whether it had them already. Their lives count from
/// `now_ms`, if that is later than the workspace's time.
bool reserve_keys(Workspace& items, const Attempt& attempt, std::uint64_t now_ms);
/// The attempt has ended: frees its keys.
void free_keys(Workspace& items, const Attempt& attempt);

}  // namespace kv::commands
