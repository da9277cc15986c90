// Remembers the last process of each member, to recognise older copies of a disk.
//
// Each start of a member is a process. It tells every other member its number, its ID and its
// history (common/replica/members/start_history.h), and each records it before it answers. Until
// all have answered, the process promises nothing. If a disk is restored to an earlier state, its
// history lacks the process that the others know.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "common/core/ids.h"
#include "common/core/transformed.h"
#include "common/replica/members/start_history.h"
#include "phase3_2pc/messages.h"

namespace kv::two_phase {

class KnownProcesses {
 public:
  // The last processes of the other members.

  void recover(const ProcessOfNode& recorded) {
    Process& known = last_[recorded.node];
    known = recorded.process.number > known.number ? recorded.process : known;
  }
  /// True if this process is new, and must be recorded. False for an older copy.
  bool hear(NodeId node, const Process& process, const StartHistory& history) {
    Process& known = last_[node];
    const bool is_later = known != process && history.includes(as_start(known), as_start(process));
    known = is_later ? process : known;
    return is_later;
  }
  Process last_of(NodeId node) const {
    const auto last = last_.find(node);
    return last == last_.end() ? Process{} : last->second;
  }
  /// Returns the processes for a snapshot.
  std::vector<ProcessOfNode> all() const {
    return transformed(last_, [](const auto& last) {
      return ProcessOfNode{.node = last.first, .process = last.second, .history = {}};
    });
  }

  // The process of this replica.

  void recover_own(const ProcessOfNode& recorded) {
    own_ = recorded.process;
    history_ = recorded.history;
  }
  /// Record own() and history() before a message has them.
  void begin(const Process& own) {
    history_.add(as_start(own_));
    own_ = own;
    told_.clear();
  }
  /// While this disk is no member's, the others may know processes of another disk of its node.
  void forget_own() { recover_own({}); }
  /// True if the history has changed, and must be recorded.
  bool trim_history(const std::vector<NodeId>& peers) { return are_told(peers) && history_.trim(); }
  const Process& own() const { return own_; }
  const StartHistory& history() const { return history_; }
  /// `node` has recorded `known` as the last process of this node. False if this disk does not
  /// have that one: then it is an older copy.
  bool on_answer(NodeId node, const Process& known) {
    if (known == own_) {
      told_.insert(node);
    }
    return history_.includes(as_start(known), as_start(own_));
  }
  bool is_told(NodeId node) const { return told_.contains(node); }
  bool are_told(const std::vector<NodeId>& nodes) const {
    return std::ranges::all_of(nodes, [this](NodeId node) { return is_told(node); });
  }

 private:
  static DiskStart as_start(const Process& process) {
    return {.number = process.number, .id = process.id};
  }

  std::map<NodeId, Process> last_;
  Process own_;
  StartHistory history_;
  std::set<NodeId> told_;
};

}  // namespace kv::two_phase
