// Compares a password with the right one.
#pragma once

#include "common/core/bytes.h"

namespace kv::dialects {

/// Whether `guess` is a value of `secret` (common/core/secret_text.h). The time that it takes
/// reveals neither where they differ nor the secret's length.
bool same_secret(ByteView guess, ByteView secret);

}  // namespace kv::dialects
