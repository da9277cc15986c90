// The counters of a ReplicaHost. The thread that currently runs the host's loop writes them, and
// any thread reads them.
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
  /// Nodes whose numbers are below this limit have their own counters.
  static constexpr std::uint32_t nodes_max = 64;

  struct Peer {
    Counter messages_sent;
    Counter bytes_sent;
    Counter messages_received;
    Counter bytes_received;
  };

  Counter requests;                       // requests that were accepted
  std::atomic<std::uint64_t> refused{0};  // requests that were refused; any thread writes it
  std::array<Counter, statuses> answers;  // answers to accepted requests, by status
  Counter pings;                          // accepted pings and changes of members
  Counter records;
  Counter record_bytes;
  Counter snapshots;
  Counter messages_dropped;  // peers' messages that exceeded the inbox's byte limit
  std::array<Peer, nodes_max> peers;

  // The number of clients' writes, and the messages, bytes and syncs that those writes have caused.
  Counter write_requests;
  Counter write_messages;
  Counter write_bytes;
  Counter write_syncs;

  // The next counters show current values, which can fall as well as rise.
  Counter requests_open;     // accepted and not answered
  Counter requests_waiting;  // open requests that the Replica has not received yet
  /// Turns of the host's loop whose messages and answers still wait for a sync.
  Counter batches_withheld;

  Counter writes_overloaded;  // writes refused because the cluster was overloaded

  /// Returns the counters of `node`. All nodes from nodes_max on share entry 0.
  Peer& peer(NodeId node) { return peers[node.value < nodes_max ? node.value : 0]; }
  std::uint64_t answered() const;
  /// Sums a counter over all peers.
  std::uint64_t sum(Counter Peer::* of) const;
  /// Returns a number that rises with every event after which the totals should be logged again.
  std::uint64_t activity() const;
};

/// Returns the log line with all counters since the start: `event=totals requests=… answers=…
/// messages_sent=… …`.
std::string totals_line(const ReplicaCounts& counts, std::uint64_t syncs);

}  // namespace kv::host
