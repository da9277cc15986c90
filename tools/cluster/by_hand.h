// The cluster that a person runs by hand, with `quintet run`: its folder, how other commands find
// it, and what it tells the person to type next.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "tools/cluster/cluster_plan.h"

namespace kv::cluster {

/// Phase 4's --fail for durable acceptors, unless the person gives one. An acceptor fails about
/// every other second, and a majority is down for 0.2 % of the time.
inline constexpr std::string_view acceptor_failures = "acceptor=8s:500ms";

/// Whether diskless acceptors run without --fail. AcceptorFailures then takes its place.
bool is_diskless_without_fail(const Plan& plan);

/// logs/phase4_paxos, and so on.
std::string by_hand_folder(host::Phase phase);

/// The folders in which such a cluster runs now: under logs/ here, or else under logs/ of the
/// tree in which this program was built.
std::vector<std::string> running_by_hand();

struct FolderState {
  bool continues = false;  // the replicas find the data of the last run
  std::string moved_to;    // where the files of an earlier run are now; empty if there were none
};

/// A run lasts as long as its data. So replicas continue the last run by hand, unless `fresh` is
/// set or its acceptors were diskless. The files of any other run move to before/PHASE beside the
/// folder, or to before/PHASE-idle if it had no operation. What was in before/PHASE waits in
/// before/PHASE-older. Files that no run has made stay where they are. The folder must exist.
Result<FolderState> prepare_folder(const Plan& plan, bool fresh);

/// Call it at the run's first operation. Only then does before/PHASE-older go.
Result<> mark_as_used(const std::string& dir);

/// Undoes prepare_folder() after the servers refused their flags, so that a mistyped flag does not
/// replace the earlier run.
Result<> restore_folder(const Plan& plan, const FolderState& folder);

/// The ports that the course uses, for a terminal. All ports of a node don't fit into one line.
std::string course_ports_text(const Plan& plan, const std::vector<NodeId>& members);

/// Lines for the person, once the cluster is ready. With the ports, they fit into 24 rows.
std::string what_to_type_next(const Plan& plan, const FolderState& folder);

}  // namespace kv::cluster
