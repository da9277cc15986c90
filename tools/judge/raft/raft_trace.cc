#include "tools/judge/raft/raft_trace.h"

namespace kv::judge {

void RaftTrace::OpenRequests::add(const RaftMessage& request) {
  only = ++count == 1 ? &request : nullptr;
}

const RaftMessage* RaftTrace::OpenRequests::answer() {
  count -= count > 0 ? 1 : 0;
  return std::exchange(only, nullptr);
}

void RaftTrace::on_started(NodeId node) {
  states_[node] = {.starts = states_[node].starts + 1, .by_id = {}, .by_kind = {}};
}

void RaftTrace::on_printed(std::uint64_t number, Duration time, NodeId from, NodeId to,
                           const maelstrom::Message& message) {
  const auto read = has_ended_ || from == to ? std::nullopt : read_raft_message(from, to, message);
  if (!read) {
    return;
  }
  if (read->is_relayed || messages_.size() == messages_max) {
    return end();
  }
  RaftMessage& kept = messages_.emplace_back(*read);
  kept.printed = time;
  kept.starts = states_[from].starts;
  by_number_[number] = &kept;
  events_.push_back({&kept, /*is_delivery=*/false});
  if (kept.kind == RaftMessage::Kind::reply) {
    has_vote_replies_ |= kept.vote_granted.has_value();
    has_append_replies_ |= kept.success.has_value();
    pair_up(kept);
  }
}

void RaftTrace::on_delivered(std::uint64_t number) {
  const auto found = by_number_.find(number);
  if (has_ended_ || found == by_number_.end()) {
    return;
  }
  const RaftMessage& message = *found->second;
  events_.push_back({&message, /*is_delivery=*/true});
  if (message.is_request()) {
    Node& receiver = states_[message.to];
    receiver.by_kind[{message.from, message.kind}].add(message);
    if (message.id) {
      receiver.by_id[{message.from, *message.id}].add(message);
    }
  }
}

void RaftTrace::pair_up(const RaftMessage& reply) {
  Node& node = states_[reply.from];
  const RaftMessage* request = nullptr;
  if (reply.id) {
    request = node.by_id[{reply.to, *reply.id}].answer();
    if (request != nullptr) {
      node.by_kind[{reply.to, request->kind}].answer();
    }
  } else if (reply.answers) {
    OpenRequests& open = node.by_kind[{reply.to, *reply.answers}];
    has_unasked_replies_ |= open.count == 0;
    request = open.answer();
  }
  if (request != nullptr) {
    requests_[&reply] = request;
  }
}

const RaftMessage* RaftTrace::request_of(const RaftMessage& reply) const {
  const auto found = requests_.find(&reply);
  return found == requests_.end() || (has_unasked_replies_ && !reply.id) ? nullptr : found->second;
}

/// Each message of Raft has a term. But a program whose replies have other names may leave it out.
bool RaftTrace::may_be_raft(const RaftMessage& message) const {
  return message.term || message.kind == RaftMessage::Kind::reply || !has_vote_replies_ ||
         !has_append_replies_;
}

}  // namespace kv::judge
