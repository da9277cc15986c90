// `quintet lock NAME -- COMMAND…`: runs a command while it holds a lock.
#pragma once

namespace kv::tools {

/// Another client has held the lock until the end of the wait, or it was lost. As EX_TEMPFAIL.
inline constexpr int exit_no_lock = 75;

/// argv[0] is the subcommand's name. Returns the exit status: mostly that of the command.
int lock_command(int argc, const char* const* argv);

}  // namespace kv::tools
