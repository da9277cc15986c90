// `quintet watch KEY`: prints the changes of a key or a prefix, one line of logfmt each.
#pragma once

namespace kv::tools {

/// argv[0] is the subcommand's name. Returns the exit status.
int watch_command(int argc, const char* const* argv);

}  // namespace kv::tools
