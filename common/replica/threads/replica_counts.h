// The counters of a ReplicaHost. The thread that runs a turn writes them, and any thread reads
// them.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string>

#include "common/core/ids.h"
#include "common/kv/command.h"
#include "common/os/counter.h"

namespace kv::host {

struct ReplicaCounts {
  static constexpr std::size_t statuses = static_cast<std::size_t>(last_of(Status{})) + 1;
  /// Nodes with lower numbers are counted separately.
  static constexpr std::uint32_t nodes_max = 64;

  struct Peer {
    Counter messages_sent;
    Counter bytes_sent;
    Counter messages_received;
    Counter bytes_received;
  };

  Counter requests;                       // accepted
  std::atomic<std::uint64_t> refused{0};  // refused; any thread writes it
  std::array<Counter, statuses> answers;  // to accepted requests
  Counter pings;                          // of the accepted requests; changes of members count too
  Counter records;
  Counter record_bytes;
  Counter snapshots;
  Counter messages_dropped;  // peers' messages that exceeded the inbox's byte limit
  std::array<Peer, nodes_max> peers;

  // Clients' writes, and the part of the sent messages, bytes and syncs that writes have caused.
  Counter write_requests;
  Counter write_messages;
  Counter write_bytes;
  Counter write_syncs;

  // The current state.
  Counter requests_open;     // accepted and not answered
  Counter requests_waiting;  // of these, not yet passed to the Replica
  Counter batches_withheld;  // turns whose sends and answers wait for their records

  Counter writes_overloaded;  // writes that waited in vain, because the cluster was overloaded

  /// Entry 0 is for all nodes from nodes_max on.
  Peer& peer(NodeId node) { return peers[node.value < nodes_max ? node.value : 0]; }
  std::uint64_t answered() const;
  /// Sums a counter over all peers.
  std::uint64_t sum(Counter Peer::*of) const;
  /// This count rises with every event that makes a line of totals worthwhile.
  std::uint64_t activity() const;
};

/// `event=totals requests=… answers=… messages_sent=… …`: all counts since the start.
std::string totals_line(const ReplicaCounts& counts, std::uint64_t syncs);

}  // namespace kv::host
