// Writes files that only their owner may read, because they quote values: reports, diagrams,
// server.txt and steps.txt.
#pragma once

#include <string>
#include <string_view>

#include "common/core/result.h"
#include "common/os/process/descriptor.h"

namespace kv::host {

/// Opens the file for appending, and creates it if needed. An existing file first loses the access
/// of its group and of others; a pipe or device keeps its mode. Fails for another user's file whose
/// mode can't be changed. An Error begins with the path.
Result<Descriptor> open_private_file(const std::string& path);

/// Opens the file in the same way, and replaces its content.
Result<> write_private_file(const std::string& path, std::string_view text);

}  // namespace kv::host
