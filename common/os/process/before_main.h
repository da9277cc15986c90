// Only for the file with a server's main(). Static objects allocate before main() begins. If there
// is no memory even for that, the server still exits with 1 and one line.
#pragma once

#include <cerrno>

#include "common/os/process/start_failure.h"

namespace kv::host {

/// 101 is the first priority that a program may use.
[[gnu::constructor(101)]] static void expect_lack_of_memory() {
  exit_when_resources_lack(program_invocation_short_name);
}

}  // namespace kv::host
