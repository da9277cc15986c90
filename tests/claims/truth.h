// What has really happened in a simulated run: from its replicas, disks and network, and never from
// its log.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/checker/operation.h"
#include "common/sim/protocol.h"
#include "tools/logs/steps/scene.h"

namespace kv::claims {

using logs::Micros;

/// The time that a simulator's log has for the start of its run.
inline constexpr Micros run_start = 946'684'800'000'000;

/// What a message says. One of two-phase commit has an item for each transaction.
struct Item {
  logs::MessageKind kind = logs::MessageKind::other;
  std::string round{};
  std::vector<std::pair<std::uint64_t, std::uint64_t>> positions{};  // from first to last
  std::uint64_t chosen = 0;
  logs::Reason reason = logs::Reason::unknown;
  std::pair<std::uint64_t, std::uint64_t> log_end{};  // term and index that a request of Raft names
  bool counts = true;                                 // false: its sender's disk may not vote

  bool has(std::uint64_t position) const;
};

struct Sent {
  Micros at = 0;
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  std::vector<Item> items;
  std::optional<Micros> arrived_at{};
};

/// A decision needs a majority of each list. There are several while the members change.
using Voters = std::vector<logs::NodeSet>;

struct NodeState {
  bool is_up = false;
  std::set<logs::Role> dead_roles{};
  bool is_waiting = false;  // its roles start when it may vote
  bool leads = false;
  bool is_candidate = false;
  std::string round{};
  std::uint64_t applied = 0;
  std::uint64_t truncations = 0;
  std::size_t in_doubt = 0;
  std::pair<std::uint64_t, std::uint64_t> log_end{};
  Voters voters{};
  std::uint64_t list = 0;  // two-phase commit: their version

  bool operator==(const NodeState&) const = default;
};

/// A slot with its ballot, a log index with its term, or 0 with a transaction.
using LogPosition = std::pair<std::uint64_t, std::string>;

/// A slot's value, an entry, or a transaction.
struct Proposal {
  std::vector<std::string> operations{};  // the ID of each command; empty for one without
  Bytes bytes{};
  Micros at = 0;
};

enum class Record : std::uint8_t { entry, vote, prepared, decided, committed, aborted };
/// The position of a vote is its candidate and term, or in Paxos 0 and the promised ballot.
using RecordOfNode = std::tuple<std::uint32_t, Record, LogPosition>;

/// An operation as its client has seen it.
struct Call {
  checker::Operation operation;
  logs::Interval when;  // it ends at INT64_MAX if its outcome is unknown
};

struct Truth {
  std::uint32_t phase = 0;
  std::uint32_t nodes = 0;
  bool is_leaderless = false;
  bool is_diskless = false;
  bool has_leases = false;
  std::map<std::uint64_t, Sent> sent{};                        // by number
  std::multiset<std::pair<Micros, std::uint32_t>> arrivals{};  // with their nodes
  std::map<std::uint64_t, logs::NodeSet> acceptors{};          // Paxos: from that slot on
  std::map<std::uint32_t, std::vector<std::pair<Micros, NodeState>>> states{};
  std::map<RecordOfNode, Micros> written{};
  std::map<RecordOfNode, Micros> durable{};
  std::map<LogPosition, Proposal> proposals{};
  std::map<LogPosition, std::string>
      leaders_entries{};                      // Raft: the term of each entry of each leader
  std::map<LogPosition, Micros> committed{};  // Raft: each index, with its time
  std::map<std::pair<Micros, logs::NodeLinks::value_type>, bool> cuts{};  // whether it begins
  std::vector<Call> history{};
  std::multimap<std::string, std::size_t> calls{};  // by ID: indexes in the history
  std::uint64_t damaged_frames = 0;

  /// The voters of the claim's slot, or else those that its node has in that microsecond.
  std::vector<Voters> voters_for(const logs::Claim& claim) const;
  bool is_majority(const logs::NodeSet& some, const logs::Claim& claim) const;
  /// Whether they are enough to confirm a read of this leader, at some moment of that time.
  bool can_confirm(const logs::NodeSet& some, std::uint32_t leader,
                   const logs::Interval& when) const;
  /// A removed proposer of Paxos gets its majority and gives up in one step, so no state shows
  /// that. Without a leader, a proposer does the same if an acceptor then refuses it.
  bool won_while_leaving(std::uint32_t node, const std::string& ballot, Micros by) const;
  /// Two-phase commit: each other member has its yes on disk.
  bool has_all_votes(const logs::Claim& decision) const;
  /// The same: its node takes a new list now. That ends the transactions of a lost coordinator.
  bool changes_members(const logs::Claim& claim) const;
  template <typename Fits>
  logs::NodeSet nodes_that(Fits fits) const {
    logs::NodeSet found;
    for (std::uint32_t node = 1; node <= nodes; ++node) {
      if (fits(node)) {
        found.insert(node);
      }
    }
    return found;
  }
  /// Whether the node is in such a state at some moment of that time.
  template <typename Fits>
  bool was(std::uint32_t node, const logs::Interval& when, Fits fits) const {
    const auto& all = states.at(node);
    for (std::size_t i = 0; i < all.size() && all[i].first <= when.end; ++i) {
      if ((i + 1 == all.size() || all[i + 1].first >= when.begin) && fits(all[i].second)) {
        return true;
      }
    }
    return false;
  }
  bool has_written(std::uint32_t node, Record kind, const LogPosition& position, Micros by) const;
  bool has_on_disk(std::uint32_t node, Record kind, const LogPosition& position, Micros by) const;
  /// Whether that slot, entry or transaction is chosen or committed by then.
  bool is_decided(const LogPosition& position, Micros by) const;
  /// What counts for the slot or index that this leader decides on.
  LogPosition position_decided(std::uint64_t position, const std::string& round) const;
};

/// Reads the bytes and replicas of one protocol.
struct Decoder {
  std::vector<Item> (*items_in)(ByteView message, Micros at, Truth& truth);
  std::vector<std::pair<Record, LogPosition>> (*facts_in)(ByteView record, Micros at, Truth& truth);
  NodeState (*state_of)(const Replica& replica, Micros at, Truth& truth);
};
Decoder decoder_of(std::uint32_t phase);

}  // namespace kv::claims
