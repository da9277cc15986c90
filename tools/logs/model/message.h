// The messages between replicas: the meaning of each kind, and the contents of one message.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "tools/logs/model/fault.h"
#include "tools/logs/model/step.h"

namespace kv::logs {

enum class MessageKind : std::uint8_t {
  other,
  // Several protocols:
  forward,
  forward_reply,
  read_query,
  read_grant,
  heartbeat,
  confirmed,
  snapshot_chunk,
  // Two-phase commit:
  vote_request,
  vote_yes,
  vote_no,
  commit,
  abort,
  ack,
  inquire,
  members_proposal,
  members_promise,
  members_news,
  // Paxos:
  prepare,
  promise,
  long_promise,
  refused,
  accept,
  accepted,
  learn,
  learned,
  snapshot_ask,
  recover_ask,
  recover_tell,
  // Raft:
  pre_vote,
  pre_vote_granted,
  pre_vote_refused,
  request_vote,
  vote_granted,
  vote_refused,
  append_entries,
  appended,
  append_refused,
  timeout_now,
  install_snapshot,
};

/// Why replicas exchange a message. The order of the topics matters. If one block of the
/// step-by-step output has messages of several topics, the topic that comes first in this list
/// gives the block its title.
enum class StepTopic : std::uint8_t {
  election,
  members,
  catch_up,
  other,
  operation,  // the messages of a client's write
  idle,       // heartbeats and similar messages, which matter only if an operation waits for them
};

/// The slots or log indexes that a line names.
struct IndexSet {
  std::uint64_t first = 0;
  std::uint64_t last = 0;  // 0: the line names no slot or index
  /// If some numbers from `first` to `last` are missing, this lists the ranges that are present,
  /// such as "1-3,5-5". Otherwise it is empty.
  std::string_view ranges{};

  bool has(std::uint64_t index) const;
};
/// Returns the slots or log indexes that a step inside a node is about.
IndexSet indexes_in(const Step& step);

/// One message, built from its `send` line, its `receive` line, or both. The struct holds pointers
/// into the earlier of these lines, so that line must outlive the struct.
struct Message {
  MessageKind kind = MessageKind::other;
  StepTopic topic = StepTopic::other;
  std::string_view name{};  // as written in the log
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  Role sender = Role::replica;    // the role that sends the message
  Role receiver = Role::replica;  // the role to which the message is addressed
  std::uint64_t number = 0;
  const Step* line = nullptr;
  std::optional<Micros> arrived_at{};

  std::string_view round{};  // the message's ballot, term or transaction ID
  IndexSet indexes{};        // the slots or indexes that the message carries, confirms or refuses
  /// Paxos: the message says that all slots up to this one are chosen.
  std::uint64_t chosen = 0;
  std::uint64_t heartbeat = 0;  // the number of the leader's heartbeat round; 0: no reply is needed
  Reason reason = Reason::unknown;

  /// The time of sending. If the sender did not log the message, this is the time of its arrival.
  Micros sent_at() const { return line->at; }
  bool arrived_by(Micros at) const { return arrived_at && *arrived_at <= at; }
  /// For a catch-up message, returns the replica that is catching up. Otherwise returns 0.
  std::uint32_t fetcher() const;

  /// One message of two-phase commit can carry items about many transactions. Returns the item
  /// about `transaction`, or nothing if the message has no such item.
  std::optional<Message> item_about(std::string_view transaction) const;
  /// Whether this is a `forward` of two-phase commit that carries the operation `op`. An empty `op`
  /// stands for an operation without an ID.
  bool forwards(std::string_view op) const;
};

/// Parses a `send` or `receive` line. Returns nothing for other lines, and for lines without a
/// message name. In two-phase commit, the result describes the message's first item.
std::optional<Message> message_of(const Step& step);

/// Returns the messages in the order of sending. If a message arrives twice, its first arrival
/// counts.
std::vector<Message> messages_in(StepWindow steps);

}  // namespace kv::logs
