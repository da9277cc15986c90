// `quintet check`: decides whether histories are linearizable.
#pragma once

#include <string>
#include <vector>

#include "common/checker/linearizability.h"

namespace kv::tools {

/// What `quintet check` prints, and how it exits.
struct CheckReport {
  /// 0: linearizable. 1: not linearizable, and `output` has the smallest piece that proves it.
  /// 2: not decided.
  int exit_code = 0;
  std::string output;  // the verdict
  std::string error;   // notes, and the reason why a file can't be read
};

/// Checks the histories in `files` as one, so their times must be from one clock.
CheckReport check_files(const std::vector<std::string>& files, const sim::CheckLimits& limits);

/// The same with standard output and standard error. A wrong flag also gives 2.
int check_command(int argc, const char* const* argv);

}  // namespace kv::tools
