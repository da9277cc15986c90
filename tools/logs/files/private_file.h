// Files that quote logs: reports, diagrams, steps.txt. A client's log has values, and only its
// owner may read it. So only the owner may read these files.
#pragma once

#include <string>
#include <string_view>

#include "common/core/result.h"
#include "common/os/process/descriptor.h"

namespace kv::logs {

/// Opens the file for appending, and creates it if needed. An existing file first loses the access
/// of its group and of others; a pipe or device keeps its mode. Fails for another user's file whose
/// mode can't be changed. An Error begins with the path.
Result<host::Descriptor> open_private_file(const std::string& path);

/// Opens the file in the same way, and replaces its content.
Result<> write_private_file(const std::string& path, std::string_view text);

}  // namespace kv::logs
