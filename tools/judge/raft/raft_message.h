// Reads a message between judged nodes by the names of the Raft paper's figure 2, in snake case or
// camel case. A field of another type than expected counts as absent.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "tools/maelstrom/message.h"

namespace kv::judge {

/// A term or an index, as the program counts. An absent one is less than all others.
using RaftNumber = std::optional<std::int64_t>;
/// Greater numbers count as absent, so that no sum overflows.
inline constexpr std::int64_t raft_number_max = std::int64_t{1} << 53;

/// The greater position is the more up to date one (Raft 5.4.1).
struct LogPosition {
  std::int64_t term = 0;
  std::int64_t index = 0;
  auto operator<=>(const LogPosition&) const = default;
};

struct RaftMessage {
  /// A request has a term. A message of the kind `other` may still be a part of the protocol.
  enum Kind : std::uint8_t { request_vote, append_entries, reply, other };
  /// Any field that the paper does not have may mark a pre-vote.
  enum class PreVote : std::uint8_t { no, maybe, yes };

  NodeId from{};
  NodeId to{};
  Duration printed{};        // from the start of the run
  std::string summary{};     // for people
  std::uint32_t starts = 0;  // of the sender, until then
  bool has_arrived = false;

  Kind kind = other;
  RaftNumber term{};
  RaftNumber id{};  // msg_id of a request, in_reply_to of a reply
  PreVote pre_vote = PreVote::no;
  // Of a request:
  bool is_relayed = false;                // its leader_id is not its `src`
  std::optional<LogPosition> position{};  // the candidate's last entry, or the one before `entries`
  std::optional<LogPosition> end{};       // the last of `entries`; its term may be later
  RaftNumber older_until{};               // the entry at this index is of an earlier term
  RaftNumber leader_commit{};
  // Of a reply:
  Kind answers = other;  // as its type says
  std::optional<bool> vote_granted{};
  std::optional<bool> success{};
  RaftNumber match_index{};

  bool is_request() const { return kind == request_vote || kind == append_entries; }
};

/// Reads the fields from `kind` on. Returns nothing for a client's forwarded request or answer, and
/// for a pre-vote with a type of its own.
std::optional<RaftMessage> read_raft_message(const maelstrom::Message& message);

}  // namespace kv::judge
