// `quintet check`: decides whether histories are linearizable.
#pragma once

#include <string>
#include <vector>

#include "common/checker/linearizability.h"

namespace kv::tools {

/// The output and the exit code of `quintet check`.
struct CheckReport {
  /// 0 if the history is linearizable. 1 if it is not; then `output` lists the fewest operations
  /// that prove the violation. 2 if the check could not decide.
  int exit_code = 0;
  std::string output;  // the verdict
  std::string error;   // notes, and the reason why a file can't be read
};

/// Checks all `files` as one history, so their times must come from the same clock.
CheckReport check_files(const std::vector<std::string>& files, const checker::CheckLimits& limits);

/// Runs check_files(), and prints its report to standard output and standard error. A wrong flag
/// also gives exit code 2.
int check_command(int argc, const char* const* argv);

}  // namespace kv::tools
