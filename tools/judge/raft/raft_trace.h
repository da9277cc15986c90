// The messages between judged nodes, in the order in which the judge read and delivered them. The
// trace pairs each reply with its request, where that is certain.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <unordered_map>
#include <utility>
#include <vector>

#include "tools/judge/raft/raft_message.h"

namespace kv::judge {

class RaftTrace {
 public:
  /// The trace ends after so many messages, which take about 100 MB.
  static constexpr std::size_t messages_max = 250'000;

  explicit RaftTrace(std::uint32_t nodes) : nodes_(nodes) {}
  RaftTrace(const RaftTrace&) = delete;  // it points into itself
  RaftTrace& operator=(const RaftTrace&) = delete;

  void on_started(NodeId node);
  /// `number` identifies the message. `time` counts from the start of the run.
  void on_printed(std::uint64_t number, Duration time, NodeId from, NodeId to,
                  const maelstrom::Message& message);
  /// A message may arrive twice. Unknown numbers are ignored.
  void on_delivered(std::uint64_t number);
  /// The paper's rules no longer apply, for example because a node has lost its disk.
  void end() { has_ended_ = true; }

  std::uint32_t nodes() const { return nodes_; }
  const std::deque<RaftMessage>& messages() const { return messages_; }
  /// Null unless the message is a reply, and exactly one request can be meant.
  const RaftMessage* request_of(const RaftMessage& reply) const;
  /// Whether a message that is no request may be a part of the protocol under an unknown name.
  bool may_be_raft(const RaftMessage& message) const;

  /// Calls on_printed() and on_delivered() of `rule` with each message, in their order.
  template <class Rule>
  void replay(Rule& rule) const {
    for (const auto& [message, is_delivery] : events_) {
      is_delivery ? rule.on_delivered(*message) : rule.on_printed(*message);
    }
  }

 private:
  struct Event {
    const RaftMessage* message = nullptr;
    bool is_delivery = false;
  };
  /// Delivered requests that a reply can't tell apart. Threads may answer them in any order.
  struct OpenRequests {
    std::size_t count = 0;
    const RaftMessage* only = nullptr;  // unless two have been open at once

    void add(const RaftMessage& request);
    const RaftMessage* answer();
  };
  struct Node {
    std::uint32_t starts = 0;
    std::map<std::pair<NodeId, std::int64_t>, OpenRequests> by_id;
    std::map<std::pair<NodeId, RaftMessage::Kind>, OpenRequests> by_kind;
  };

  void pair_up(const RaftMessage& reply);

  const std::uint32_t nodes_;
  std::map<NodeId, Node> states_;
  std::deque<RaftMessage> messages_;
  std::vector<Event> events_;
  std::unordered_map<std::uint64_t, const RaftMessage*> by_number_;
  std::unordered_map<const RaftMessage*, const RaftMessage*> requests_;  // by their replies
  bool has_unasked_replies_ = false;  // then only in_reply_to pairs
  bool has_vote_replies_ = false;
  bool has_append_replies_ = false;
  bool has_ended_ = false;
};

}  // namespace kv::judge
