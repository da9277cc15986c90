// A stage is one step of a round of faults. It lists the faults and requests with which the step
// begins, and the conditions that end the step.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/sim/scenario/network.h"
#include "common/sim/scenario/scenario.h"

namespace kv::judge {

/// In the fields of type NodeId, 0 means no node.
struct Stage {
  static constexpr std::uint32_t writes_enough = 10;
  static constexpr Duration review_max = std::chrono::seconds{2};
  static constexpr std::uint64_t reviewed_keys = 30;

  std::string words{};  // describes the stage to the user; if empty, nothing is printed

  // The nodes and their links:
  bool keeps_faults = false;  // the faults of the earlier stages stay
  std::vector<sim::Fault> faults{};
  std::vector<NodeId> resumed{};
  NodeId recalled{};                   // this node's messages that are under way are lost
  std::vector<sim::Link> held{};       // these links hold their messages, even if they are cut
  std::vector<sim::Link> delivered{};  // these links deliver their held messages, oldest first
  std::vector<sim::Link> dropped{};    // these links lose their held messages
  /// These links deliver their held messages one by one, at a rate of three messages in the time
  /// that one election takes.
  std::vector<sim::Link> trickled{};

  // The load:
  bool is_quiet = false;    // the clients begin no requests
  bool keeps_keys = false;  // the clients keep writing the same keys
  NodeId gets_burst{};      // this node gets `burst_writes` writes at once, all to one new key
  std::uint32_t burst_writes = 1;
  NodeId gets_read{};  // this node gets a read of the latest acknowledged write
  NodeId gets_swap{};  // this node gets a cas on the key of that write
  /// If this is true, each node outside `apart` gets a read of the latest acknowledged write
  /// whenever it has sent to several other nodes, up to a limit. So a new leader has a read before
  /// its first entry commits.
  bool reads_at_broadcasts = false;

  // The stage waits for all of the following conditions, and then for the time `linger`.
  /// Wait until `writes` new writes have succeeded. Writes that a node of `apart` has received or
  /// answered don't count.
  bool waits = true;
  std::uint32_t writes = writes_enough;
  std::vector<NodeId> apart{};
  bool reviews = false;  // wait until the latest `keys` keys have been read
  std::uint64_t keys = reviewed_keys;
  /// Wait until `broadcasts` of these nodes have sent to several others. If a node receives no
  /// messages and no requests, such a broadcast means that it campaigns.
  std::vector<NodeId> broadcasters{};
  std::uint32_t broadcasts = 0;
  /// Wait until this node, which has received the latest burst of writes, acknowledges one of those
  /// writes or a later write. The next stage then begins before any other message is delivered, and
  /// its `words` mention the acknowledgement.
  NodeId acknowledger{};
  /// Wait until this node has sent the first value of its latest burst to enough nodes for a
  /// majority.
  NodeId replicator{};
  /// Once `replicator` has sent that value on a link, hold back its further messages on that link.
  bool stops_replicator = false;
  Duration linger = std::chrono::milliseconds{250};

  /// The timeout of the conditions above. If a stage with `waits` times out, its round ends. If any
  /// other stage times out, the round continues, but leaves out the next `skips` stages.
  Duration wait_max = std::chrono::seconds{13};
  std::uint32_t skips = 0;
  /// The stage waits until the nodes in `broadcasters` campaign, because the round wants to get
  /// them elected.
  bool awaits_campaign = false;
  bool tests_choice = false;  // a timeout means that the judge could not choose the leader
  /// If true, the time until the stage's first successful write is recorded as the duration of an
  /// election.
  bool times_election = false;

  /// Returns a stage that ends all faults, and waits for writes.
  static Stage calm() { return {.words = "heal everything, and go on", .writes = 3, .linger = {}}; }
  /// Returns a stage that reads the latest keys, and so shows the contents of the current leader's
  /// store.
  static Stage review() {
    return {.keeps_faults = true,
            .waits = false,
            .reviews = true,
            .linger = {},
            .wait_max = review_max};
  }
};

}  // namespace kv::judge
