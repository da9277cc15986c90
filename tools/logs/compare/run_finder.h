// Finds the runs in folders of logs, and what belongs to each.
//
// A run is a sub-folder called phase…, judge… or etcd, or else the folder itself. Its servers' logs
// lie in it. Its clients' logs can lie anywhere in the given folders: see ClientJoin. Servers in a
// sub-folder with another name are a run if a client's log outside that sub-folder talked to them.
// `before` and `close_up` never are. `examples` is not even read. A start by hand without an
// operation is no run either: the run that it has moved to `before` takes its place.
#pragma once

#include <string>
#include <vector>

#include "tools/logs/run_share.h"

namespace kv::logs {

/// It marks the folder of a run of `quintet judge`.
inline constexpr const char* judge_lock_file = "judge.lock";

/// The sub-folder with the committed logs of each phase.
inline constexpr const char* examples_folder = "examples";

struct FoundRun {
  std::string name;
  std::string folder;
  RunShare share;
};

struct FoundRuns {
  std::vector<FoundRun> runs;
  /// For people: which operations were left out, and which runs have several stores.
  std::vector<std::string> notes;
};

/// Reads all logs once or twice. Memory grows with the operations of clients' logs only.
FoundRuns find_runs(const std::vector<std::string>& folders);

}  // namespace kv::logs
