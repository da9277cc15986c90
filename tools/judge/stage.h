// One step of a round of faults: what happens when it begins, and what it waits for.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/sim/scenario/network.h"
#include "common/sim/scenario/scenario.h"

namespace kv::judge {

/// A node 0 means none.
struct Stage {
  static constexpr std::uint32_t writes_enough = 10;
  static constexpr Duration review_max = std::chrono::seconds{2};
  static constexpr std::uint64_t reviewed_keys = 30;

  std::string words{};  // for people; empty: nothing worth telling

  // The nodes and their links:
  bool keeps_faults = false;  // of the stages before it
  std::vector<sim::Fault> faults{};
  std::vector<NodeId> resumed{};
  NodeId recalled{};                   // its messages that are under way are lost
  std::vector<sim::Link> held{};       // their messages wait, even if the link is cut
  std::vector<sim::Link> delivered{};  // what waits there arrives now, the oldest first
  std::vector<sim::Link> dropped{};    // what waits there is lost
  std::vector<sim::Link> trickled{};   // one held message arrives, three times an election

  // The load:
  bool is_quiet = false;    // the clients begin no requests
  bool keeps_keys = false;  // they go on writing the same keys
  NodeId gets_burst{};      // see Clients::begin_burst()
  std::uint32_t burst_writes = 1;
  NodeId gets_read{};  // of the latest acknowledged write
  NodeId gets_swap{};  // a cas that replaces that write
  /// A node that is not `apart` gets such a read when it has sent to several others, a few times.
  /// So a new leader has one before its first entry commits.
  bool reads_at_broadcasts = false;

  // It waits for all of these, and then it lingers:
  /// For `writes` new writes that no node of `apart` has got or answered.
  bool waits = true;
  std::uint32_t writes = writes_enough;
  std::vector<NodeId> apart{};
  bool reviews = false;  // until the latest `keys` keys are read
  std::uint64_t keys = reviewed_keys;
  /// Until `broadcasts` of these nodes have sent to several others. A node that hears nothing and
  /// gets no requests does that when it campaigns.
  std::vector<NodeId> broadcasters{};
  std::uint32_t broadcasts = 0;
  /// Until this node, which has got the latest burst, has acknowledged a write since. The next
  /// stage begins before any other message moves, and its words say so.
  NodeId acknowledger{};
  /// Until it has sent the first value of its latest burst to enough nodes for a majority.
  NodeId replicator{};
  bool stops_replicator = false;  // on each link, that message is the last to arrive
  Duration linger = std::chrono::milliseconds{250};

  /// Then a stage that `waits` ends its round. Any other goes on, without the next `skips` stages.
  Duration wait_max = std::chrono::seconds{13};
  std::uint32_t skips = 0;
  bool awaits_campaign = false;  // of the broadcasters, which the round wants to elect
  bool tests_choice = false;     // if it waits in vain, the judge has failed to choose a leader
  bool times_election = false;   // its first write shows how long an ordinary election takes

  /// It ends all faults, and waits for writes.
  static Stage calm() { return {.words = "heal everything, and go on", .writes = 3, .linger = {}}; }
  /// It shows what the leader of the moment has in its store.
  static Stage review() {
    return {.keeps_faults = true,
            .waits = false,
            .reviews = true,
            .linger = {},
            .wait_max = review_max};
  }
};

}  // namespace kv::judge
