// Says in words which replicas are missing, why, and what to do: for clients and for the terminal.
// These functions are told everything, including the time.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/replica/members/members.h"
#include "common/replica/threads/replica_host.h"
#include "replica_server/peers/peer_contact.h"
#include "replica_server/replica_program.h"

namespace kv::rpc {

/// What stays the same while a replica runs.
struct ReplicaSetup {
  NodeId self;
  Quorum quorum = Quorum::none;
  Duration silence_max = std::chrono::seconds{1};  // then a peer counts as missing
  bool joins = false;
  std::string listens;          // the address of its RPC, or "off"
  std::string address;          // its own entry in --peers, if that may be a mistake; else empty
  std::string data;             // its directory
  bool probes = true;           // whether it tests its health with reads (health_history.h)
  std::string restored_from{};  // the backup of its directory; empty: none
};

/// One line for the terminal.
struct Advice {
  std::string subject;  // for example "replica 3"
  std::string kind;     // tells the troubles of one subject apart; empty: the subject is well
  std::string text;
  std::vector<NodeId> missing{};  // if too few replicas answer: the others
};

/// `event=advice why=… about=quorum missing=4,5`
std::string log_fields_of(const Advice& advice);

/// An error if the replica has not started, because its data needs a higher feature level.
Result<> accept_data(const std::string& directory, const MemberList& members);

/// Empty if enough replicas answer, or if this replica is no member.
host::Outage outage_of(const ReplicaSetup& setup, const MemberList& members,
                       const PeerContacts& contacts, Instant now);

/// What a replica knows of itself when it judges its peers.
struct OwnState {
  Instant now{};
  Instant awake_since{};  // its start, or the end of its last pause
  bool serving = false;   // as far as its protocol knows
};

/// Why the other voters would hold up a write, even if there is no outage yet. Empty if they would
/// not.
std::string why_peers_cannot_write(const ReplicaSetup& setup, const MemberList& members,
                                   const PeerContacts& contacts, const OwnState& own);

/// Whether another voter has reported for `silence_max` that it is healthy.
bool has_healthy_peer(const ReplicaSetup& setup, const MemberList& members,
                      const PeerContacts& contacts, Instant now);

/// Everything that is wrong now, and everything that is well. `serves`: a write would succeed.
std::vector<Advice> advice_for(const ReplicaSetup& setup, const MemberList& members,
                               const PeerContacts& contacts, bool serves, Instant now);

}  // namespace kv::rpc
