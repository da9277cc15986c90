// Reads a small file at once: a secret, a list, a script.
#pragma once

#include <cstddef>
#include <string>

#include "common/core/bytes.h"
#include "common/core/result.h"

namespace kv::host {

/// Reads the file at `path`, or a pipe or device up to its end. An error is worded to follow the
/// path: "is a folder", "cannot be read: …", "has more than …".
Result<Bytes> read_whole_file(const std::string& path, std::size_t bytes_max);

}  // namespace kv::host
