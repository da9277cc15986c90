// Turns the lines of a run's logs into scenes (see scene.h) while the logs grow. The reader has no
// clock of its own, so the same lines give the same scenes, both live in `quintet run` and
// afterwards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "tools/logs/model/run_log.h"
#include "tools/logs/steps/fault_words.h"
#include "tools/logs/steps/operation_scene.h"
#include "tools/logs/steps/side_scenes.h"

namespace kv::logs {

/// Not thread-safe: use a SceneReader from one thread at a time.
class SceneReader {
 public:
  /// A scene is held back this long for further log lines, because servers buffer their lines, and
  /// some answers come late.
  static constexpr Micros delay = 250'000;
  /// An operation without an answer is shown after this time.
  static constexpr Micros answer_timeout = 6'000'000;
  /// The rate limit for showing operations. The first `burst_operations_max` operations are all
  /// shown, and then only one in each `operation_interval`. A pause of `pause_min` without
  /// operations allows a new burst. Malformed packets have the same burst and rate.
  static constexpr std::int64_t burst_operations_max = 50;
  static constexpr Micros operation_interval = 1'000'000;
  static constexpr Micros pause_min = 150'000;
  /// If more than `waiting_requests_max` request lines wait to be read, the cluster counts as under
  /// load. A burst then shows only `load_operations_max` operations.
  static constexpr std::int64_t waiting_requests_max = 200;
  static constexpr std::int64_t load_operations_max = 3;
  /// The least time between two notices that tell the user that only some operations are shown.
  static constexpr Micros notice_interval = 10'000'000;
  /// The most operations, clients or keys that are tracked at once.
  static constexpr std::size_t open_max = 10'000;

  /// The rate limit begins only after the scenes of operations have examined `free_lines` log
  /// lines. With SIZE_MAX, the reader shows every operation.
  explicit SceneReader(std::size_t free_lines = 0) : free_lines_(free_lines) {}

  /// Adds a line of a server, of the cluster, or of any client. Lines may come in any order.
  void add(std::string_view line) { log_.add(line); }
  /// Records that the caller has skipped the log lines of the interval `when`, so that operations
  /// with missing lines are not shown.
  void miss(const Interval& when) { log_.miss(when); }

  /// Returns the scenes that ended at least `delay` before `now`, in order.
  std::vector<Scene> take(Micros now);
  /// Returns all remaining scenes. Call this after the last line.
  std::vector<Scene> finish();

  const FaultWords& faults() const { return faults_; }

 private:
  struct Open {
    LoggedOperation operation;
    bool has_client = false;  // the client has logged the request too
    std::uint32_t asked = 0;  // the last node that logged the request
    Micros due = 0;           // at this time the operation is shown, even if lines are missing
    std::string key{};        // the key of a write, once a server has logged the request
    bool has_result = false;  // the last answer was ok, not_found or conflict
  };
  /// Facts about an operation that are kept after its scene, because its ID can appear again.
  struct Known {
    std::string title{};
    bool is_conditional = false;
    bool is_reused = false;
    bool was_answered = false;  // a server has answered the operation
    bool has_ended = false;     // the client has logged the operation's end
    bool is_executed = false;
    bool is_uncertain = false;  // the write was shown as not successful, but may still be executed
  };
  /// Counts the writes of one key that are unanswered or may still be executed, and records whether
  /// two of them overlap.
  struct Writers {
    std::size_t count = 0;
    bool overlap = false;
  };

  void read(const Step& step);
  void read_client(const Step& step);
  void read_server(const Step& step);
  void read_request(const Step& step);
  void read_execution(const Step& step);
  void read_message(const Step& step);
  void read_addresses(const Step& step);
  bool operation_runs(Micros at) const;
  bool is_asked(std::uint32_t node) const;
  void report_changes(const Step& step);
  void report_dropped(const Step& step);
  void report(Scene::Kind kind, const Claim& claim);
  Open* open(const Step& request);
  void close(const std::string& id, Micros at);
  void close_due(Micros now);
  bool show(Open& closed, Known& known);
  void announce_sample(Micros at);
  void take_side_scene(Micros now);
  void put_below_its_writes(Scene& catch_up, Micros now) const;
  void add_scene(Scene scene);

  std::size_t free_lines_;
  RunLog log_;
  FaultWords faults_;
  SideScenes side_;
  std::vector<Scene> scenes_;  // the scenes that take() has not returned yet
  Micros read_until_ = 0;

  std::map<std::string, std::uint32_t, std::less<>> nodes_by_port_;
  std::map<std::string, std::uint32_t, std::less<>> targets_;  // the node that each client talks to
  /// Unanswered requests of clients whose node is not known yet, by operation ID.
  std::map<std::string, Step, std::less<>> unassigned_requests_;
  std::map<std::string, Open, std::less<>> open_;
  std::map<std::string, Known, std::less<>> known_;
  std::deque<std::string> known_ids_;  // the keys of `known_`, the oldest first
  std::map<std::string, Writers, std::less<>> writers_;
  Micros operations_ran_until_ = 0;
  bool is_under_load_ = false;

  /// The state of the rate limit. Each shown operation advances this time by `operation_interval`.
  /// An operation is hidden if the advanced time would be later than the operation's end.
  Micros shown_until_ = 0;
  Micros dropped_until_ = 0;  // like `shown_until_`, but for malformed packets
  std::uint64_t hidden_ = 0;  // operations not shown since the last notice
  std::uint64_t hidden_drops_ = 0;
  Micros noticed_at_ = INT64_MIN / 2;
  std::uint32_t named_leader_ = 0;  // the last node that a scene has called the leader
  std::string named_round_;         // its ballot or term
};

/// A log line with its timestamp.
struct TimedLine {
  Micros at = 0;
  std::string text;
  /// Above 0 if the servers' clock was set back to this line's time. The lines of the next
  /// `set_back` microseconds then mix what happened before and after that step.
  Micros set_back = 0;
};
/// The limit on the total size of the lines that lines_in() returns.
inline constexpr std::size_t finished_log_bytes_max = std::size_t{1024} * 1024 * 1024;
/// Returns the lines of these logs in time order, without copies. Each file ends with its first
/// line after `until`. Fails if a file can't be read, or beyond `finished_log_bytes_max`.
Result<std::vector<TimedLine>> lines_in(const std::vector<std::string>& files,
                                        Micros until = INT64_MAX);

struct RunLines {
  std::span<const TimedLine> lines;
  RunFacts facts{};
};
/// Splits logs that several runs have continued. A run begins when a cluster starts, or when a
/// server starts by itself while no other server runs. `lines` must be in time order.
std::vector<RunLines> split_into_runs(std::span<const TimedLine> lines);
/// Passes the scenes of a finished run to `take`. `lines` must be in time order.
void read_scenes(std::span<const TimedLine> lines, SceneReader reader,
                 const std::function<void(const Scene&)>& take);

}  // namespace kv::logs
