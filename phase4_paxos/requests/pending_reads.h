// The reads that wait at a leader. The answer to a read is a slot: a replica that has applied it
// may answer its client. Raft calls this the read index.
//
// Another leader may have had newer values chosen. So a majority must confirm the ballot after the
// read came, unless the leader holds a lease (lease.h). All waiting reads share one round of
// heartbeats. Reads that come during a round wait for the next one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/core/ids.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/leader/heartbeats.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/quorums.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

class PendingReads {
 public:
  /// Further reads are dropped, and their frontends ask again.
  static constexpr std::size_t waiting_max = 4096;

  void add(NodeId from, const ReadAsk& ask);
  /// Whether serve() has something to do.
  bool is_due(Instant now, const ProposerView& leader, const Lease& lease) const;
  /// Answers the waiting reads under a lease, or else begins their round.
  void serve(Instant now, const ProposerView& leader, Heartbeats& heartbeats, RoleOutput& output);
  /// Answers the reads of the round if this completes a majority.
  void on_confirmed(VoterSet who, std::uint64_t round, const Quorums& quorums, Slot chosen,
                    RoleOutput& output);
  /// The ballot has ended. The reads of its round wait again.
  void abandon_round();
  void clear();

  /// Whether there are reads that no round covers yet.
  bool has_waiting() const { return !waiting_.empty(); }

 private:
  struct Read {
    NodeId from;
    ReadAsk ask;
  };
  struct Round {
    Confirmations confirmations;
    Slot slot;
    std::vector<Read> reads;
  };

  static void answer(const std::vector<Read>& reads, Slot slot, RoleOutput& output);

  std::vector<Read> waiting_;
  std::optional<Round> round_;
};

}  // namespace kv::paxos
