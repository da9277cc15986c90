// Copies a hash, a set or a sorted set that is too large for one request, in parts and in bounded
// memory.
//
// The parts go to a staging key, which is renamed at the end. The staging key's name follows from
// the key's, so the next run clears what an interrupted one has left. It also expires.
#pragma once

#include <chrono>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "tools/copy/collection.h"
#include "tools/copy/route.h"

namespace kv::copy {

/// After its last part.
inline constexpr std::chrono::milliseconds staging_lifetime = std::chrono::minutes{10};

Result<Outcome> copy_large_key(const Route& route, const Bytes& name, const Collection& collection);

}  // namespace kv::copy
