// A Group reads the files of one finished run, and computes the run's statistics: its operations,
// the servers' message and sync counts, and whether the clients' view was linearizable. Its RunLog
// holds the faults, leaders and members.
//
// There are three kinds of lines, recognized by their content: histories (JSON), clients' logs
// (client=…) and servers' logs. Operations come from the clients' files, or from the servers' logs
// if there are no such files. A Jepsen file is only judged, and gives no statistics.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/checker/jepsen_history.h"
#include "common/core/result.h"
#include "tools/logs/client_log.h"
#include "tools/logs/compare/judged_history.h"
#include "tools/logs/compare/server_totals.h"
#include "tools/logs/compare_stats.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/files/seen_lines.h"
#include "tools/logs/model/run_log.h"
#include "tools/logs/outcomes.h"
#include "tools/logs/run_share.h"
#include "tools/logs/slow_operations.h"

namespace kv::logs {

class Group {
 public:
  /// The most operations that are kept for the linearizability check. Beyond this limit, only some
  /// of the keys are checked.
  static constexpr std::size_t judged_max = 1'000'000;
  static constexpr std::size_t doubts_max = 20'000;
  static constexpr std::size_t waits_max = 100'000;

  /// The run has the files and log lines that `share` assigns to it.
  explicit Group(RunShare share, std::size_t held_max = judged_max)
      : share_(std::move(share)),
        histories_(JudgedHistory::Before::nothing, held_max),
        logged_(JudgedHistory::Before::unknown, held_max) {}
  /// The run has all files and lines in the folder.
  explicit Group(const std::string& name, const std::string& folder = {},
                 std::size_t held_max = judged_max)
      : Group({.name = name, .folder = folder, .files = files_in(folder)}, held_max) {}

  const RunShare& share() const { return share_; }
  const Files& files() const { return share_.files; }

  /// Reads a log or a history. Fails if the file can't be read.
  Result<> read(const std::string& path);
  /// If the file read last has a line in an unknown format, returns an error message about the
  /// first such line. Returns nothing otherwise, and always for a log.
  std::optional<std::string> odd_line() const {
    return file_.is_log ? std::nullopt : file_.first_odd;
  }

  /// Completes the statistics without judging the operations. Call this after the last file.
  void end_reading();
  /// Reads all of files(), and calls end_reading(). Stops at the first file that can't be read.
  Result<> read_files();
  /// Calls end_reading(), judges the operations, and frees them. Call this after the last file.
  void finish(const checker::CheckLimits& limits = {});
  /// Reads all of files(), and calls finish(). The run gets a note for each unreadable file.
  void read_and_judge();

  const std::string& name() const { return share_.name; }
  const std::string& folder() const { return share_.folder; }
  /// The operations that the clients logged, or those of the servers if the clients logged none.
  const OperationStats& operations() const { return seen_by_clients() ? clients_ : servers_; }
  bool seen_by_clients() const { return clients_.asked() > 0; }
  bool has_history() const { return has_history_; }
  /// The operations that the servers logged.
  const OperationStats& operations_at_servers() const { return servers_; }
  const Outcomes& outcomes() const { return outcomes_; }
  /// The model of the run, which is complete after end_reading().
  const RunLog& log() const { return log_; }
  const ClockSteps& clock_steps() const { return clock_steps_; }
  /// Returns the sorted times in which operations() is incomplete, because the clients logged
  /// nothing and the servers logged only a sample of the requests.
  std::vector<Interval> unseen_times() const;
  const ServerTotals& server_totals() const { return totals_; }
  /// Returns the number of aborted writes that no client's log or history shows, because the write
  /// was retried.
  std::uint64_t hidden_aborts() const;
  std::uint64_t elections() const { return elections_; }
  bool is_foreign() const { return log_.facts().is_foreign; }
  bool has_replicas() const { return nodes() > 1; }
  std::uint32_t nodes() const { return log_.facts().nodes; }
  std::uint32_t phase() const { return log_.facts().phase; }
  const std::vector<KeyInDoubt>& doubts() const { return doubts_; }
  const std::vector<Wait>& waits() const { return waits_; }
  const SlowOperations& slow() const { return slow_; }
  /// Makes slow() keep only operations that overlap `within`, and only the operation with the ID
  /// `op` unless `op` is empty. Call this before the first file.
  void look_for(const Interval& within, std::string op) { slow_.look_for(within, std::move(op)); }
  /// The time from the first request to the last answer, including all pauses. The table and the
  /// report show times relative to the start of this span.
  Interval load_span() const;
  std::uint64_t lines_not_understood() const { return not_understood_; }
  const Judgement& judgement() const { return judgement_; }
  /// Notes on input that was not understood and may affect the verdict, each with its file name.
  /// Valid after finish().
  const std::vector<std::string>& notes() const { return notes_; }
  /// How many operations from histories, and from clients' logs, are held for judging.
  std::size_t from_histories() const { return histories_.held(); }
  std::size_t from_logs() const { return logged_.held(); }

 private:
  struct File {  // the file that is being read
    std::string path;
    std::uint64_t lines_before = 0;
    bool is_log = false;      // the file has a line with a timestamp
    bool is_history = false;  // the file has an operation in JSON
    bool is_servers = false;
    /// The file lies outside the run's folder, so only the operations that went to this run count.
    bool is_borrowed = false;
    bool is_default_log = false;  // the file has a name that clients log to by default
    bool has_event = false;       // the last line was a client's, with fields after its event
    std::optional<std::string> first_odd;  // the error about the first line in an unknown format
    /// Set once the file turns out to be in a Jepsen format. The reader then gets all further
    /// lines.
    std::optional<checker::JepsenReader> jepsen;
  };

  void line(std::string_view text);
  void log_line(Micros at, std::string_view text);
  void odd_line(std::string_view text);
  void client_line(Micros at, std::string_view client, Event event, std::string_view fields);
  void check_truncated_value(const std::string& key, std::string_view fields);
  void run_line(Micros at, std::string_view text, const LineHead& head);
  void keep(Step step);
  void server_line(Micros at, std::uint32_t node, Event event, std::string_view fields);
  void operation_line(Micros at, std::uint32_t node, Event event, std::string_view fields);
  void wait_line(Micros at, std::uint32_t node, Wait::Kind kind, std::string_view fields);
  void doubt_line(Micros at, std::uint32_t node, Event event, std::string_view fields);
  void end_doubts();
  bool begins_jepsen(std::string_view text);
  void jepsen_line(std::string_view text);
  void end_jepsen();
  void add_jepsen(checker::Operation operation, std::uint64_t line);
  void history_line(std::string_view text);
  void add_clients(const Finished& finished, std::size_t source,
                   const checker::Operation& operation, std::string_view id, bool has_value = true);
  void add_logged(const Finished& finished, ClientOperation& logged, std::string_view op);
  std::string file_and_line() const;
  std::uint32_t store_of(std::string_view op) const;
  void hold_history(checker::Operation& operation);
  static std::string key_in_store(std::string key, std::uint32_t store);
  void allow_for_foreign_writes();

  RunShare share_;
  FileTally tally_;
  TimeReader time_;
  std::uint64_t not_understood_ = 0;
  OperationStats clients_;
  OperationStats servers_;
  std::uint64_t server_requests_ = 0;
  ServerTotals totals_;
  Outcomes outcomes_;
  RunLog log_;
  std::uint64_t retries_ = 0;  // how often 2PC coordinators retried a transaction
  std::uint64_t elections_ = 0;
  bool has_history_ = false;
  std::vector<KeyInDoubt> doubts_;
  std::vector<Wait> waits_;
  /// Maps a node and a transaction to an index in doubts_, for each wait that has not ended yet.
  std::map<std::pair<std::uint32_t, std::string>, std::size_t> open_doubts_;
  SlowOperations slow_;
  File file_;
  SeenLines seen_;
  std::uint64_t repeated_ = 0;
  std::uint32_t jepsen_files_ = 0;
  /// Why lines are missing, and whether they are those of a history.
  std::vector<std::pair<std::string, bool>> missed_;
  ClientLog client_log_;
  ForeignWriteReader lifetimes_;  // by the clients' logs, for the gaps in those of the servers
  ClockSteps clock_steps_;
  std::int64_t wall_ns_ = 0;      // the wall-clock time at which the current history's clock is 0
  checker::Operation operation_;  // the operation of the current line

  JudgedHistory histories_;
  JudgedHistory logged_;
  Judgement judgement_;
  std::vector<std::string> notes_;
};

}  // namespace kv::logs
