#include "tools/judge/raft/raft_trace.h"

namespace kv::judge {

const RaftMessage* RaftTrace::OpenRequests::answer() {
  count -= count > 0 ? 1 : 0;
  return std::exchange(only, nullptr);
}

void RaftTrace::on_printed(const LoggedMessage& logged, Duration time,
                           const maelstrom::Message& message) {
  auto read = has_ended_ || logged.from == logged.to ? std::nullopt : read_raft_message(message);
  if (!read) {
    return;
  }
  // Stop recording when the trace is full, or when a node relays another node's request. The rules
  // assume that a request's sender is its candidate or leader.
  if ((read->is_request() && (read->is_relayed || message.src != logged.sender)) ||
      messages_.size() == messages_max) {
    return end();
  }
  Node& node = nodes_[logged.from];
  RaftMessage& kept = messages_[logged.number] = std::move(*read);
  kept.from = logged.from;
  kept.to = logged.to;
  kept.printed = time;
  kept.summary = logged.type + logged.gist;
  kept.starts = node.starts;
  events_.emplace_back(&kept, /*is_delivery=*/false);
  if (kept.kind != RaftMessage::reply) {
    return;
  }
  has_vote_replies_ |= kept.vote_granted.has_value();
  has_append_replies_ |= kept.success.has_value();
  if (!kept.id) {
    has_unasked_replies_ |= node.by_kind[{kept.to, kept.answers}].count == 0;
    requests_[&kept] = node.by_kind[{kept.to, kept.answers}].answer();
  } else if (const RaftMessage* const request = node.by_id[{kept.to, kept.id}].answer()) {
    requests_[&kept] = request;
    node.by_kind[{kept.to, request->kind}].answer();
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
