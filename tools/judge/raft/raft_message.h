// Parses a message between judged nodes. It looks for the field names of the Raft paper's figure 2,
// in snake case or camel case. A field of an unexpected type counts as absent.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "tools/maelstrom/message.h"

namespace kv::judge {

/// A term or an index, in the program's own numbering. An absent number is less than all others.
using RaftNumber = std::optional<std::int64_t>;
/// A term or index above this limit counts as absent, so that no sum overflows.
inline constexpr std::int64_t raft_number_max = std::int64_t{1} << 53;

/// The term and index of a log entry. Of two logs, the one with the greater last position is more
/// up to date (Raft 5.4.1).
struct LogPosition {
  std::int64_t term = 0;
  std::int64_t index = 0;
  auto operator<=>(const LogPosition&) const = default;
};

struct RaftMessage {
  /// A message counts as a request only if it has a term. A message of the kind `other` may still
  /// be a part of the protocol.
  enum Kind : std::uint8_t { request_vote, append_entries, reply, other };
  /// Whether a vote request is a pre-vote. The value is `maybe` if the request has a field that the
  /// paper does not define.
  enum class PreVote : std::uint8_t { no, maybe, yes };

  NodeId from{};
  NodeId to{};
  Duration printed{};        // the time since the start of the run
  std::string summary{};     // the message's type and numbers, as shown to the user
  std::uint32_t starts = 0;  // how often the sender had been started when it printed this message
  bool has_arrived = false;
  /// After this message, its sender has still not answered an append that it has received.
  bool has_open_appends = false;

  Kind kind = other;
  RaftNumber term{};
  RaftNumber highest_term{};  // the highest number in a field whose name contains "term"
  RaftNumber id{};            // msg_id of a request, in_reply_to of a reply
  PreVote pre_vote = PreVote::no;
  bool may_be_snapshot = false;  // the message has data besides numbers, names and entries
  /// The kind of a request whose fields also fit a reply that has kept its request's type.
  Kind may_answer = other;
  // The fields of a request:
  bool is_relayed = false;  // the message's leader_id differs from its `src`
  /// In a vote request, the candidate's last entry. In an append, the entry before `entries`.
  std::optional<LogPosition> position{};
  /// In an append, the position of the last entry. If the entries don't name their terms, the last
  /// entry's real term may be higher than `end->term`. It is absent if the judge can't count the
  /// entries.
  std::optional<LogPosition> end{};
  /// The highest index whose entry is known to be of an earlier term than the request.
  RaftNumber older_until{};
  RaftNumber leader_commit{};
  // The fields of a reply:
  Kind answers = other;  // the kind of request that the reply's type names
  std::optional<bool> vote_granted{};
  std::optional<bool> success{};
  /// The lowest index that any field may give as the end of the sender's log.
  RaftNumber match_index{};

  bool is_request() const { return kind == request_vote || kind == append_entries; }
};

/// Fills in `kind` and the fields after it. Returns nothing for a client's forwarded request or
/// answer, and for a pre-vote that has a message type of its own.
std::optional<RaftMessage> read_raft_message(const maelstrom::Message& message);

}  // namespace kv::judge
