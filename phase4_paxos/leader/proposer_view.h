// Read-only access to a proposer's state, for the classes that do what the paper leaves out. Only
// the class Proposer changes that state. A view is valid for one call.
#pragma once

#include "common/core/ids.h"
#include "common/core/time.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/leader/failure_detector.h"
#include "phase4_paxos/leader/learner_progress.h"
#include "phase4_paxos/messages/leadership.h"
#include "phase4_paxos/quorums.h"

namespace kv::paxos {

struct ProposerView {
  NodeId self;
  bool is_preparing = false;
  bool is_leading = false;
  const Ballot& ballot;  // this proposer's latest ballot
  const Ballot& leader;  // the greatest ballot known to lead
  const Quorums& quorums;
  const FailureDetector& acceptors;
  const LearnerProgress& learner;
  Slot chosen;
  Slot adopted_end;     // up to here, earlier leaders may have had values chosen
  Slot window_end;      // the voters are known up to here
  Instant leads_since;  // if it leads: the acceptors' silence counts from this time

  /// A heartbeat that says what is chosen, and asks for no answer.
  Heartbeat chosen_notice() const {
    return {.ballot = ballot,
            .chosen = chosen,
            .round = 0,
            .at = learner.checksum_slot(),
            .checksum = learner.checksum()};
  }
};

}  // namespace kv::paxos
