// `quintet restore`: makes a founder of a new cluster from a backup, or only checks the file.
#pragma once

namespace kv::tools {

/// argv[0] is the subcommand's name. Returns the exit status.
int restore_command(int argc, const char* const* argv);

}  // namespace kv::tools
