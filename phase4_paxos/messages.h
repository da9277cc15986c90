// Includes all messages between replicas, and all records. Read paper_messages.h first.
//
// paper_messages.h
//   Prepare           proposer → acceptors  phase 1: promise to accept no lower ballot
//   Promise           acceptor → proposer   the promise, and what the acceptor has accepted
//   Accept            proposer → acceptors  phase 2: accept this value in this slot
//                              → learners   the value, and what is chosen by now
//   Accepted          acceptor → proposer   the acceptance is durable
//   Refused           acceptor → proposer   it promised a greater ballot, or another proposer leads
// messages/leadership.h
//   Heartbeat         proposer → all roles  what is chosen; please confirm the ballot
//   Confirmed         acceptor → proposer   it has promised nothing newer
//   LongPromise       acceptor → proposers  a long Promise follows: wait for it
//   Offer             proposer → proposers  who can take over from this leader?
//   Willing/Stopping  proposer → proposer   the sender can; the sender is about to stop
//   HandOver          proposer → all roles  the leader has stepped down for that successor
// messages/clients.h
//   Forward           frontend → proposer   commands of clients
//   ReadAsk/At        frontend ↔ proposer   which slot must be applied to answer a read
// messages/catch_up.h
//   Learn(ed)         learner ↔ learner     what was chosen in missed slots
//   SnapshotAsk/Chunk learner ↔ learner     the whole state, if those values are gone
//   RecoverAsk/Tell   acceptor ↔ acceptor   one lost its memory, the other tells what it remembers
//   JoinRequest       replica → replica     a node wants to become a member
//
// Logs call ReadAsk `read_query`, and ReadAt `read_grant`.
// messages/records.h has the records, and roles/local_messages.h the messages within a replica.
#pragma once

#include "phase4_paxos/messages/catch_up.h"
#include "phase4_paxos/messages/clients.h"
#include "phase4_paxos/messages/leadership.h"
#include "phase4_paxos/messages/records.h"
