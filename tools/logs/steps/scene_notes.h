// What server.txt takes from the scenes of a run (see scene.h), so that it agrees with steps.txt.
// No single log line has these facts. Under load, they cover only a sample of the operations.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "tools/logs/steps/scene_reader.h"

namespace kv::logs {

struct SceneNotes {
  using NodeAndTime = std::pair<std::uint32_t, Micros>;

  std::vector<std::string> heading{};  // the phase, and the nodes' letters in steps.txt
  /// The meaning of each heartbeat or reply that counts in a cost, by its sender, number and time.
  std::map<std::tuple<std::uint32_t, std::uint64_t, Micros>, std::string> heartbeats{};
  std::map<NodeAndTime, std::string> reads{};  // Paxos and Raft: why the node could answer
  std::set<NodeAndTime> failures{};            // the failures of roles that a scene names
  /// Raft: how many replies to a forwarded write followed the first one, by the write's ID.
  std::map<std::string, std::uint32_t> resent_replies{};
};

SceneNotes notes_of(const RunLines& run);

}  // namespace kv::logs
