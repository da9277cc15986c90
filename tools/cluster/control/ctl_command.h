// `quintet ctl`: controls a running cluster, through the socket in its folder or over RPC.
#pragma once

namespace kv::tools {

/// Exit status: 0 if it was done, 1 if not or if no cluster runs there, 2 for a wrong flag.
int ctl_command(int argc, const char* const* argv);

}  // namespace kv::tools
