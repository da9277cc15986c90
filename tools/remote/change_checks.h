// What `quintet ctl` checks before it asks for a change, and afterwards.
//
// The replicas enforce what safety needs. These checks catch an operator's mistakes early, and
// say what to do. Nothing here does I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/replica/members/members.h"
#include "tools/remote/cluster_view.h"

namespace kv::remote {

enum class ChangeVerb : std::uint8_t { add, remove, replace, transfer, upgrade };

/// What the operator has typed.
struct ChangeRequest {
  ChangeVerb verb = ChangeVerb::add;
  NodeId node;
  std::string address;     // add, replace: the node's RPC; empty: as in the member list
  FeatureLevel level = 0;  // upgrade; 0: the highest that all members support
  bool force = false;      // phase 3: all silent members are dead
  /// For a change without progress. Nothing: the defaults in cluster_change.h.
  std::optional<Duration> timeout;
};

struct Objection {
  std::string why;
  bool may_pass = false;  // for example when a process has started, or an election has ended
  /// The node's port is open, but it does not answer. On a slow disk, a start can take long.
  bool may_be_starting = false;
};

/// For a probe of the request's node that got no answer.
Objection until_it_answers(const Probe& silent, std::string why);

/// Why the cluster can't make the change.
std::optional<Objection> objection_of_cluster(const ChangeRequest& request,
                                              const ClusterView& view);
/// Objects if there is nothing to remove or replace. Replicas would say ok to a mistyped number.
std::optional<Objection> objection_to_stranger(const ChangeRequest& request,
                                               const ClusterView& view);

/// For add and replace: where the new replica must answer. Empty if nobody knows.
std::string newcomer_address(const ChangeRequest& request, const ClusterView& view);
/// Why the process that gave `newcomer` can't become the node.
std::optional<Objection> objection_to_newcomer(const ChangeRequest& request,
                                               const ClusterView& view, const Probe& newcomer);

struct SupportedLevel {
  FeatureLevel by_all = 0;   // 0: a member does not answer
  std::string held_back_by;  // a sentence; empty: no member supports more
};
SupportedLevel supported_level(const ClusterView& view);

/// Whether the cluster shows the result of `change`.
bool shows_result(const MemberChange& change, const ClusterView& view);
/// Why this member does not serve yet. A full store is no reason: all members have it.
std::optional<std::string> why_not_serving(NodeId node, const ClusterView& view);

}  // namespace kv::remote
