// What server.txt takes from the scenes of a run (see scene.h), so that it agrees with steps.txt.
// No single log line has these facts.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "tools/logs/steps/scene_reader.h"

namespace kv::logs {

/// Under load, the notes cover only a sample of the operations.
struct SceneNotes {
  /// Operations are exempt from the sampling until their scenes have examined this many log lines.
  static constexpr std::size_t examined_lines_max = 1'000'000;

  std::string letters{};  // "A is node 3, B is node 1 …"; empty if steps.txt has no letters
  /// The heartbeats and their replies that count in an operation's cost, by sender, receiver and
  /// number.
  std::map<std::tuple<std::uint32_t, std::uint32_t, std::uint64_t>, SceneRow> heartbeats{};
  // The next two have a node and a time as their key.
  /// Why a replica of Paxos or Raft could answer a read.
  std::map<std::pair<std::uint32_t, Micros>, std::string> reads{};
  /// The failures of roles that a scene names.
  std::set<std::pair<std::uint32_t, Micros>> failures{};
};

SceneNotes notes_of(const RunLines& run);

}  // namespace kv::logs
