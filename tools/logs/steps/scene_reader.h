// Turns the lines of a run's logs into scenes while the logs grow. It is told the time, so the same
// lines give the same scenes, in `quintet run` and afterwards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "tools/logs/model/run_log.h"
#include "tools/logs/steps/fault_words.h"
#include "tools/logs/steps/operation_scene.h"
#include "tools/logs/steps/side_scenes.h"

namespace kv::logs {

/// Use it from one thread at a time.
class SceneReader {
 public:
  /// A scene waits so long for lines: servers collect them, and some answers come late.
  static constexpr Micros delay = 250'000;
  /// An operation without an answer is shown after this time.
  static constexpr Micros answer_timeout = 6'000'000;
  /// So many operations are shown at once, and then one in each interval until they pause. The
  /// same holds for malformed packets.
  static constexpr std::int64_t burst_operations_max = 50;
  static constexpr Micros operation_interval = 1'000'000;
  static constexpr Micros pause_least = 150'000;
  /// With more requests than this waiting to be read, there is a load: then only a few are shown.
  static constexpr std::int64_t waiting_requests_max = 200;
  static constexpr std::int64_t load_operations_max = 3;
  /// How often it says that it shows a sample.
  static constexpr Micros notice_interval = 10'000'000;
  static constexpr std::size_t open_max = 10'000;  // operations; also clients and keys

  /// `shows_all`: it takes no samples, whatever that costs.
  explicit SceneReader(bool shows_all = false) : shows_all_(shows_all) {}

  /// A line of a server, of the cluster, or of any client, in any order.
  void add(std::string_view line) { log_.add(line); }
  /// The caller has left out lines of that time.
  void miss(const Interval& when) { log_.miss(when); }

  /// The scenes that have ended until `delay` before `now`, in their order.
  std::vector<Scene> take(Micros now);
  /// All the rest. No line follows.
  std::vector<Scene> finish();

  const FaultWords& faults() const { return faults_; }

 private:
  struct Open {
    LoggedOperation operation;
    bool has_client = false;  // its client's log has it
    std::uint32_t asked = 0;  // the node that logged its request last
    Micros due = 0;           // then it is shown, whatever is missing
    std::string key{};        // of a write, once a server has it
    bool has_result = false;  // of the store
  };
  /// What outlasts the scene of an operation, since its ID can come again.
  struct Known {
    std::string title{};
    bool is_conditional = false;
    bool is_reused = false;
    bool was_answered = false;  // by a server
    bool has_ended = false;     // at its client
    bool is_executed = false;
    bool is_uncertain = false;  // a write that was shown without an OK
  };
  /// The writes of one key that are open, or that may still be executed.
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
  void tell_news(const Step& step);
  void tell_dropped(const Step& step);
  void tell(Scene::Kind kind, Claim claim);
  Open* open(const Step& request);
  void close(const std::string& id, Micros at);
  void close_due(Micros now);
  bool show(Open& closed, Known& known);
  void announce_sample(Micros at);
  void take_side_scene(Micros now);
  void put_below_its_writes(Scene& catch_up, Micros now) const;
  void add_scene(Scene scene);

  bool shows_all_;
  RunLog log_;
  FaultWords faults_;
  SideScenes side_;
  std::vector<Scene> scenes_;  // not taken yet
  Micros read_until_ = 0;

  std::map<std::string, std::uint32_t, std::less<>> nodes_by_port_;
  std::map<std::string, std::uint32_t, std::less<>> targets_;  // by client
  std::map<std::string, Step, std::less<>> strangers_;  // open requests of other clients, by ID
  std::map<std::string, Open, std::less<>> open_;
  std::map<std::string, Known, std::less<>> known_;
  std::deque<std::string> known_ids_;  // the oldest first
  std::map<std::string, Writers, std::less<>> writers_;
  Micros operations_ran_until_ = 0;
  bool is_under_load_ = false;

  Micros shown_until_ = 0;    // each operation that is shown moves it on by operation_interval
  Micros dropped_until_ = 0;  // the same for malformed packets
  std::uint64_t hidden_ = 0;  // since the last notice
  std::uint64_t hidden_drops_ = 0;
  Micros noticed_at_ = INT64_MIN / 2;
};

/// Passes on the scenes of these logs. It fails if one can't be read, or if together they have more
/// than `finished_log_bytes_max`.
inline constexpr std::size_t finished_log_bytes_max = std::size_t{512} * 1024 * 1024;
Result<> read_scenes(const std::vector<std::string>& files,
                     const std::function<void(const Scene&)>& take);

/// The same for the lines of a finished run, which are in the order of their times.
struct TimedLine {
  Micros at = 0;
  std::string text;
};
void read_scenes(const std::vector<TimedLine>& lines, SceneReader reader,
                 const std::function<void(const Scene&)>& take);

}  // namespace kv::logs
