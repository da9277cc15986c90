// Finds the runs in folders of logs, and the files and operations that belong to each run.
//
// A run is a sub-folder called phase…, judge… or etcd. Without such sub-folders, the folder itself
// is the run. A run's folder holds its servers' logs, but its clients' logs can lie anywhere in the
// given folders; see ClientJoin.
//
// A sub-folder with another name is a run only if its servers were used by a client whose log lies
// outside that sub-folder. `before` and `close_up` are never runs, and `examples` is not read at
// all. Starting a run by hand moves the previous run to `before`. Until the new run has an
// operation, the previous run is shown in its place.
#pragma once

#include <string>
#include <vector>

#include "tools/logs/run_share.h"

namespace kv::logs {

/// A file with this name marks the folder of a run of `quintet judge`.
inline constexpr const char* judge_lock_file = "judge.lock";

/// The sub-folder with each phase's example logs, which are part of the repository.
inline constexpr const char* examples_folder = "examples";

struct FoundRun {
  std::string name;
  std::string folder;
  RunShare share;
};

struct FoundRuns {
  std::vector<FoundRun> runs;
  /// Notes for the user: which operations were left out, and in which runs the servers started with
  /// new data several times.
  std::vector<std::string> notes;
};

/// Finds the runs by reading all logs once or twice. Memory grows only with the number of
/// operations in clients' logs.
FoundRuns find_runs(const std::vector<std::string>& folders);

}  // namespace kv::logs
