#include "tools/logs/steps/scene.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "common/core/quorum.h"
#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

bool can_join(const SceneRow& row, const SceneRow& other) {
  if (row.name != other.name || row.facts != other.facts || row.remark != other.remark ||
      row.round != other.round || row.attempt != other.attempt || row.is_late != other.is_late) {
    return false;
  }
  const bool leaves_with_it =
      other.at - row.at < broadcast_time_max || std::ranges::includes(row.to, other.to);
  return row.to == other.to || (row.from == other.from && row.from.size() == 1 && leaves_with_it);
}

/// A request and its replies form one exchange. Returns the kind of the request that begins the
/// exchange of `kind`: `prepare` for a `promise`, for example. Returns `other` if the message can
/// be part of any exchange.
MessageKind exchange_of(MessageKind kind) {
  using enum MessageKind;
  static const std::vector<MessageKind> exchanges[] = {
      {forward, forward_reply},
      {read_query, read_grant},
      {heartbeat, confirmed},
      {vote_request, vote_yes, vote_no},
      {prepare, promise},
      {accept, accepted},
      {pre_vote, pre_vote_granted, pre_vote_refused},
      {request_vote, vote_granted, vote_refused},
      {append_entries, appended, append_refused}};
  const auto* const found = std::ranges::find_if(
      exchanges, [kind](const auto& each) { return std::ranges::contains(each, kind); });
  return found == std::end(exchanges) ? other : found->front();
}

/// Whether `earlier` may have caused `later`. Messages of different exchanges can overlap in any
/// order, so they never count as causes of each other.
bool may_cause(const Claim& earlier, const Claim& later) {
  if (!earlier.to) {
    const bool is_aside = earlier.fact == Fact::own_copy || earlier.fact == Fact::read;
    return earlier.from == later.from && !is_aside;
  }
  if (!later.to) {
    return (earlier.to == later.from || earlier.from == later.from) &&
           earlier.message != MessageKind::inquire;
  }
  if (std::minmax(earlier.from, *earlier.to) != std::minmax(later.from, *later.to)) {
    return false;
  }
  const MessageKind one = exchange_of(earlier.message);
  const MessageKind two = exchange_of(later.message);
  const bool have_one_asker = (earlier.message == one ? earlier.from : *earlier.to) ==
                              (later.message == two ? later.from : *later.to);
  return (one == two && have_one_asker) || one == MessageKind::other || two == MessageKind::other;
}

bool may_cause(const SceneRow& earlier, const SceneRow& later) {
  return std::ranges::any_of(later.claims, [&earlier](const Claim& effect) {
    return std::ranges::any_of(earlier.claims,
                               [&effect](const Claim& each) { return may_cause(each, effect); });
  });
}

bool repeats(const SceneRow& later, const SceneRow& earlier) {
  const auto content = [](const Claim& claim) {
    return std::tie(claim.from, claim.to, claim.round, claim.first, claim.last);
  };
  return std::ranges::all_of(later.claims, [&](const Claim& copy) {
    return std::ranges::contains(earlier.claims, content(copy), content);
  });
}

/// Returns the earliest row into which `row` can be merged, or null.
SceneRow* row_to_join(std::vector<SceneRow>& rows, const SceneRow& row) {
  const bool is_of_client = row.from.contains(0) || row.to.contains(0);
  SceneRow* found = nullptr;
  bool has_passed_cause = false;
  for (auto each = rows.rbegin(); each != rows.rend(); ++each) {
    if (can_join(*each, row) && (!has_passed_cause || repeats(row, *each))) {
      found = &*each;
    }
    if (is_of_client) {  // a client's requests and answers keep their order
      break;
    }
    has_passed_cause = has_passed_cause || may_cause(*each, row);
  }
  return found;
}

}  // namespace

Claim claim_of(const Message& message) {
  return {.at = message.sent_at(),
          .from = message.from,
          .to = message.to,
          .sender = message.sender,
          .receiver = message.receiver,
          .message = message.kind,
          .number = message.number,
          .round = std::string{message.round},
          .first = message.indexes.first,
          .last = message.indexes.last,
          .reason = message.reason,
          .name = std::string{message.name},
          .cost = 1};
}

Claim claim_of(Fact fact, const Step& step, Role role) {
  return {.fact = fact, .at = step.at, .from = step.node, .sender = role, .round = step.round};
}

Claim claim_of_election(const Step& step) {
  Claim claim = claim_of(Fact::steps_down, step, Role::leader);
  if (step.id == Event::adopt) {
    claim = claim_of(Fact::adopts, step, Role::proposer);
    claim.first = claim.last = number_in(step, "slot");
    claim.text = field_of(step, "accepted_in");
  } else if (step.id == Event::truncate) {
    claim = claim_of(Fact::truncates, step, Role::follower);
    claim.first = number_in(step, "first");
    claim.last = number_in(step, "last");
  } else {
    claim.reason = wire::reason_named(text_in(step.rest, "why"));
  }
  return claim;
}

Claim claim_of_victory(const Step& step, const ClusterState& cluster, Micros begin) {
  Claim claim = claim_of(Fact::wins, step, step.phase == 5 ? Role::candidate : Role::proposer);
  set_quorum(claim, voters_in(step), cluster.timeline(), begin);
  return claim;
}

void set_quorum(Claim& claim, const Voters& voters, const Timeline& timeline, Micros begin) {
  if (voters.lists.size() != 1) {
    return;
  }
  const NodeSet& members = voters.lists.front();
  const std::vector<Trouble> dead = timeline.dead_roles(Role::acceptor, {begin, claim.at});
  const bool votes =
      members.contains(claim.from) && !std::ranges::contains(dead, claim.from, &Trouble::node);
  claim.voters = static_cast<std::uint32_t>(members.size());
  claim.replies_needed = static_cast<std::uint32_t>(majority(members.size())) - (votes ? 1 : 0);
}

void add_row(std::vector<SceneRow>& rows, SceneRow row) {
  SceneRow* const same = row_to_join(rows, row);
  if (same == nullptr) {
    rows.push_back(std::move(row));
    return;
  }
  const bool is_copy =
      std::ranges::includes(same->from, row.from) && std::ranges::includes(same->to, row.to);
  same->resent += is_copy ? row.messages : row.resent;
  same->messages += row.messages;
  same->sender = same->sender == row.sender ? row.sender : Role::replica;
  same->receiver = same->receiver == row.receiver ? row.receiver : Role::replica;
  same->from.merge(row.from);
  same->to.merge(row.to);
  std::ranges::move(row.claims, std::back_inserter(same->claims));
}

}  // namespace kv::logs
