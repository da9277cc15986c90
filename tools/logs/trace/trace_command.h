// `quintet trace`: shows one operation's path through all nodes.
#pragma once

namespace kv::tools {

/// Exit status: 0 if the path is shown, 1 if no line mentions the operation, 2 for a wrong flag.
int trace_command(int argc, const char* const* argv);

}  // namespace kv::tools
