// Turns (program.h) in the store. A turn is an entry that names its holder, and expires by itself.
// The program that failed first is the oldest, and takes a turn from any younger one.
#pragma once

#include <cstdint>

#include "common/kv/program.h"
#include "common/store/commands/workspace.h"

namespace kv::commands {

/// Whether the current request has written a key whose turn belongs to an older program.
bool is_out_of_turn(Workspace& items, const Attempt& attempt);

// Each of these is a request of its own.

/// The attempt has failed: marks the keys that it asks for. From feature level 2 on it also renews
/// the marks that it has, and returns whether it had its turn already. Their lives count from
/// `now_ms`, if that is later than the workspace's time.
bool take_turn(Workspace& items, const Attempt& attempt, std::uint64_t now_ms);
/// The attempt has ended: frees its keys.
void end_turn(Workspace& items, const Attempt& attempt);

}  // namespace kv::commands
