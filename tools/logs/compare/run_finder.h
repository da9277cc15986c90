// Finds the runs in folders of logs, and the files and operations that belong to each run.
//
// A run is a sub-folder called phase…, judge… or etcd. Without such sub-folders, the folder itself
// is the run. A run's folder holds its servers' logs, but its clients' logs can lie anywhere in the
// given folders; see ClientJoin.
//
// A sub-folder with another name is a run only if its servers were used by a client whose log lies
// outside that sub-folder. `before` and `close_up` are never runs. `examples`, `script` and `demo`
// hold runs that the user did not make by hand, and are not read at all.
#pragma once

#include <string>
#include <vector>

#include "tools/logs/run_share.h"

namespace kv::logs {

/// A file with this name marks the folder of a run of `quintet judge`.
inline constexpr const char* judge_lock_file = "judge.lock";

/// The sub-folder with each phase's example logs, which are part of the repository.
inline constexpr const char* examples_folder = "examples";

/// The sub-folder with the runs of `make demo`.
inline constexpr const char* demo_folder = "demo";

struct FoundRuns {
  std::vector<RunShare> runs;
  /// Notes for the user: which operations were left out, and in which runs the servers started with
  /// new data several times.
  std::vector<std::string> notes;
  /// The folders `script` and `demo` that were not read, in that order.
  std::vector<std::string> passed_over;
};

/// Finds the runs by reading all logs once or twice. Memory grows only with the number of
/// operations in clients' logs.
FoundRuns find_runs(const std::vector<std::string>& folders);

}  // namespace kv::logs
