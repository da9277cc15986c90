// The messages between judged nodes, in the order in which the judge read and delivered them. The
// trace pairs each reply with its request, where that is certain.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/judge/message_log.h"
#include "tools/judge/raft/raft_message.h"

namespace kv::judge {

class RaftTrace {
 public:
  /// The trace ends after this many messages.
  static constexpr std::size_t messages_max = 200'000;
  static constexpr std::size_t unknown_types_max = 8;

  RaftTrace() = default;
  RaftTrace(const RaftTrace&) = delete;  // the trace holds pointers to its own messages
  RaftTrace& operator=(const RaftTrace&) = delete;

  void on_started(NodeId node) { nodes_[node] = {.starts = nodes_[node].starts + 1}; }
  /// Records a message that a node has printed. `time` counts from the start of the run.
  void on_printed(const LoggedMessage& logged, Duration time, const maelstrom::Message& message);
  /// Records the delivery of the message with this number. A message may be delivered twice.
  /// Unknown numbers are ignored.
  void on_delivered(std::uint64_t number);
  /// Stops recording. Call it when the paper's rules no longer apply, for example because a node
  /// has lost its disk.
  void end() { has_ended_ = true; }

  bool has_ended() const { return has_ended_; }
  /// Returns the first few types of messages that name neither a request of the paper nor its
  /// reply.
  const std::set<std::string>& unknown_types() const { return unknown_types_; }
  std::size_t nodes() const { return nodes_.size(); }
  /// Returns the messages by their numbers in the MessageLog.
  const std::map<std::uint64_t, RaftMessage>& messages() const { return messages_; }
  /// Returns the request that `reply` answers. Returns null if several requests could be meant, or
  /// if the request may be a pre-vote.
  const RaftMessage* request_of(const RaftMessage& reply) const;
  /// Whether `message` may be a Raft message whose type the judge does not know. Call this only for
  /// a message that is not a recognized request.
  bool may_be_raft(const RaftMessage& message) const;

  /// Calls on_printed() and on_delivered() of `rule` with each message, in their order.
  template <class Rule>
  void replay(Rule rule) const {
    for (const auto& [message, is_delivery] : events_) {
      is_delivery ? rule.on_delivered(*message) : rule.on_printed(*message);
    }
  }

 private:
  /// A group of delivered requests that have no answer yet. A reply could belong to any request of
  /// the group. A program with threads may answer them in any order.
  struct OpenRequests {
    std::size_t count = 0;
    /// The single open request; null if two have been open at once.
    const RaftMessage* only = nullptr;
    /// The kind of the open requests; `other` if they differ, or if none is open.
    RaftMessage::Kind kind = RaftMessage::other;

    void add(const RaftMessage& request);
    const RaftMessage* answer();
  };
  struct Node {
    std::uint32_t starts = 0;
    std::map<std::pair<NodeId, RaftNumber>, OpenRequests> by_id{};
    std::map<std::pair<NodeId, RaftMessage::Kind>, OpenRequests> by_kind{};
    /// The senders and kinds of all messages to this node that may have been requests.
    std::set<std::pair<NodeId, RaftMessage::Kind>> asked{};
  };

  void pair_with_request(const RaftMessage& reply, Node& sender);

  std::map<NodeId, Node> nodes_;
  std::map<std::uint64_t, RaftMessage> messages_;
  std::vector<std::pair<const RaftMessage*, bool>> events_;
  std::map<const RaftMessage*, const RaftMessage*> requests_;  // maps each reply to its request
  std::set<std::string> unknown_types_;
  /// True if a node has sent a reply although no request was open. Pairing replies and requests by
  /// their kind is then unreliable, so only in_reply_to is trusted.
  bool has_unasked_replies_ = false;
  bool has_vote_replies_ = false;
  bool has_append_replies_ = false;
  bool has_ended_ = false;
};

}  // namespace kv::judge
