// A scene is one block of the text that `quintet run` shows: an operation with its messages, an
// election, or one sentence about a fault. A scene consists of claims, each of which is one
// statement that the logs prove. step_words.h turns the claims into words.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/files/log_time.h"
#include "tools/logs/model/cluster_state.h"
#include "tools/logs/model/message.h"

namespace kv::logs {

/// Messages to different nodes count as one broadcast if they leave within this time.
inline constexpr Micros broadcast_time_max = 20'000;

/// The kinds of statements that a Claim can make. In the comments below, "the node" is the claim's
/// `from`, and names such as `to` and `count` are its other fields. The tests in tests/claims/
/// check each kind against a simulator.
enum class Fact : std::uint8_t {
  message,  // the node sends a message to `to`
  // Steps between a client and the store:
  connect,
  stub,
  request,
  resend,
  work,
  lock,
  store,
  erase,
  read,
  repetition,  // the node recognizes the write's ID, and does not execute it a second time
  skips,       // the node skips the write, because its ID is too old or belongs to another request
  answer,
  gives_up,      // the client stops waiting
  takes_effect,  // the node executes a write whose client got no OK
  malformed,     // the node drops `count` bytes, or the rest of a connection if `count` is 0
  ignores,       // a client ignores an answer that it did not expect
  // Steps of all replication protocols:
  shares,    // `count` commands share one slot or log index
  own_copy,  // the leader has stored its own copy of the entry
  silent,    // the node was sent a request, and has not answered
  failed,    // the role that `sender` names is dead at the node
  decision,  // the write is chosen or committed, after `nodes` have agreed
  news,      // the node's message tells `to` that the slot is chosen
  apply,
  confirmation,  // a majority has confirmed that the node still leads
  // Two-phase commit:
  abort,
  no_ack,
  inquires,
  blocked,
  commits_at_last,
  aborts_at_last,
  // Elections:
  wins,  // the node wins with `count` votes or promises
  leads,
  steps_down,
  split_vote,  // `nodes` are candidates of one term, and none has won it so far
  adopts,      // the node adopts the value that was accepted in the ballot `text`
  unnoticed,   // `nodes` have accepted the value, but the proposer does not know that
  truncates,
};

/// The outcome of a message, a stored value or an answer.
enum class Fate : std::uint8_t {
  untold,
  late,         // the receiver did not wait for the message
  lost,         // the message has not arrived
  overwritten,  // another write replaced the value before the client had its answer
  received,     // the client received the answer
  abandoned,    // the client has stopped waiting
  conditional,  // the write may have changed nothing
  waited,       // the thread waited for a lock
  enough,       // a node is silent, but the others form a majority
  too_few,      // a node is silent, and the others form no majority
};

/// One statement that the logs prove. Node 0 is the client.
struct Claim {
  Fact fact = Fact::message;
  Micros at = 0;
  std::uint32_t from = 0;
  std::optional<std::uint32_t> to{};
  Role sender = Role::replica;
  Role receiver = Role::replica;
  MessageKind message = MessageKind::other;
  std::uint64_t number = 0;  // the message's number in the logs

  std::string round{};      // the ballot, term or transaction
  std::uint64_t first = 0;  // the first slot or log index
  std::uint64_t last = 0;   // the last slot or log index; 0: the claim has none
  std::uint32_t count = 0;
  std::uint32_t voters = 0;  // the number of voters, of which `count` have agreed
  /// For a step that needs a majority: how many replies of other nodes it needs. 0: not known.
  std::uint32_t replies_needed = 0;
  NodeSet nodes{};
  Reason reason = Reason::unknown;
  Fate fate = Fate::untold;
  bool on_disk = false;
  std::string name{};       // the name of a message or a result
  std::string transport{};  // "tcp", "udp" or "rpc", for example
  std::string text{};  // depends on `fact`: a key, a thread's name, a title, or a logged reason
  std::optional<std::string> value{};  // the value that a client has read

  Micros since = 0;                  // when a `failed` role died
  std::optional<Micros> shown_at{};  // sorts the claim within its scene instead of `at`, if set
  std::uint32_t cost = 0;            // how many copies of the message count in the scene's cost
};

/// One printed row of a scene. A row joins claims that have the same words: messages from one node
/// or to one node, or a local step that several nodes take.
struct SceneRow {
  Micros at = 0;
  NodeSet from;
  NodeSet to{};  // empty if the row is not a message
  Role sender = Role::replica;
  Role receiver = Role::replica;
  std::string name;
  std::string facts{};        // the details that differ between runs: "slot 2, ballot 2.5.1"
  std::string remark{};       // the meaning of the step
  std::string_view source{};  // the section of the paper that has the rule
  std::string round{};        // the ballot, term or transaction
  /// The number of the attempt, from 1, or 0 if the operation needed only one attempt.
  std::uint32_t attempt = 0;
  bool is_late = false;        // if set, the terminal prints "late" instead of the remark
  std::uint32_t messages = 0;  // how many messages between replicas the row stands for
  std::uint32_t resent = 0;    // how many of those messages were resends
  std::vector<Claim> claims{};
};

struct Scene {
  /// A `warning` comes from a server, and is shown only in the terminal.
  enum class Kind : std::uint8_t { operation, messages, fault, role, leader, notice, warning };

  Kind kind = Kind::operation;
  Micros at = 0;
  std::uint32_t phase = 0;
  bool is_leaderless = false;  // Paxos with --leader none
  std::string title;           // "PUT colour blue", or the whole sentence if the scene has no rows
  std::string postscript{};    // follows the title, in the terminal only: ", in term 2"
  std::vector<Claim> claims{};
  std::uint64_t left_out = 0;  // how many further messages are not shown
  bool catches_up = false;     // the scene shows only how replicas fetch missed log entries

  // The next fields are for a scene about a fault: what has changed, and whether writes are still
  // possible.
  std::optional<Change> change{};
  std::optional<Availability> availability{};
  NodeSet leaders{};  // the leaders just before the fault; also set for an operation

  // The next fields describe an operation.
  std::string op{};
  std::string transport{};  // how the client sent the request, such as "TCP"
  std::uint32_t lead = 0;   // the operation's last leader or coordinator; 0: not known
  std::uint32_t asked = 0;  // the node to which the client sent its last request
  bool writes = false;
  bool has_succeeded = false;  // the last answer was ok, not_found or conflict
  /// The operation succeeded, all replicas answered, and nothing was sent twice.
  bool is_usual = false;
  bool has_cost = false;       // `messages` and `syncs` are valid, because the logs have all steps
  std::uint32_t messages = 0;  // how many messages between replicas the operation caused
  std::uint32_t resent = 0;    // how many of them were copies of a request or of a reply
  std::uint32_t syncs = 0;

  bool has_rows() const { return kind == Kind::operation || kind == Kind::messages; }
};

/// Returns the claim that this message was sent.
Claim claim_of(const Message& message);
/// Returns the claim that `fact` holds for the line's node, at the line's time and in its round.
Claim claim_of(Fact fact, const Step& step, Role role);
/// Returns the claim for an `adopt`, `truncate`, `step_down` or `follow` line.
Claim claim_of_election(const Step& step);
/// Returns the claim for a `leader` line. The election has begun at `begin`.
Claim claim_of_victory(const Step& step, const ClusterState& cluster, Micros begin);
/// Sets `voters` and `replies_needed` of a step for which the node has collected a majority since
/// `begin`. Both stay 0 while the members change, because no single number would be true.
void set_quorum(Claim& claim, const Voters& voters, const Timeline& timeline, Micros begin);

/// Appends the row, or merges it into an earlier row that has the same words and the same sender or
/// receiver. A merge moves the step up, so rows are not merged if a row between them may have
/// caused the step. A resend of a message is merged even then.
void add_row(std::vector<SceneRow>& rows, SceneRow row);

}  // namespace kv::logs
