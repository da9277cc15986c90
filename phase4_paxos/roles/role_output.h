// Collects what a role sends to other roles, here or at other replicas, and its records and log
// lines.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/kv/replica.h"

namespace kv::paxos {

enum class Leaves : std::uint8_t {
  at_once,        // nothing in it depends on this step's records
  after_records,  // it reveals records of this step
};

class RoleOutput {
 public:
  RoleOutput(NodeId self, Level log_level) : self_(self), log_level_(log_level) {}

  /// From now on everything goes to `out`.
  void begin(Effects& out) { out_ = &out; }

  NodeId self() const { return self_; }

  /// The message leaves while the disk syncs, so it must not reveal this step's records. A message
  /// to this replica itself waits in a queue: see next_local().
  void send_before_sync(NodeId to, Bytes message) {
    if (to == self_) {
      local_.push_back(std::move(message));
    } else {
      out_->send_before_sync(to, std::move(message));
    }
  }
  /// As send_before_sync(), to each of `nodes` except this replica.
  void send_to_others(const std::vector<NodeId>& nodes, const Bytes& message) {
    for (const NodeId node : nodes) {
      if (node != self_) {
        out_->send_before_sync(node, message);
      }
    }
  }
  /// As send_to_others(), and then to this replica.
  void send_to_all(const std::vector<NodeId>& nodes, Bytes message) {
    send_to_others(nodes, message);
    local_.push_back(std::move(message));
  }
  /// The host sends the message when this step's records are durable, also to this replica itself.
  void send_after_sync(NodeId to, Bytes message) { out_->send_after_sync(to, std::move(message)); }
  /// For callers that choose between the two at run time.
  void send(NodeId to, Bytes message, Leaves leaves) {
    leaves == Leaves::at_once ? send_before_sync(to, std::move(message))
                              : send_after_sync(to, std::move(message));
  }

  /// For link signals, which always leave through the host.
  std::vector<Send>& sends() { return out_->sends; }

  /// For code that the protocols share, and that fills Effects itself.
  Effects& effects() { return *out_; }
  Level log_level() const { return log_level_; }

  std::vector<ChangeBatch>& changes() { return out_->changes; }

  void record(Bytes record) { out_->records.push_back(std::move(record)); }
  void answer(RequestId request, Reply reply) {
    out_->answers.push_back({request, std::move(reply)});
  }

  /// A view can't travel in a message, so the learner answers its request directly. Meanwhile the
  /// frontend may refuse that request, or hand it over again. The frontend's output therefore
  /// passes only the first answer. The outputs of other threads expect nothing, and pass all.
  void expect_view(RequestId request) {
    filters_views_ = true;
    open_views_.insert(request.value);
  }
  void answer_view(RequestId request, Reply reply) {
    if (!filters_views_ || open_views_.erase(request.value) > 0) {
      answer(request, std::move(reply));
    }
  }

  /// Whether the log wants this level. Check it before building a line.
  bool logs(Level level) const { return level >= log_level_; }
  void log_event(Level level, std::string fields) {
    if (logs(level)) {
      out_->notes.push_back({level, std::move(fields)});
    }
  }

  std::optional<Bytes> next_local() {
    if (local_.empty()) {
      return std::nullopt;
    }
    Bytes message = std::move(local_.front());
    local_.pop_front();
    return message;
  }

 private:
  const NodeId self_;
  const Level log_level_;
  Effects* out_ = nullptr;
  std::deque<Bytes> local_;
  bool filters_views_ = false;
  std::unordered_set<std::uint64_t> open_views_;
};

}  // namespace kv::paxos
