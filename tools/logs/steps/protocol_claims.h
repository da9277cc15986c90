// Finds the claims (statements that the logs prove) about an operation of phases 3 to 5, between
// its request and its answer: which messages and syncs it caused, and which replicas did not
// answer.
#pragma once

#include "tools/logs/steps/logged_operation.h"
#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// Adds the operation's claims to `scene`, unsorted. The caller must have set the scene's `asked`,
/// `writes` and `has_succeeded`. The function sets `lead`, `syncs` and `has_cost`, and clears
/// `is_usual` if a replica did not answer.
void add_protocol_claims(const OperationSteps& steps, Scene& scene);

/// Replaces the generic role `replica` in each claim by the role that the node had at that time.
void find_roles(const ClusterState& cluster, Scene& scene);

}  // namespace kv::logs
