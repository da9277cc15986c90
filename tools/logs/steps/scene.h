// A scene is one block of the text that `quintet run` shows: an operation with its messages, an
// election, or one sentence about a fault. It consists of claims, which become words last.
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

/// What a claim says of its node `from`. tests/claims/ compares each with a simulator.
enum class Fact : std::uint8_t {
  message,  // it sends one to `to`
  // Between a client and the store:
  connect,
  stub,
  request,
  resend,
  work,
  lock,
  store,
  erase,
  read,
  repetition,  // it does not execute the write, because it knows its ID
  skips,       // the same, because its ID is too old, or was another request's
  answer,
  gives_up,      // the client stops waiting
  takes_effect,  // it executes a write whose client has no OK
  malformed,     // it drops `count` bytes; 0: the rest of a connection
  ignores,       // an answer
  // All protocols:
  shares,    // `count` commands are in that place
  own_copy,  // the leader has the entry too
  silent,    // it was asked, and has not answered
  failed,    // its role `sender` is dead
  decision,  // chosen, or committed, when `nodes` had agreed
  news,      // its message tells `to` that the place is chosen
  apply,
  confirmation,  // a majority has confirmed that it leads
  // Two-phase commit:
  abort,
  no_ack,
  inquires,
  blocked,
  commits_at_last,
  aborts_at_last,
  // Elections:
  wins,  // with `count` votes or promises
  leads,
  steps_down,
  split_vote,  // `nodes` are candidates of one term, and nobody has won it so far
  adopts,      // the value that was accepted in the ballot `text`
  unnoticed,   // `nodes` have accepted the value, and their proposer has not learned that
  truncates,
};

/// What became of a message, a stored value or an answer.
enum class Fate : std::uint8_t {
  untold,
  late,         // its receiver did not wait for it
  lost,         // it has not arrived
  overwritten,  // before its client had the answer
  received,     // by the client
  abandoned,    // the client has stopped waiting
  conditional,  // the write may have changed nothing
  waited,       // for a lock
  enough,       // the others are a majority
  too_few,      // they are not
};

/// One thing that the logs prove. Node 0 is the client.
struct Claim {
  Fact fact = Fact::message;
  Micros at = 0;
  std::uint32_t from = 0;
  std::optional<std::uint32_t> to{};
  Role sender = Role::replica;
  Role receiver = Role::replica;
  MessageKind message = MessageKind::other;
  std::uint64_t number = 0;  // of that message in the logs

  std::string round{};      // its ballot, term or transaction
  std::uint64_t first = 0;  // of its slots or log indexes
  std::uint64_t last = 0;   // 0: it has none
  std::uint32_t count = 0;
  std::uint32_t voters = 0;  // of which `count` have agreed
  NodeSet nodes{};
  Reason reason = Reason::unknown;
  Fate fate = Fate::untold;
  bool on_disk = false;
  std::string name{};                  // of a message or a result
  std::string transport{};             // as in the log
  std::string text{};                  // a key, a thread, a title or a program's own words
  std::optional<std::string> value{};  // that a client has read

  std::optional<Micros> shown_at{};  // if its place in the scene is not that of `at`
  std::uint32_t cost = 0;            // messages between replicas
};

/// Claims with the same words: messages from or to one node, or a step that nodes take alone.
struct SceneRow {
  Micros at = 0;
  NodeSet from;
  NodeSet to{};  // empty: it is no message
  Role sender = Role::replica;
  Role receiver = Role::replica;
  std::string name;
  std::string facts{};         // what differs from run to run: "slot 2, ballot 2.5.1"
  std::string remark{};        // what the step means
  std::string_view source{};   // the rule's place in its paper
  std::string round{};         // its ballot, term or transaction
  std::uint32_t attempt = 0;   // from 1 on, if its operation has several
  bool is_late = false;        // then the terminal says that instead of the remark
  std::uint32_t messages = 0;  // between replicas
  std::uint32_t resent = 0;    // of those
  std::vector<Claim> claims{};
};

struct Scene {
  /// A `warning` is a server's own, and is for the terminal only.
  enum class Kind : std::uint8_t { operation, messages, fault, role, leader, notice, warning };

  Kind kind = Kind::operation;
  Micros at = 0;
  std::uint32_t phase = 0;
  bool is_leaderless = false;  // Paxos with --leader none
  std::string title;           // "PUT colour blue"; or the sentence
  std::string postscript{};    // of a sentence, for the terminal only: ", in term 2"
  std::vector<Claim> claims{};
  std::uint64_t left_out = 0;  // further messages
  bool catches_up = false;     // it shows only how replicas fetch what they have missed

  // What a sentence about a fault claims:
  std::optional<Change> change{};
  std::optional<Availability> availability{};
  NodeSet leaders{};  // just before it; also of an operation

  // Of an operation:
  std::string op{};
  std::string transport{};  // "TCP"
  std::uint32_t lead = 0;   // its last leader or coordinator; 0: not known
  std::uint32_t asked = 0;  // the node that its client asked last
  bool writes = false;
  bool has_succeeded = false;  // a server has given the store's answer
  bool is_usual = false;       // it succeeded, all replicas answered, and nothing was sent twice
  bool has_cost = false;       // the logs have its steps
  std::uint32_t messages = 0;  // between replicas, and caused by it
  std::uint32_t syncs = 0;

  bool has_rows() const { return kind == Kind::operation || kind == Kind::messages; }
};

/// That this message was sent.
Claim claim_of(const Message& message);
/// That the author of this line has done that, in the line's round.
Claim claim_of(Fact fact, const Step& step, Role role);
/// Of an `adopt`, `truncate`, `step_down` or `follow`.
Claim claim_of_election(const Step& step);

/// Adds the row, or joins it with an earlier one that has the same words and one end in common. It
/// never passes a row that may be its cause, unless it only repeats a message.
void add_row(std::vector<SceneRow>& rows, SceneRow row);

}  // namespace kv::logs
