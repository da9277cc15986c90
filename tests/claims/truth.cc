#include "tests/claims/truth.h"

#include <algorithm>
#include <functional>
#include <variant>

#include "common/core/varint.h"
#include "common/kv/command_group.h"
#include "common/wire/text/line.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/replica/two_phase_replica.h"
#include "phase4_paxos/replica/paxos_replica.h"
#include "phase4_paxos/requests/command_batch.h"
#include "phase5_raft/replica/raft_replica.h"
#include "phase5_raft/requests/log_command.h"

namespace kv::claims {
namespace {

using logs::MessageKind;
using Facts = std::vector<std::pair<Record, LogPosition>>;

std::string id_of(const Origin& origin) {
  Bytes id;
  wire::append_origin(id, origin);
  return id;
}

void add_operations(const Command& command, Proposal& proposal) {
  for_each_command(command,
                   [&](const Command& each) { proposal.operations.push_back(id_of(each.origin)); });
}

template <typename Range, typename NodeOf = std::identity>
logs::NodeSet set_of(const Range& members, NodeOf node_of = {}) {
  logs::NodeSet nodes;
  for (const auto& member : members) {
    nodes.insert(std::invoke(node_of, member).value);
  }
  return nodes;
}

// --- two-phase commit ----------------------------------------------------------------------------

template <typename Each>
std::vector<Each> list_of(ByteView message) {
  auto list = wire::decode<two_phase::ListMessage<Each>>(message.substr(1));
  return list ? std::move(list->items) : std::vector<Each>{};
}

LogPosition position_of(const two_phase::Transaction& transaction, Micros at, Truth& truth) {
  const LogPosition position{0, text_of(transaction.id)};
  truth.proposals.try_emplace(position,
                              Proposal{.operations = {id_of(transaction.origin)}, .at = at});
  return position;
}

std::vector<Item> items_of_two_phase(ByteView message, Micros at, Truth& truth) {
  using Kind = two_phase::MessageKind;
  using enum logs::Reason;
  const auto kind = static_cast<Kind>(message.front());
  std::vector<Item> items;
  if (kind == Kind::prepare) {
    for (const auto& transaction : list_of<two_phase::Transaction>(message)) {
      items.push_back({MessageKind::vote_request, position_of(transaction, at, truth).second});
    }
  } else if (kind == Kind::vote) {
    constexpr logs::Reason reasons[] = {unknown, busy, refused, diverged, withdrawn, no_room};
    for (const auto& [txn, value] : list_of<two_phase::Vote>(message)) {
      items.push_back({.kind = value == two_phase::VoteValue::yes ? MessageKind::vote_yes
                                                                  : MessageKind::vote_no,
                       .round = text_of(txn),
                       .reason = reasons[static_cast<std::size_t>(value)]});
    }
  } else if (kind == Kind::decide) {
    for (const auto& each : list_of<two_phase::Decision>(message)) {
      items.push_back({each.commit ? MessageKind::commit : MessageKind::abort, text_of(each.txn)});
    }
  } else if (kind == Kind::ack || kind == Kind::inquire) {
    for (const auto& txn : list_of<two_phase::TxnId>(message)) {
      items.push_back({kind == Kind::ack ? MessageKind::ack : MessageKind::inquire, text_of(txn)});
    }
  } else if (kind == Kind::proposal || kind == Kind::promise || kind == Kind::list_news) {
    items.push_back({kind == Kind::proposal  ? MessageKind::members_proposal
                     : kind == Kind::promise ? MessageKind::members_promise
                                             : MessageKind::members_news});
  } else if (kind == Kind::snapshot_chunk) {
    items.push_back({MessageKind::snapshot_chunk});
  } else if (kind == Kind::forward || kind == Kind::forward_reply) {
    items.push_back({kind == Kind::forward ? MessageKind::forward : MessageKind::forward_reply});
  }
  return items;
}

Facts facts_of_two_phase(ByteView record, Micros at, Truth& truth) {
  using enum two_phase::RecordKind;
  const auto kind = static_cast<two_phase::RecordKind>(record.front());
  Facts facts;
  if (kind == prepared || kind == decided) {
    for (const auto& each : two_phase::items_of<two_phase::Transaction>(record.substr(1))) {
      facts.emplace_back(kind == prepared ? Record::prepared : Record::decided,
                         position_of(each, at, truth));
    }
  } else if (kind == committed || kind == aborted) {
    for (const auto& txn : two_phase::items_of<two_phase::TxnId>(record.substr(1))) {
      facts.emplace_back(kind == committed ? Record::committed : Record::aborted,
                         LogPosition{0, text_of(txn)});
    }
  }
  return facts;
}

NodeState state_of_two_phase(const Replica& any, Micros /*at*/, Truth& /*truth*/) {
  const auto& replica = dynamic_cast<const two_phase::TwoPhaseReplica&>(any);
  NodeState state{.is_up = true, .in_doubt = replica.participant().in_doubt()};
  state.voters = {set_of(replica.changes().now().members, &DiskOfMember::node)};
  state.list = replica.changes().now().version;
  if (!replica.participant_runs()) {
    state.dead_roles.insert(logs::Role::participant);
  }
  if (!replica.coordinator_runs()) {
    state.dead_roles.insert(logs::Role::coordinator);
  }
  return state;
}

// --- Paxos ---------------------------------------------------------------------------------------

LogPosition position_of(const paxos::Accept& accept, ByteView value, Micros at, Truth& truth) {
  const LogPosition position{accept.slot.value, to_text(accept.ballot)};
  const auto [known, is_new] =
      truth.proposals.try_emplace(position, Proposal{{}, Bytes{value}, at});
  if (is_new && !value.empty() && paxos::read_time(value)) {
    while (auto batch = read_string(value)) {
      const bool has_commands = !paxos::unpack_change(*batch) && paxos::read_batch_id(*batch);
      for (Command command; has_commands && paxos::read_command(*batch, command);) {
        add_operations(command, known->second);
      }
    }
  }
  return position;
}

std::vector<Item> items_of_paxos(ByteView message, Micros at, Truth& truth) {
  using namespace paxos;
  if (const auto accept = unpack_with_body<Accept>(message)) {
    const auto [slot, ballot] = position_of(accept->first, accept->second, at, truth);
    return {{MessageKind::accept, ballot, {{slot, slot}}, accept->first.chosen.value}};
  }
  if (const auto accepted = unpack<Accepted>(message)) {
    Item item{MessageKind::accepted, to_text(accepted->ballot)};
    for (const auto& [first, last] : accepted->slots) {
      item.positions.emplace_back(first.value, last.value);
    }
    return {item};
  }
  if (const auto refused = unpack<Refused>(message)) {
    const bool is_lower = refused->ballot < refused->promised;
    return {{.kind = MessageKind::refused,
             .round = to_text(refused->ballot),
             .reason = is_lower ? logs::Reason::higher_round : logs::Reason::unknown}};
  }
  if (const auto beat = unpack<Heartbeat>(message)) {
    return {{MessageKind::heartbeat, to_text(beat->ballot), {}, beat->chosen.value}};
  }
  if (const auto confirmed = unpack<Confirmed>(message)) {
    return {{MessageKind::confirmed, to_text(confirmed->ballot)}};
  }
  if (const auto prepare = unpack<Prepare>(message)) {
    return {{MessageKind::prepare, to_text(prepare->ballot)}};
  }
  if (const auto promise = unpack<Promise>(message)) {
    Item item{MessageKind::promise, to_text(promise->ballot)};
    for (const paxos::Proposal& each : promise->accepted) {
      item.positions.emplace_back(each.slot.value, each.slot.value);
    }
    return {item};
  }
  if (const auto grant = unpack<ReadAt>(message)) {
    return {{MessageKind::read_grant, "", {{grant->slot.value, grant->slot.value}}}};
  }
  if (const auto learned = unpack<Learned>(message)) {
    const std::uint64_t first = learned->first.value;
    return {{MessageKind::learned, "", {{first, first + learned->values.size() - 1}}}};
  }
  const std::map<Kind, MessageKind> others{{Kind::forward, MessageKind::forward},
                                           {Kind::recover_ask, MessageKind::recover_ask},
                                           {Kind::recover_tell, MessageKind::recover_tell},
                                           {Kind::read_ask, MessageKind::read_query},
                                           {Kind::long_promise, MessageKind::long_promise},
                                           {Kind::learn, MessageKind::learn},
                                           {Kind::snapshot_ask, MessageKind::snapshot_ask},
                                           {Kind::snapshot_chunk, MessageKind::snapshot_chunk}};
  const auto other = others.find(kind_of(message).value_or(Kind{}));
  if (other == others.end()) {
    return {};
  }
  return {Item{other->second}};
}

Facts facts_of_paxos(ByteView record, Micros at, Truth& truth) {
  if (const auto promised = paxos::unpack<paxos::Promised>(record)) {
    return {{Record::vote, {0, to_text(promised->ballot)}}};
  }
  const auto accept = paxos::unpack_with_body<paxos::Accept>(record);
  return accept ? Facts{{Record::entry, position_of(accept->first, accept->second, at, truth)}}
                : Facts{};
}

/// A diskless acceptor has no records, so its memory stands in for them.
void read_memory(const paxos::Acceptor& acceptor, std::uint32_t node, Micros at, Truth& truth) {
  const paxos::Slot applied{truth.states.at(node).back().second.applied};
  for (const paxos::Proposal& each : acceptor.accepted_after(applied)) {
    paxos::Accept accept;
    accept.ballot = each.ballot;
    accept.slot = each.slot;
    truth.written.try_emplace({node, Record::entry, position_of(accept, each.value, at, truth)},
                              at);
  }
}

NodeState state_of_paxos(const Replica& any, Micros at, Truth& truth) {
  const auto& replica = dynamic_cast<const paxos::PaxosReplica&>(any);
  NodeState state{.is_up = true, .leads = replica.plays("leader")};
  state.is_waiting = !replica.may_vote() || !replica.configurations().known();
  state.round = replica.proposer() == nullptr ? "" : to_text(replica.proposer()->ballot());
  state.applied = replica.learner() == nullptr ? 0 : replica.learner()->applied().value;
  for (const paxos::Configuration& each : replica.configurations().all()) {
    state.voters.push_back(set_of(each.voters, &paxos::Voter::node));
    if (each.number > 0 || state.leads ||
        truth.acceptors.empty()) {  // the flags of another node may be wrong
      truth.acceptors[each.from.value] = state.voters.back();
    }
  }
  if (truth.is_diskless && replica.acceptor() != nullptr) {
    read_memory(*replica.acceptor(), replica.self().value, at, truth);
  }
  for (const logs::Role role : {logs::Role::proposer, logs::Role::acceptor, logs::Role::learner}) {
    if (!replica.plays(name_of(role))) {
      state.dead_roles.insert(role);
    }
  }
  return state;
}

// --- Raft ----------------------------------------------------------------------------------------

std::string text_of_term(raft::Term term) {
  return std::to_string(term.value);
}

Item item_of(const raft::RequestVote& request) {
  return {.kind = request.pre ? MessageKind::pre_vote : MessageKind::request_vote,
          .round = text_of_term(request.term),
          .log_end = {request.last_term.value, request.last_index.value}};
}

Item item_of(const raft::Vote& vote) {
  using enum MessageKind;
  return {vote.pre ? (vote.granted ? pre_vote_granted : pre_vote_refused)
                   : (vote.granted ? vote_granted : vote_refused),
          text_of_term(vote.term)};
}

Item item_of(const raft::AppendEntries& append) {
  std::uint64_t last = append.previous.value;
  for (ByteView entries = append.entries; raft::take_entry(entries);) {
    ++last;
  }
  return {.kind = append.entries.empty() ? MessageKind::heartbeat : MessageKind::append_entries,
          .round = text_of_term(append.term),
          .positions = {{append.previous.value + 1, last}},
          .log_end = {append.previous_term.value, append.previous.value}};
}

Item item_of(const raft::Appended& reply) {
  return {.kind = reply.matched ? MessageKind::appended : MessageKind::append_refused,
          .round = text_of_term(reply.term),
          .positions = {{reply.matched ? 0 : reply.match.value, reply.match.value}},
          .counts = !reply.silent};
}

Item item_of(const raft::ReadGrant& grant) {
  return {
      MessageKind::read_grant, text_of_term(grant.term), {{grant.index.value, grant.index.value}}};
}

template <typename Message>
Item item_of(const Message& message) {
  using enum MessageKind;
  if constexpr (std::is_same_v<Message, raft::Confirm> ||
                std::is_same_v<Message, raft::Confirmed>) {
    return {std::is_same_v<Message, raft::Confirm> ? heartbeat : confirmed,
            text_of_term(message.term)};
  }
  return {std::is_same_v<Message, raft::Forward>           ? forward
          : std::is_same_v<Message, raft::Forwarded>       ? forward_reply
          : std::is_same_v<Message, raft::TimeoutNow>      ? timeout_now
          : std::is_same_v<Message, raft::ReadQuery>       ? read_query
          : std::is_same_v<Message, raft::InstallSnapshot> ? install_snapshot
                                                           : other};
}

std::vector<LogPosition> positions_of(ByteView entries, std::uint64_t previous, Micros at,
                                      Truth& truth) {
  std::vector<LogPosition> positions;
  while (const auto entry = raft::take_entry(entries)) {
    positions.emplace_back(++previous, text_of_term(entry->term));
    const auto [known, is_new] = truth.proposals.try_emplace(positions.back(), Proposal{.at = at});
    if (Entry command; is_new && entry->kind == raft::EntryKind::command &&
                       raft::read_log_command(entry->payload, command)) {
      add_operations(command.command, known->second);
    }
  }
  return positions;
}

std::vector<Item> items_of_raft(ByteView bytes, Micros at, Truth& truth) {
  const std::optional<raft::Message> message = raft::decode_message(bytes);
  if (!message) {
    return {};
  }
  if (const auto* const append = std::get_if<raft::AppendEntries>(&*message)) {
    positions_of(append->entries, append->previous.value, at, truth);
  }
  return {std::visit([](const auto& each) { return item_of(each); }, *message)};
}

Facts facts_of_raft(ByteView bytes, Micros at, Truth& truth) {
  const std::optional<raft::Record> record = raft::decode_record(bytes);
  Facts facts;
  if (const auto* const hard = record ? std::get_if<raft::HardState>(&*record) : nullptr) {
    facts.emplace_back(Record::vote, LogPosition{hard->voted_for.value, text_of_term(hard->term)});
  } else if (const auto* const log =
                 record ? std::get_if<raft::EntriesRecord>(&*record) : nullptr) {
    for (LogPosition& position : positions_of(log->entries, log->previous.value, at, truth)) {
      facts.emplace_back(Record::entry, std::move(position));
    }
  }
  return facts;
}

NodeState state_of_raft(const Replica& any, Micros at, Truth& truth) {
  const raft::RaftStore* const node = dynamic_cast<const raft::RaftReplica&>(any).raft_store();
  if (node == nullptr) {
    return {.is_up = true, .dead_roles = {logs::Role::raft}};
  }
  const raft::Raft& raft = node->raft();
  for (raft::Index index = raft.log().last(); raft.leads() && index > raft.log().base();
       --index.value) {
    const LogPosition position{index.value, text_of_term(raft.term())};
    if (!truth.leaders_entries.try_emplace(position, text_of_term(raft.log().at(index).term))
             .second) {
      break;
    }
  }
  while (truth.committed.size() < raft.commit().value) {
    const LogPosition position =
        truth.position_decided(truth.committed.size() + 1, text_of_term(raft.term()));
    truth.committed.emplace(position, at);
  }
  Voters voters{set_of(raft.membership().voters)};
  if (raft.membership().joint()) {
    voters.push_back(set_of(raft.membership().outgoing));
  }
  return {.is_up = true,
          .leads = raft.leads(),
          .is_candidate = raft.role() == raft::Role::candidate,
          .round = text_of_term(raft.term()),
          .applied = node->applied().value,
          .truncations = raft.log().truncations(),
          .log_end = {raft.log().last_term().value, raft.log().last().value},
          .voters = voters};
}

bool is_quorum(const logs::NodeSet& nodes, const Voters& voters) {
  return !voters.empty() && std::ranges::all_of(voters, [&nodes](const logs::NodeSet& list) {
    const auto agrees = [&nodes](std::uint32_t node) { return nodes.contains(node); };
    return 2 * std::ranges::count_if(list, agrees) > std::ssize(list);
  });
}

bool has_by(const std::map<RecordOfNode, Micros>& records, const RecordOfNode& record, Micros by) {
  const auto found = records.find(record);
  return found != records.end() && found->second <= by;
}

}  // namespace

bool Item::has(std::uint64_t position) const {
  return std::ranges::any_of(positions, [position](const auto& range) {
    return range.first <= position && position <= range.second;
  });
}

std::vector<Voters> Truth::voters_for(const logs::Claim& claim) const {
  if (const auto later = acceptors.upper_bound(claim.last); later != acceptors.begin()) {
    return {Voters{std::prev(later)->second}};
  }
  std::vector<Voters> all;
  was(claim.from, {claim.at, claim.at}, [&all](const NodeState& state) {
    if (!state.voters.empty()) {
      all.push_back(state.voters);
    }
    return false;
  });
  return all;
}

bool Truth::is_majority(const logs::NodeSet& some, const logs::Claim& claim) const {
  return std::ranges::any_of(voters_for(claim),
                             [&some](const Voters& voters) { return is_quorum(some, voters); });
}

/// A read of Paxos needs the voters of one slot.
bool Truth::can_confirm(const logs::NodeSet& some, std::uint32_t leader,
                        const logs::Interval& when) const {
  const auto suffices = [&some](const logs::NodeSet& list) { return is_quorum(some, {list}); };
  return was(leader, when, [&](const NodeState& state) {
    return phase == 4 ? std::ranges::any_of(state.voters, suffices) : is_quorum(some, state.voters);
  });
}

bool Truth::won_while_leaving(std::uint32_t node, const std::string& ballot, Micros by) const {
  return phase == 4 && was(node, {0, by}, [&](const NodeState& state) {
           if (state.round != ballot || state.voters.empty() ||
               (!is_leaderless && state.voters.back().contains(node))) {
             return false;
           }
           logs::NodeSet promised{node};
           for (const auto& [number, each] : sent) {
             if (each.arrived_at.value_or(INT64_MAX) <= by && !each.items.empty() &&
                 each.items.front().kind == MessageKind::promise &&
                 each.items.front().round == ballot) {
               promised.insert(each.from);
             }
           }
           return is_quorum(promised, state.voters);
         });
}

bool Truth::has_all_votes(const logs::Claim& decision) const {
  const logs::NodeSet voted = nodes_that([&](std::uint32_t node) {
    return node == decision.from ||
           has_on_disk(node, Record::prepared, {0, decision.round}, decision.at);
  });
  return std::ranges::any_of(voters_for(decision), [&voted](const Voters& voters) {
    return std::ranges::includes(voted, voters.front());
  });
}

bool Truth::changes_members(const logs::Claim& claim) const {
  std::set<std::uint64_t> lists;
  return was(claim.from, {claim.at, claim.at}, [&lists](const NodeState& state) {
    lists.insert(state.list);
    return lists.size() > 1;
  });
}

bool Truth::is_decided(const LogPosition& position, Micros by) const {
  if (phase == 5) {
    return committed.contains(position) && committed.at(position) <= by;
  }
  const logs::NodeSet keepers = nodes_that([&](std::uint32_t node) {
    return has_written(node, Record::decided, position, by) ||
           has_written(node, Record::committed, position, by) ||
           has_written(node, Record::entry, position, by);
  });
  return phase == 3 ? !keepers.empty() : is_majority(keepers, {.from = 1, .last = position.first});
}

bool Truth::has_written(std::uint32_t node, Record kind, const LogPosition& position,
                        Micros by) const {
  return has_by(written, {node, kind, position}, by);
}

bool Truth::has_on_disk(std::uint32_t node, Record kind, const LogPosition& position,
                        Micros by) const {
  return has_by(durable, {node, kind, position}, by);
}

/// A leader of Raft also commits entries of earlier terms.
LogPosition Truth::position_decided(std::uint64_t position, const std::string& round) const {
  const auto term = leaders_entries.find({position, round});
  return {position, term == leaders_entries.end() ? round : term->second};
}

Decoder decoder_of(std::uint32_t phase) {
  return phase == 3   ? Decoder{items_of_two_phase, facts_of_two_phase, state_of_two_phase}
         : phase == 4 ? Decoder{items_of_paxos, facts_of_paxos, state_of_paxos}
                      : Decoder{items_of_raft, facts_of_raft, state_of_raft};
}

}  // namespace kv::claims
