// `quintet copy`: copies keys between two servers that speak Redis's protocol.
#pragma once

namespace kv::tools {

/// Exit status: 0 if the target has every key, 3 if some were left, 1 if the copy failed, 2 for a
/// wrong flag.
int copy_command(int argc, const char* const* argv);

}  // namespace kv::tools
