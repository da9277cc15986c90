// `quintet backup`: copies the store of a running cluster, or of a stopped replica, into a file.
#pragma once

namespace kv::tools {

/// argv[0] is the subcommand's name. Returns the exit status.
int backup_command(int argc, const char* const* argv);

}  // namespace kv::tools
