// Which peers are silent, and whose disks are full. An update needs a promise from every replica.
// If one of them can't give it, the update is refused at once as certainly not executed.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/failure_reason.h"

namespace kv::two_phase {

inline std::string full_disk_of(NodeId node) {
  return "the disk of replica " + std::to_string(node.value) + " is full";
}

class PeerHealth {
 public:
  /// A peer is silent when nothing has come from it for `silence`. Heartbeats come more often than
  /// that.
  PeerHealth(const std::vector<NodeId>& peers, Duration silence) : silence_(silence) {
    for (const NodeId peer : peers) {
      heard_[peer] = {};
    }
  }

  /// New peers count as heard now.
  void set_peers(Instant now, const std::vector<NodeId>& peers) {
    for (const NodeId peer : peers) {
      heard_.try_emplace(peer, now);
    }
    for (auto each = heard_.begin(); each != heard_.end();) {
      if (std::ranges::contains(peers, each->first)) {
        ++each;
        continue;
      }
      silent_.erase(each->first);
      full_.erase(each->first);
      each = heard_.erase(each);
    }
  }

  /// After a start, all peers count as heard now.
  void start(Instant now) {
    silent_.clear();
    full_.clear();
    for (auto& [peer, at] : heard_) {
      at = now;
    }
  }
  void on_heard(Instant now, NodeId from) {
    if (const auto known = heard_.find(from); known != heard_.end()) {
      known->second = now;
      silent_.erase(from);
    }
  }
  /// Bytes of a long message move, and its heartbeats may queue behind them. A silent peer stays
  /// silent: the bytes may be those of another disk with its number.
  void on_transfer(Instant now, NodeId peer) {
    if (!silent_.contains(peer)) {
      on_heard(now, peer);
    }
  }
  /// The disk of `node` has space or is full. `node` may be this replica.
  void set_disk_space(NodeId node, bool has_space) {
    if (has_space) {
      full_.erase(node);
    } else {
      full_.insert(node);
    }
  }
  /// Syncs take up to this time, and a heartbeat may wait for two of them.
  void set_disk_delay(Duration delay) { disk_delay_ = delay; }
  /// The peer has missed a timeout. It counts as silent until its next message.
  void suspect(NodeId peer) { silent_.insert(peer); }
  void tick(Instant now) {
    for (const auto& [peer, at] : heard_) {
      if (now - at >= silence_ + 2 * disk_delay_) {
        silent_.insert(peer);
      }
    }
  }

  /// Why an update that begins now would not get all promises.
  std::optional<std::string> why_blocked() const {
    if (!silent_.empty()) {
      return "replica " + std::to_string(silent_.begin()->value) +
             words_of(FailureReason::node_is_silent);
    }
    return full_.empty() ? std::nullopt : std::optional{full_disk_of(*full_.begin())};
  }

  const std::set<NodeId>& silent() const { return silent_; }
  const std::set<NodeId>& full() const { return full_; }

 private:
  Duration silence_;
  Duration disk_delay_{};
  std::map<NodeId, Instant> heard_;
  std::set<NodeId> silent_;
  std::set<NodeId> full_;
};

}  // namespace kv::two_phase
