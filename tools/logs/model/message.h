// The messages between replicas: what each kind means, and what one of them carries.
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

/// Why replicas exchange a message. A scene gets its title from the first topic in this order.
enum class StepTopic : std::uint8_t {
  election,
  members,
  catch_up,
  other,
  operation,  // for writes
  idle,       // heartbeats and the like: they matter only if an operation waits for them
};

/// Why a replica refuses a request, or a leader gives up.
enum class Reason : std::uint8_t {
  unknown,
  // A vote of two-phase commit:
  busy,
  refused,
  diverged,
  withdrawn,
  no_room,
  // Raft's voters and followers:
  old_term,
  old_log,
  has_voted,
  has_leader,
  mismatch,
  // Leaders, and the acceptors of Paxos:
  higher_round,
  no_majority,
  own_disk_hangs,
  no_member,
};
/// From the field `why` or `says`.
Reason reason_named(std::string_view value);

/// The slots or log indexes that a line names.
struct Places {
  std::uint64_t first = 0;
  std::uint64_t last = 0;     // 0: none
  std::string_view ranges{};  // "1-3,5-5" if some between the two are missing

  bool has(std::uint64_t place) const;
};
/// Those of an `accepted` or `acknowledged`.
Places places_agreed_in(const Step& step);

/// From its `send` line, its `receive` line, or both. It refers to the first of them.
struct Message {
  MessageKind kind = MessageKind::other;
  StepTopic topic = StepTopic::other;
  std::string_view name{};  // in the log
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  Role sender = Role::replica;    // in which role the node sends it
  Role receiver = Role::replica;  // to which role it is addressed
  std::uint64_t number = 0;
  const Step* line = nullptr;
  std::optional<Micros> arrived_at{};

  std::string_view round{};     // its ballot, term or transaction
  Places places{};              // that it carries, confirms or refuses
  std::uint64_t chosen = 0;     // Paxos: all slots up to here are chosen
  std::uint64_t heartbeat = 0;  // the number of the leader's heartbeat; 0: it needs no reply
  Reason reason = Reason::unknown;

  /// The time of its arrival if its sender has logged nothing.
  Micros sent_at() const { return line->at; }
  bool arrived_by(Micros at) const { return arrived_at && *arrived_at <= at; }
  /// The replica that fetches what it has missed with this message; 0: it is no such message.
  std::uint32_t fetcher() const;

  /// A message of two-phase commit has many items. Returns the one about this transaction.
  std::optional<Message> item_about(std::string_view transaction) const;
  /// Whether a `forward` of two-phase commit has this operation. An empty `op`: one without an ID.
  bool forwards(std::string_view op) const;
};

/// Nothing if the step is neither `send` nor `receive`, or if it names no message. In two-phase
/// commit it has the first item.
std::optional<Message> message_of(const Step& step);

/// In the order of sending. A message that arrives twice has its first arrival.
std::vector<Message> messages_in(StepWindow steps);

}  // namespace kv::logs
