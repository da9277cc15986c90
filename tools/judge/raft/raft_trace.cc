#include "tools/judge/raft/raft_trace.h"

#include <algorithm>

namespace kv::judge {

void RaftTrace::OpenRequests::add(const RaftMessage& request) {
  kind = count == 0 || kind == request.kind ? request.kind : RaftMessage::other;
  only = ++count == 1 ? &request : nullptr;
}

const RaftMessage* RaftTrace::OpenRequests::answer() {
  count -= count > 0 ? 1 : 0;
  kind = count > 0 ? kind : RaftMessage::other;
  return std::exchange(only, nullptr);
}

void RaftTrace::on_printed(const LoggedMessage& logged, Duration time,
                           const maelstrom::Message& message) {
  auto read = has_ended_ || logged.from == logged.to ? std::nullopt : read_raft_message(message);
  if (!read) {
    return;
  }
  Node& node = nodes_[logged.from];
  if (node.asked.contains({logged.to, read->may_answer})) {
    read->kind = RaftMessage::other;  // the message may be a request or a reply
  }
  // Stop recording when the trace is full, or when a node relays another node's request. The rules
  // assume that a request's sender is its candidate or leader.
  if ((read->is_request() && (read->is_relayed || message.src != logged.sender)) ||
      messages_.size() == messages_max) {
    return end();
  }
  RaftMessage& kept = messages_[logged.number] = std::move(*read);
  kept.from = logged.from;
  kept.to = logged.to;
  kept.printed = time;
  kept.summary = logged.type + logged.gist;
  kept.starts = node.starts;
  events_.emplace_back(&kept, /*is_delivery=*/false);
  if (kept.kind == RaftMessage::reply) {
    pair_with_request(kept, node);
  }
  kept.has_open_appends = std::ranges::any_of(node.by_kind, [](const auto& open) {
    return open.second.kind == RaftMessage::append_entries;
  });
  const bool is_known = kept.is_request() || kept.answers != RaftMessage::other ||
                        kept.may_answer != RaftMessage::other || request_of(kept) != nullptr;
  if (!is_known && unknown_types_.size() < unknown_types_max) {
    unknown_types_.insert(logged.type);
  }
}

void RaftTrace::pair_with_request(const RaftMessage& reply, Node& sender) {
  has_vote_replies_ |= reply.vote_granted.has_value();
  has_append_replies_ |= reply.success.has_value();
  if (reply.id) {
    OpenRequests& open = sender.by_id[{reply.to, reply.id}];
    sender.by_kind[{reply.to, open.kind}].answer();
    requests_[&reply] = open.answer();
  } else {
    OpenRequests& open = sender.by_kind[{reply.to, reply.answers}];
    has_unasked_replies_ |= open.count == 0;
    requests_[&reply] = open.answer();
  }
}

void RaftTrace::on_delivered(std::uint64_t number) {
  const auto found = messages_.find(number);
  if (has_ended_ || found == messages_.end()) {
    return;
  }
  RaftMessage& message = found->second;
  message.has_arrived = true;
  events_.emplace_back(&message, /*is_delivery=*/true);
  const RaftMessage::Kind asks = message.is_request() ? message.kind : message.may_answer;
  if (asks != RaftMessage::other) {
    nodes_[message.to].asked.emplace(message.from, asks);
  }
  if (message.is_request()) {
    nodes_[message.to].by_kind[{message.from, message.kind}].add(message);
    nodes_[message.to].by_id[{message.from, message.id}].add(message);
  }
}

const RaftMessage* RaftTrace::request_of(const RaftMessage& reply) const {
  const auto found = requests_.find(&reply);
  const bool is_sure = found != requests_.end() && found->second != nullptr &&
                       (reply.id || !has_unasked_replies_) &&
                       found->second->pre_vote == RaftMessage::PreVote::no;
  return is_sure ? found->second : nullptr;
}

/// Every Raft message has a term, so a message without one is usually not Raft's. The exception is
/// a program whose replies the judge has not recognized: those replies may also leave the term out.
bool RaftTrace::may_be_raft(const RaftMessage& message) const {
  return message.term || message.kind == RaftMessage::reply || !has_vote_replies_ ||
         !has_append_replies_;
}

}  // namespace kv::judge
