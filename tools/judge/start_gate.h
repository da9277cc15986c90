// Holds back the messages to a node that has just started, until the node has printed its first
// message.
//
// Many programs handle each message in a thread, `init` too. A message that directly follows `init`
// could then be handled before the node knows its name. The gate does not wait for `init_ok`,
// because a node may ask its peers or a service before it answers `init`.
#pragma once

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "tools/judge/router.h"

namespace kv::judge {

class StartGate {
 public:
  /// The limit of the messages that wait for one node. Further messages are lost.
  static constexpr std::size_t waiting_bytes_max = std::size_t{16} * 1024 * 1024;

  /// Call this when the node starts. Messages that still wait from its previous start are lost.
  void close(NodeId node) { closed_[node] = {}; }
  bool is_closed(NodeId node) const { return closed_.contains(node); }

  /// Holds the message back. The gate of its receiver must be closed.
  void keep(const Router::Letter& letter) {
    Waiting& waiting = closed_.at(letter.link.to);
    if (waiting.bytes + letter.line.size() <= waiting_bytes_max) {
      waiting.bytes += letter.line.size();
      waiting.letters.push_back(letter);
    }
  }

  /// Returns the messages that have waited, the oldest first.
  std::vector<Router::Letter> open(NodeId node) {
    auto waiting = closed_.extract(node);
    return waiting ? std::move(waiting.mapped().letters) : std::vector<Router::Letter>{};
  }

 private:
  struct Waiting {
    std::vector<Router::Letter> letters;
    std::size_t bytes = 0;
  };

  std::map<NodeId, Waiting> closed_;
};

}  // namespace kv::judge
