// Describes a protocol's replicas and messages for the page and the lessons.
#pragma once

#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/kv/replica.h"
#include "common/sim/protocol.h"
#include "common/wire/json_object.h"

namespace kv::playground {

/// The newest entries of a log are shown.
inline constexpr std::size_t entries_shown_max = 12;

class View {
 public:
  View() = default;
  View(const View&) = delete;
  View& operator=(const View&) = delete;
  virtual ~View() = default;

  /// Adds `role`, `epoch` (its term or ballot), `silent` (it may not vote), its `log` or `locks`,
  /// and from its `store` the values of `keys`. Paxos adds its `running` roles and its proposer's
  /// `ballot`, and two-phase commit the `homes` of the keys.
  virtual void replica(const Replica& replica, const std::set<std::string>& keys,
                       wire::JsonObject& out) = 0;
  /// When, by its own clock, the replica will try to become leader unless it hears one.
  virtual Instant election_at(const Replica&) const { return never; }
  /// As in the log.
  virtual std::string_view message_name(ByteView message) const = 0;
  /// Adds `text`, `fields`, and `quiet` for heartbeats and the like.
  virtual void message(NodeId from, NodeId to, ByteView message, wire::JsonObject& out) = 0;
};

/// A protocol for the simulator, with its view. Both are null if a flag is not offered.
struct ShownProtocol {
  std::unique_ptr<sim::Protocol> protocol;
  std::unique_ptr<View> view;
};
/// It takes no flags.
ShownProtocol shown_two_phase(std::string_view flags, Level log_level);
/// It takes `--leader none` and then `--acceptor MODE`, as phase4_sim does.
ShownProtocol shown_paxos(std::string_view flags, Level log_level);
/// With `--append-bytes-max 1`, each entry travels in a message of its own.
ShownProtocol shown_raft(std::string_view flags, Level log_level);

/// "colour = blue", "delete colour".
std::string text_of(const Command& command);

/// An entry of a log.
struct EntryShown {
  std::uint64_t index = 0;
  std::uint64_t term = 0;  // only Raft's entries have one
  std::string text;
  bool chosen = false;
  std::string ballot{};  // in which a Paxos acceptor has accepted it; empty if `chosen`

  static void fields(auto& self, auto& visit) {
    visit("place", self.index);
    visit("term", self.term);
    visit("text", self.text);
    visit("chosen", self.chosen);
    visit("ballot", self.ballot);
  }
};

/// `value_of(key)` returns an optional.
void add_store(wire::JsonObject& out, const std::set<std::string>& keys, auto value_of) {
  wire::JsonObject store;
  for (const std::string& key : keys) {
    if (const std::optional<ByteView> value = value_of(key)) {
      store(key, *value);
    }
  }
  out("store", store);
}

}  // namespace kv::playground
