// Finds the runs in folders of logs, and what belongs to each.
//
// A run is a sub-folder called phase…, judge… or etcd. Without such sub-folders, the folder itself
// is the run. A run's folder holds its servers' logs, but its clients' logs can lie anywhere in the
// given folders; see ClientJoin.
//
// A sub-folder with another name is a run if a client that logs outside it talked to its servers.
// `before` and `close_up` are never runs, and `examples` is not read at all. A manually started run
// without an operation is replaced by the previous run, which it has moved to `before`.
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
  /// Notes for people: which operations were left out, and which runs have several stores.
  std::vector<std::string> notes;
};

/// Finds the runs by reading all logs once or twice. Memory grows only with the number of
/// operations in clients' logs.
FoundRuns find_runs(const std::vector<std::string>& folders);

}  // namespace kv::logs
