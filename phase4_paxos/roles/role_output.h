// Collects what a role sends to other roles, here or at other replicas, and its records and log
// lines.
#pragma once

#include <deque>
#include <optional>
#include <string>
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
  RoleOutput(NodeId self, Level note_level) : self_(self), note_level_(note_level) {}

  /// From now on everything goes to `out`.
  void begin(Effects& out) { out_ = &out; }

  NodeId self() const { return self_; }

  /// A message to this replica itself that leaves at_once waits in a queue, see next_local(). One
  /// that leaves after_records comes back from the host when they are durable.
  void send(NodeId to, Bytes message, Leaves leaves) {
    if (to == self_ && leaves == Leaves::at_once) {
      local_.push_back(std::move(message));
    } else {
      out_->sends.push_back({to, std::move(message), leaves == Leaves::after_records});
    }
  }

  /// For link signals, which always leave through the host.
  std::vector<Send>& sends() { return out_->sends; }

  std::vector<ChangeBatch>& changes() { return out_->changes; }

  void record(Bytes record) { out_->records.push_back(std::move(record)); }
  void answer(RequestId request, Reply reply) {
    out_->answers.push_back({request, std::move(reply)});
  }

  /// Whether the log wants this level. Check it before building a line.
  bool notes(Level level) const { return level >= note_level_; }
  void note(Level level, std::string fields) {
    if (notes(level)) {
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
  const Level note_level_;
  Effects* out_ = nullptr;
  std::deque<Bytes> local_;
};

}  // namespace kv::paxos
