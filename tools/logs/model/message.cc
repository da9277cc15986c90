#include "tools/logs/model/message.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "phase3_2pc/catalogue/labels.h"
#include "phase4_paxos/catalogue/labels.h"
#include "phase5_raft/catalogue/labels.h"
#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

struct MessageType {
  std::uint32_t phase = 0;  // 0: the message occurs in several phases
  std::string_view name;
  // refine_kind() may pick a more specific kind from the other fields of the log line.
  MessageKind kind = MessageKind::other;
  StepTopic topic = StepTopic::other;
  Role sender = Role::replica;
  Role receiver = Role::replica;
};

const MessageType& message_type(std::uint32_t phase, std::string_view name) {
  using enum MessageKind;
  using enum Role;
  using Topic = StepTopic;
  static constexpr MessageType types[] = {
      {3, two_phase::labels::forward.name, forward, Topic::operation, participant, coordinator},
      {3, two_phase::labels::forward_reply.name, forward_reply, Topic::operation, coordinator,
       participant},
      {3, two_phase::labels::prepare.name, vote_request, Topic::operation, coordinator,
       participant},
      {3, two_phase::labels::vote.name, vote_yes, Topic::operation, participant, coordinator},
      {3, two_phase::labels::decide.name, commit, Topic::operation, coordinator, participant},
      {3, two_phase::labels::ack.name, ack, Topic::operation, participant, coordinator},
      {3, two_phase::labels::inquire.name, inquire, Topic::operation, participant},
      {3, two_phase::labels::members_proposal.name, members_proposal, Topic::members},
      {3, two_phase::labels::members_promise.name, members_promise, Topic::members},
      {3, two_phase::labels::members_news.name, members_news, Topic::members},
      {3, two_phase::labels::snapshot_ack.name, other, Topic::catch_up},
      {3, two_phase::labels::lease_request.name, other, Topic::idle},
      {3, two_phase::labels::lease_grant.name, other, Topic::idle},

      {4, paxos::labels::accept.name, accept, Topic::operation, leader, acceptor},
      {4, paxos::labels::accepted.name, accepted, Topic::operation, acceptor, leader},
      {4, paxos::labels::prepare.name, prepare, Topic::election, proposer, acceptor},
      {4, paxos::labels::promise.name, promise, Topic::election, acceptor, proposer},
      {4, paxos::labels::refused.name, refused, Topic::election, acceptor, proposer},
      {4, paxos::labels::long_promise.name, long_promise, Topic::election},
      {4, paxos::labels::learn.name, learn, Topic::catch_up, learner, learner},
      {4, paxos::labels::learned.name, learned, Topic::catch_up, learner, learner},
      {4, paxos::labels::snapshot_ask.name, snapshot_ask, Topic::catch_up, learner, learner},
      {4, paxos::labels::recover_ask.name, recover_ask, Topic::catch_up, acceptor, acceptor},
      {4, paxos::labels::recover_tell.name, recover_tell, Topic::catch_up, acceptor, acceptor},

      {5, raft::labels::append_entries.name, append_entries, Topic::operation, leader, follower},
      {5, raft::labels::appended.name, appended, Topic::operation, follower, leader},
      {5, raft::labels::request_vote.name, request_vote, Topic::election, candidate, replica},
      {5, raft::labels::vote.name, vote_granted, Topic::election, follower, candidate},
      {5, raft::labels::timeout_now.name, timeout_now, Topic::election, leader, follower},
      {5, raft::labels::install_snapshot.name, install_snapshot, Topic::catch_up, leader, follower},
      {5, raft::labels::installed.name, other, Topic::catch_up, replica, leader},

      // These messages have the same names in all protocols that use them.
      {0, paxos::labels::forward.name, forward, Topic::operation, follower, leader},
      {0, raft::labels::forward_reply.name, forward_reply, Topic::operation, leader, follower},
      {0, paxos::labels::heartbeat.name, heartbeat, Topic::idle, leader, follower},
      {0, paxos::labels::confirmed.name, confirmed, Topic::idle, follower, leader},
      {0, paxos::labels::read_query.name, read_query, Topic::idle, follower, leader},
      {0, paxos::labels::read_grant.name, read_grant, Topic::idle, leader, follower},
      {0, paxos::labels::snapshot_chunk.name, snapshot_chunk, Topic::catch_up},
      {0, "link_signal", other, Topic::idle},
      {0, "introduction", other, Topic::idle},
      {0, "subscribers", other, Topic::idle},
      {0, "digests", other, Topic::idle},
  };
  static constexpr MessageType unknown;
  const auto* const found = std::ranges::find_if(types, [&](const MessageType& each) {
    return (each.phase == phase || each.phase == 0) && each.name == name;
  });
  return found == std::end(types) ? unknown : *found;
}

/// Reads the fields that have the same meaning in all kinds of messages.
void read_message_fields(std::string_view fields, Message& message) {
  for (Field field; next_field(fields, field);) {
    const std::string_view name = field.name;
    const auto number = [&field] { return number_of(field.value).value_or(0); };
    if (name == "msg") {
      message.number = number();
    } else if (name == "to" || name == "from") {
      (name == "to" ? message.to : message.from) = static_cast<std::uint32_t>(number());
    } else if (name == "name") {
      message.name = field.value;
    } else if (name == "slot" || name == "index" || name == "mismatch") {
      message.indexes.first = message.indexes.last = number();
    } else if (name == "first") {
      message.indexes.first = number();
    } else if (name == "last" || name == "match") {
      message.indexes.last = number();
    } else if (name == "slots") {
      message.indexes.ranges = field.value;
    } else if (name == "chosen") {
      message.chosen = number();
    } else if (name == "round") {
      message.heartbeat = number();
    }
  }
}

/// Returns a sort key for a ballot, which is written ROUND.NODE.BOOT.
auto order_of_ballot(std::string_view ballot) {
  const auto next = [&ballot] { return number_of(take_item(ballot, '.')).value_or(0); };
  return std::tuple{next(), next(), next()};
}

/// Several kinds of messages share one name in the log, such as a granted and a refused vote. This
/// function distinguishes them by their other fields.
void refine_kind(Message& message) {
  using enum MessageKind;
  const Step& line = *message.line;
  if (message.kind == request_vote && field_of(line, "pre") == "yes") {
    message.kind = pre_vote;
  } else if (message.kind == vote_granted) {
    const bool grants = field_of(line, "granted") == "yes";
    message.kind = field_of(line, "pre") == "yes" ? (grants ? pre_vote_granted : pre_vote_refused)
                                                  : (grants ? vote_granted : vote_refused);
    message.sender = message.kind == vote_granted ? Role::follower : Role::replica;
  } else if (message.kind == appended && !field_of(line, "mismatch").empty()) {
    message.kind = append_refused;
    message.topic = StepTopic::other;
    // The sender need not be a follower: a leader also refuses the messages of an earlier leader.
    message.sender = Role::replica;
  } else if (message.kind == refused &&
             order_of_ballot(field_of(line, "promised")) > order_of_ballot(message.round)) {
    message.reason = Reason::higher_round;
  }
}

}  // namespace

bool IndexSet::has(std::uint64_t index) const {
  bool is_in_range = ranges.empty();
  for (std::string_view rest = ranges; !is_in_range && !rest.empty();) {
    std::string_view range = take_item(rest, ',');
    is_in_range = number_of(take_item(range, '-')) <= index && index <= number_of(range);
  }
  return is_in_range && first <= index && index <= last;
}

IndexSet indexes_in(const Step& step) {
  const EventType& type = type_of(step);
  const std::uint64_t last = type.index_field.empty() ? 0 : number_in(step, type.index_field);
  return {type.covers ? number_in(step, "first") : last, last, field_of(step, "slots")};
}

std::uint32_t Message::fetcher() const {
  using enum MessageKind;
  const bool asks = kind == learn || kind == snapshot_ask || reason == Reason::mismatch;
  return asks                                                                    ? from
         : kind == learned || kind == snapshot_chunk || kind == install_snapshot ? to
                                                                                 : 0;
}

std::optional<Message> Message::item_about(std::string_view transaction) const {
  std::string_view transactions = field_of(*line, "txns");
  std::string_view words = field_of(
      *line, kind == MessageKind::commit || kind == MessageKind::abort ? "decision" : "says");
  while (!transactions.empty()) {
    Message item = *this;
    item.round = take_item(transactions, ',');
    const std::string_view word = take_item(words, ',');
    if (item.round != transaction) {
      continue;
    }
    if (word == "commit" || word == "abort") {
      item.kind = word == "commit" ? MessageKind::commit : MessageKind::abort;
      const bool is_coordinator = number_of(take_item(transaction, '.')) == from;
      item.sender = is_coordinator ? Role::coordinator : Role::participant;
    } else if (!word.empty()) {
      item.kind = word == "yes" ? MessageKind::vote_yes : MessageKind::vote_no;
      item.reason = wire::reason_named(word);
    }
    return item;
  }
  return std::nullopt;
}

bool Message::forwards(std::string_view op) const {
  const auto field = kind == MessageKind::forward ? find_field(line->rest, "ops") : std::nullopt;
  return field && ("," + unquoted(*field) + ",").find("," + std::string{op} + ",") != op.npos;
}

std::optional<Message> message_of(const Step& step) {
  if (step.node == 0 || (step.id != Event::send && step.id != Event::receive)) {
    return std::nullopt;
  }
  Message message{.from = step.node, .to = step.node, .line = &step, .round = step.round};
  read_message_fields(step.rest, message);
  if (message.name.empty()) {
    return std::nullopt;
  }
  const MessageType& type = message_type(step.phase, message.name);
  message.kind = type.kind;
  message.topic = type.topic;
  message.sender = type.sender;
  message.receiver = type.receiver;
  message.arrived_at = step.id == Event::receive ? std::optional{step.at} : std::nullopt;
  refine_kind(message);
  std::string_view transactions = step.phase == 3 ? field_of(step, "txns") : "";
  return transactions.empty() ? message : message.item_about(take_item(transactions, ','));
}

std::vector<Message> messages_in(StepWindow steps) {
  std::vector<Message> messages;
  // A restarted process numbers its messages from the start again. So a `receive` line belongs to
  // the latest message with the same sender, receiver and number.
  std::map<std::tuple<std::uint32_t, std::uint32_t, std::uint64_t>, std::size_t> indexes;
  for (const Step& step : steps) {
    const std::optional<Message> message = message_of(step);
    if (!message) {
      continue;
    }
    const auto [found, is_new] = indexes.try_emplace({message->from, message->to, message->number});
    if (is_new || step.id == Event::send) {
      found->second = messages.size();
      messages.push_back(*message);
    } else if (std::optional<Micros>& arrival = messages[found->second].arrived_at; !arrival) {
      arrival = step.at;
    }
  }
  return messages;
}

}  // namespace kv::logs
