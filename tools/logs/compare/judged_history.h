// Decides whether a run was linearizable, as far as its files show.
//
// A file may be truncated or missing, or the clock may have been set back. Each such flaw of the
// input is recorded as a Doubt. If a flaw could explain a violation, or hide one, the verdict is
// "cannot tell".
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "common/checker/linearizability.h"
#include "common/checker/proof.h"
#include "tools/logs/files/log_time.h"
#include "tools/logs/foreign_writes.h"
#include "tools/logs/model/clock_steps.h"

namespace kv::logs {

enum class Verdict : std::uint8_t { yes, no, cannot_tell, nothing_to_judge };

struct Judgement {
  Verdict verdict = Verdict::nothing_to_judge;
  std::string why;  // for `no`, the proof; for `cannot_tell`, the reason
  /// If this is above 1, there were too many operations, and only one in this many keys was judged.
  std::uint64_t one_key_in = 1;
  /// The checker's result for the judged keys. `result.counterexample` holds the operations of the
  /// proof.
  checker::CheckResult result;
  std::size_t wrong = 0;    // for `no`: the index of the wrong answer in `result.counterexample`
  Micros clock_offset = 0;  // add this to the counterexample's times to get those of the logs
};

/// A reason to distrust the verdict: some input was not understood, or is missing.
struct Doubt {
  std::string why;
  std::string key;  // the only key that the doubt concerns; empty: any key
  /// If true, the flaw may hide a violation, so a "yes" is uncertain. If false, the flaw can only
  /// make a right answer look wrong.
  bool hides = false;
};

class JudgedHistory {
 public:
  /// The state of the keys before the first operation. A history starts with an empty store, but a
  /// client's log may start later.
  enum class Before : std::uint8_t { nothing, unknown };

  static constexpr const char* order_is_unknown =
      "the clock was set back, so the order of the operations is not known. For a verdict, repeat "
      "the run with a new log";

  /// Keeps at most `held_max` operations of up to about 400 bytes each. Whenever the limit is
  /// reached, half of the keys are dropped. That is safe, because keys are judged independently.
  JudgedHistory(Before before, std::size_t held_max)
      : before_(before), held_max_(held_max), grain_(before == Before::unknown ? 2 : 0) {}

  /// Starts the next file. Line numbers run through all files, and `lines_before` is the number of
  /// lines in the earlier files.
  void begin_file(const std::string& path, std::uint64_t lines_before);
  /// Adds an operation. `line` is the line number of its answer, or of its request if it has no
  /// answer. Only an operation from a log has a `client`, which is a name, and a `request_line`.
  void add(const checker::Operation& operation, std::uint64_t line, std::string_view client = {},
           std::uint64_t request_line = 0);
  /// Call this instead of add() for an operation that is not about a single key, such as a batch.
  /// Such an operation may have changed any key. So unless it certainly wrote nothing, no answer
  /// after its request counts as a violation.
  void pass_over(const checker::Operation& operation, std::uint64_t line);
  void doubt(Doubt doubt);
  /// Registers a write that is missing from the history. Answers that this write can explain do not
  /// count as violations. The write's times must come from the same clock as the operations' times.
  void allow_for(ForeignWrite write) { foreign_writes_.push_back(std::move(write)); }
  /// Records that `value` comes from a file's last line, which may be truncated. The doubt applies
  /// if another operation on its key has a longer value that begins with `value`.
  void may_be_cut(std::string value, Doubt doubt) {
    cuts_.emplace_back(std::move(value), std::move(doubt));
  }

  std::size_t held() const { return held_.size(); }
  /// The first few reasons for doubt, without duplicates.
  const std::vector<std::string>& doubts() const { return doubts_; }

  /// Returns the verdict, and frees the operations. Call this once, at the end. A violation counts
  /// only if the clock's `steps` can't explain it.
  Judgement judge(const checker::CheckLimits& limits, std::vector<ClockStep> steps = {});

 private:
  struct File {
    std::string name;
    std::uint64_t lines_before = 0;
  };
  struct Lines {  // both are 0 for a put that assume_values_from_before() has added
    std::uint64_t request = 0;
    std::uint64_t answer = 0;
  };
  static constexpr std::size_t doubts_max = 20;  // how many reasons for doubt are kept

  bool is_judged(const checker::Operation& operation) const;
  void drop_if(const std::function<bool(const checker::Operation&)>& is_dropped);
  checker::Citation cite(const checker::Operation& operation, std::uint64_t line) const;
  bool undo(const std::vector<ClockStep>& steps);
  Judgement judge_by_times(const checker::CheckLimits& limits);
  void check_cuts();
  std::optional<std::string> assume_values_from_before();
  void end_at(checker::HistoryTime end);
  std::optional<std::string> leave_out_doubtful();
  std::optional<std::string> leave_out_explained(
      const std::vector<checker::Operation>& counterexample);

  Before before_;
  std::size_t held_max_;
  /// A log's timestamps have only whole microseconds, and the order of events within one of them is
  /// unknown. So each operation from a log is held with this much more time at both ends.
  std::chrono::microseconds grain_;
  std::vector<checker::Operation> held_;
  std::vector<Lines> lines_;  // of each operation in held_
  std::vector<File> files_;
  std::map<std::uint64_t, std::string> clients_;  // the clients' names, by number
  std::uint64_t one_key_in_ = 1;  // only one key in this many is judged; a power of two
  std::vector<std::string> doubts_;
  /// Why the input may hide a violation. Empty if there is no such reason.
  std::string hidden_;
  std::unordered_set<std::string> doubtful_keys_;  // the empty key stands for all keys
  std::vector<std::pair<std::string, Doubt>> cuts_;
  std::vector<ForeignWrite> foreign_writes_;
  // Answers from this time on can't be judged, because an operation such as a batch may have
  // changed any key (see pass_over()). The string holds that reason, worded for the user.
  checker::HistoryTime doubtful_from_ = checker::never_returned;
  std::optional<std::string> why_doubtful_from_;
};

}  // namespace kv::logs
