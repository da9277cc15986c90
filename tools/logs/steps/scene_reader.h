// Turns the lines of a run's logs into scenes while the logs grow. It is told the time, so the same
// lines give the same scenes, in `quintet run` and afterwards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "tools/logs/log_lines.h"
#include "tools/logs/steps/fault_words.h"
#include "tools/logs/steps/log_window.h"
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
  /// So many operations are shown at once, and then one in each interval until they pause.
  static constexpr std::int64_t burst_operations_max = 50;
  static constexpr Micros operation_interval = 1'000'000;
  static constexpr Micros pause_least = 150'000;
  /// With more requests than this waiting to be read, there is a load: then only a few are shown.
  static constexpr std::int64_t waiting_requests_max = 200;
  static constexpr std::int64_t load_operations_max = 3;
  /// How often it says that it shows a sample.
  static constexpr Micros notice_interval = 10'000'000;
  static constexpr std::size_t lines_max = 200'000;
  static constexpr std::size_t open_max = 10'000;  // operations; also clients

  /// A line of a server, of the cluster, or of any client, in any order.
  void add(std::string_view line);
  /// The caller has left out lines of that time.
  void miss(const Interval& when) { gaps_.push_back({.when = when}); }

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
  };
  struct Gap {  // a node left out lines
    Interval when;
    std::uint32_t node = 0;  // 0: all
    std::string level{};
  };

  void read(const TimedLine& line);
  void read_client(const Step& step, std::string_view id);
  void read_server(const Step& step, std::string_view id);
  void read_addresses(const Step& step);
  void read_gap(const Step& step);
  void end_gaps(std::uint32_t node, const std::string& level, Micros at);
  void tell_news(const Step& step);
  Open* open(std::string_view id, Micros at);
  void close(const std::string& id, Micros at);
  void close_due(Micros now);
  bool has_gap(std::uint32_t node, const Interval& when) const;
  bool show(const Open& closed);
  void count_hidden(Micros at);
  void announce_sample(Micros at);
  void add_scene(Scene scene);
  void drop_old(Micros until);

  TimeReader time_;
  std::vector<TimedLine> lines_;
  FaultWords faults_;
  SideScenes side_;
  std::vector<Scene> scenes_;  // not taken yet

  RunFacts run_;
  bool is_stopping_ = false;
  std::map<std::string, std::uint32_t, std::less<>> nodes_by_port_;
  std::map<std::string, std::uint32_t, std::less<>> targets_;  // by client
  std::map<std::string, Open, std::less<>> open_;
  std::map<std::string, std::string, std::less<>> uncertain_;  // titles of failed writes, by ID
  Micros operations_ran_until_ = 0;
  bool is_under_load_ = false;
  std::vector<Gap> gaps_;

  Micros shown_until_ = 0;    // each operation that is shown moves it on by operation_interval
  std::uint64_t hidden_ = 0;  // since the last notice
  Micros noticed_at_ = INT64_MIN / 2;
};

/// Passes on the scenes of these logs. It fails if one can't be read, or if together they have more
/// than `finished_log_bytes_max`.
inline constexpr std::size_t finished_log_bytes_max = std::size_t{512} * 1024 * 1024;
Result<> read_scenes(const std::vector<std::string>& files,
                     const std::function<void(const Scene&)>& take);

}  // namespace kv::logs
