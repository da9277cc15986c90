// The checks that `quintet ctl` makes before it requests a change of the cluster, and afterwards.
//
// The replicas enforce what safety needs. These checks catch an operator's mistakes early, and
// say what to do. Nothing here does I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/replica/members/members.h"
#include "tools/remote/cluster_view.h"

namespace kv::remote {

enum class ChangeVerb : std::uint8_t { add, remove, replace, transfer, upgrade };

/// A change, as the operator has typed it.
struct ChangeRequest {
  ChangeVerb verb = ChangeVerb::add;
  NodeId node;
  /// For add and replace: the node's RPC address. If it is empty, the member list's address
  /// applies.
  std::string address;
  /// For upgrade: the new feature level. 0 means the highest level that all members support.
  FeatureLevel level = 0;
  /// Only in phase 3: the operator confirms that all silent members are dead.
  bool force = false;
  /// How long the change may make no progress. If it is absent, the defaults in cluster_change.h
  /// apply.
  std::optional<Duration> timeout;
};

/// A reason not to request the change.
struct Objection {
  std::string why;
  /// The objection may go away by itself, for example when a process has started or an election has
  /// ended.
  bool may_pass = false;
  /// The node's port is open, but the node does not answer. On a slow disk, a start can take long.
  bool may_be_starting = false;
};

/// Returns a temporary objection for a node that has not answered a status request. `silent` is the
/// result of that request.
Objection until_it_answers(const Probe& silent, std::string why);

/// Returns the reason why the cluster can't make the change, if there is one.
std::optional<Objection> objection_of_cluster(const ChangeRequest& request,
                                              const ClusterView& view);
/// Objects if the node to remove or replace is not a member. The replicas themselves would answer
/// ok to a mistyped node number.
std::optional<Objection> objection_to_stranger(const ChangeRequest& request,
                                               const ClusterView& view);

/// For add and replace: returns the address at which the new replica must answer, or an empty
/// string if no address is known.
std::string newcomer_address(const ChangeRequest& request, const ClusterView& view);
/// Returns the reason why a process can't join as the requested node, if there is one. `newcomer`
/// is the result of asking that process for its status.
std::optional<Objection> objection_to_newcomer(const ChangeRequest& request,
                                               const ClusterView& view, const Probe& newcomer);

struct SupportedLevel {
  /// The highest feature level that all members support, or 0 if a member does not answer.
  FeatureLevel by_all = 0;
  /// A sentence that names the members with the lowest level. It is empty if no member supports a
  /// higher level.
  std::string held_back_by;
};
SupportedLevel supported_level(const ClusterView& view);

/// Whether the cluster shows the result of `change`.
bool shows_result(const MemberChange& change, const ClusterView& view);
/// Returns the reason why this member does not serve yet, if there is one. A full store does not
/// count, because it is full on all members.
std::optional<std::string> why_not_serving(NodeId node, const ClusterView& view);

}  // namespace kv::remote
