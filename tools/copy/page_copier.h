// Copies the keys of one page of a SCAN: reads them, compares them with the target's, and writes
// those that are missing. So a repeated copy writes only the rest.
#pragma once

#include <functional>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "tools/copy/route.h"

namespace kv::copy {

/// A key that changes during each of so many attempts is left.
inline constexpr int key_attempts_max = 4;
/// A key with more fields is read in parts.
inline constexpr std::int64_t small_key_fields_max = 4096;

using OutcomeListener = std::function<void(const Bytes& key, const Outcome& outcome)>;

/// Both sides have selected their database. Tells each key's outcome once, and never `again`.
Result<> copy_page(const Route& route, std::vector<Bytes> names, const OutcomeListener& on_outcome);

}  // namespace kv::copy
