// What is left of a lesson that was played: its log, its clients' history, and its replicas'
// states.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/checker/operation.h"
#include "common/core/result.h"
#include "tools/lessons/lesson.h"
#include "tools/logs/steps/scene_reader.h"

namespace kv::lessons {

struct LogEntry {
  std::string text;        // "colour = blue"
  std::uint64_t term = 0;  // only in Raft
  std::string ballot{};    // only in Paxos, until it is final
  bool is_final = false;   // the replica knows that it is chosen or committed

  bool operator==(const LogEntry&) const = default;
};

/// A replica that is down keeps its last state here.
struct ReplicaState {
  bool is_up = false;
  bool leads = false;
  std::map<std::uint64_t, LogEntry> log{};  // by slot or index
  std::vector<std::string> locked{};        // keys
  std::map<std::string, std::string> store{};

  bool operator==(const ReplicaState&) const = default;
};

struct StateChange {
  logs::Micros at = 0;
  std::uint32_t node = 0;
  ReplicaState state;
};

struct LessonRun {
  std::vector<logs::TimedLine> lines;  // in the order of their times
  std::vector<checker::Operation> history;
  std::vector<StateChange> changes{};             // empty in phases 1 and 2
  std::optional<std::string> broken_invariant{};  // the first one; the run has continued after it
  std::map<std::uint64_t, std::string> proposals{};  // the value of each accept, by message number
};

/// Each plays a lesson of its phase, and is in a library of its own.
Result<LessonRun> play_sockets(const Lesson& lesson);
Result<LessonRun> play_rpc(const Lesson& lesson);
Result<LessonRun> play_two_phase(const Lesson& lesson);
Result<LessonRun> play_paxos(const Lesson& lesson);
Result<LessonRun> play_raft(const Lesson& lesson);

}  // namespace kv::lessons
