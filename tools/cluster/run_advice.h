// Fits a message to `quintet run`. A server advises the operator who has chosen its ports, peers
// and directory. `quintet run` chooses those itself, and rejects their flags.
#pragma once

#include <string>
#include <string_view>

#include "tools/cluster/by_hand.h"
#include "tools/cluster/cluster_plan.h"

namespace kv::cluster {

/// Keeps the first clause, which says what happened. Drops each later one that names a rejected
/// flag or deletes one replica's data, but keeps its command of `quintet ctl`.
std::string without_operators_advice(std::string_view message);

/// The same for the reason why the run can't start. It adds the remedy that `quintet run` has.
std::string start_failure_by_hand(std::string_view why, const Plan& plan,
                                  const FolderState& folder);

/// What to do about the cluster that runs in `dir` and is in the way. That is `usual_advice`,
/// unless Ctrl-Z has suspended the cluster: then it neither serves nor gets Ctrl-C, and the advice
/// is `fg`.
std::string advice_on_cluster_in(const std::string& dir, std::string_view usual_advice);

}  // namespace kv::cluster
