// `quintet trace`: shows what the servers of a run did, or one operation's path through all nodes.
#pragma once

namespace kv::tools {

/// Exit status: 0 if something is shown, 1 if the logs don't have it, 2 for a wrong flag.
int trace_command(int argc, const char* const* argv);

}  // namespace kv::tools
