// Reads a message between judged nodes by the names of the Raft paper's figure 2.
//
// Names may be in snake case or camel case. A field of another type than expected counts as absent.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "tools/maelstrom/message.h"

namespace kv::judge {

/// A term or an index, as the program counts. The sum of two does not overflow.
using RaftNumber = std::int64_t;

/// The greater position is the more up to date one (Raft 5.4.1).
struct LogPosition {
  RaftNumber term = 0;
  RaftNumber index = 0;
  auto operator<=>(const LogPosition&) const = default;
};

struct RaftMessage {
  /// A request has a term. A message of the kind `other` may still be a part of the protocol.
  enum class Kind : std::uint8_t { request_vote, append_entries, reply, other };
  /// A field that the paper does not have may mark a pre-vote.
  enum class PreVote : std::uint8_t { no, maybe, yes };

  Kind kind = Kind::other;
  NodeId from{};
  NodeId to{};
  Duration printed{};        // from the start of the run
  std::uint32_t starts = 0;  // of the sender, until then
  std::optional<RaftNumber> term{};
  std::optional<std::int64_t> id{};  // msg_id of a request, in_reply_to of a reply
  PreVote pre_vote = PreVote::no;

  // Of a request:
  bool is_relayed = false;                // it names another node as its author
  std::optional<LogPosition> position{};  // the candidate's last entry, or the one before `entries`
  RaftNumber entries = 0;
  std::optional<RaftNumber> last_entry_term{};
  std::optional<RaftNumber> older_until{};  // the entry at this index is of an earlier term
  std::optional<RaftNumber> leader_commit{};

  // Of a reply:
  std::optional<Kind> answers{};  // if its type says so
  std::optional<bool> vote_granted{};
  std::optional<bool> success{};
  std::optional<RaftNumber> match_index{};
  std::optional<RaftNumber> highest_extra{};  // of the numbers that the paper does not have

  bool is_request() const { return kind == Kind::request_vote || kind == Kind::append_entries; }
};

/// Nothing for a client's forwarded request or answer, and for a pre-vote with a type of its own.
std::optional<RaftMessage> read_raft_message(NodeId from, NodeId to,
                                             const maelstrom::Message& message);

/// "3.120 s"
std::string time_of(const RaftMessage& message);
/// One line without its end. It has none of the program's own text.
std::string line_of(const RaftMessage& message);

}  // namespace kv::judge
