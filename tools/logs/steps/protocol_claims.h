// The claims about an operation between its request and its answer, in phases 3 to 5: which
// messages and syncs it has caused, and who did not answer.
#pragma once

#include "tools/logs/steps/logged_operation.h"
#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// Adds the claims, unsorted. The scene's `asked`, `writes` and `has_succeeded` must be set. The
/// function sets `lead`, `syncs` and `has_cost`, and clears `is_usual` if a replica was silent.
void add_protocol_claims(const OperationSteps& steps, Scene& scene);

/// Replaces the generic role `replica` in each claim by the role that the node had at that time.
void find_roles(const ClusterState& cluster, Scene& scene);

}  // namespace kv::logs
