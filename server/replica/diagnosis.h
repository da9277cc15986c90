// Explains to clients and operators which replicas are missing, why, and what to do. These
// functions do no I/O and read no clock.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/replica/members/members.h"
#include "server/replica/peers/peer_contact.h"
#include "server/replica/replica_program.h"

namespace kv::server {

/// The settings of a replica that stay the same while it runs.
struct ReplicaSetup {
  NodeId self;
  Quorum quorum = Quorum::none;
  Duration silence_max = std::chrono::seconds{1};  // a peer silent this long is missing
  bool joins = false;
  std::string listens;  // the replica's RPC address, or "off"
  /// This replica's address in --peers if that may not match `listens`, and otherwise empty.
  std::string address;
  std::string data;             // the data directory
  bool probes = true;           // whether it tests its health with reads (health_history.h)
  std::string restored_from{};  // the backup that its directory came from; empty: none
};

/// One line of advice for the operator's terminal.
struct Advice {
  std::string subject;  // for example "replica 3"
  std::string kind;     // distinguishes the problems of one subject; empty: the subject is fine
  std::string text;
  /// If too few replicas answer, these are the replicas that don't.
  std::vector<NodeId> missing{};
};

/// Returns log fields such as `event=advice why=… about=quorum missing=4,5`.
std::string log_fields_of(const Advice& advice);

/// Fails if the replica could not start because its data needs a higher feature level than this
/// program supports.
Result<> accept_data(const std::string& directory, const MemberList& members);

/// Returns the current outage. Its reason is empty if enough replicas answer, or if this replica is
/// not a member.
host::Outage outage_of(const ReplicaSetup& setup, const MemberList& members,
                       const PeerContacts& contacts, Instant now);

/// The replica's own state at the moment when it judges its peers.
struct OwnState {
  Instant now{};
  Instant awake_since{};  // the replica's start, or the end of its last pause
  bool serving = false;   // the protocol expects a write to succeed
};

/// Returns why the other voters would delay a write, even if there is no outage yet.
std::optional<std::string> why_peers_cannot_write(const ReplicaSetup& setup,
                                                  const MemberList& members,
                                                  const PeerContacts& contacts,
                                                  const OwnState& own);

/// Whether another voter has reported good health without a break for at least `silence_max`.
bool has_healthy_peer(const ReplicaSetup& setup, const MemberList& members,
                      const PeerContacts& contacts, Instant now);

/// Returns advice on every current problem, and an entry with an empty `kind` for each subject that
/// is fine. `serves` says whether a write would succeed.
std::vector<Advice> advice_for(const ReplicaSetup& setup, const MemberList& members,
                               const PeerContacts& contacts, bool serves, Instant now);

}  // namespace kv::server
