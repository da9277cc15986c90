// Decides whether a run was linearizable, as far as its files show.
//
// A file may be truncated or missing, or the clock may have been set. So the verdict includes
// doubts: if something that was not understood could explain a failure, or hide one, the result is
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

#include "common/checker/history.h"
#include "common/checker/linearizability.h"
#include "common/checker/proof.h"
#include "tools/logs/files/log_time.h"
#include "tools/logs/foreign_writes.h"

namespace kv::logs {

enum class Verdict : std::uint8_t { yes, no, cannot_tell, nothing_to_judge };

struct Judgement {
  Verdict verdict = Verdict::nothing_to_judge;
  std::string why;  // no: the proof; cannot_tell: the reason
  /// Above 1: there were too many operations, so only one in so many keys was judged.
  std::uint64_t one_key_in = 1;
  sim::CheckResult result;  // for the judged keys; its piece has the operations of the proof
  std::size_t wrong = 0;    // no: the index of the wrong answer in that piece
  Micros clock_offset = 0;  // add it to the piece's times to get those of the logs
};

/// Something that was not understood, or is missing.
struct Doubt {
  std::string why;
  std::string key;     // it only concerns this key; empty: any key
  bool hides = false;  // it may hide a failure; false: it can only explain one
};

class JudgedHistory {
 public:
  /// The keys before the first operation. A history starts with an empty store; a client's log may
  /// not.
  enum class Before : std::uint8_t { nothing, unknown };

  /// Keeps at most `held_max` operations of up to about 400 bytes each. If there are more, every
  /// second key is dropped, repeatedly. Keys are judged independently.
  JudgedHistory(Before before, std::size_t held_max) : before_(before), held_max_(held_max) {}

  /// Lines are counted through all files. The lines after the first `lines_before` are of `path`.
  void begin_file(const std::string& path, std::uint64_t lines_before);
  /// `line` has its answer, or its request if there is none. `client` is the name in a log.
  void add(const sim::Operation& operation, std::uint64_t line, std::string_view client = {});
  /// For an operation that is not about one key. If it may have written, it may explain each
  /// answer after its call.
  void pass_over(const sim::Operation& operation, std::uint64_t line);
  void doubt(Doubt doubt);
  /// Answers that it can explain are not held against the servers. It has the operations' clock.
  void allow_for(ForeignWrite write) { foreign_writes_.push_back(std::move(write)); }
  /// A truncated line has `text` of a value of `key`. That is a doubt if a longer value exists.
  void may_be_cut(std::string key, std::string text, std::string why);

  std::size_t held() const { return held_.size(); }
  /// The first reasons for doubt, each once.
  const std::vector<std::string>& doubts() const { return doubts_; }

  /// Call it once, at the end. Frees the operations.
  Judgement judge(const sim::CheckLimits& limits);

 private:
  struct Cut {
    std::string key;
    std::string text;
    std::string why;
  };
  struct File {
    std::string name;
    std::uint64_t lines_before = 0;
  };
  static constexpr std::size_t doubts_max = 20;  // how many reasons are kept

  bool is_judged(const sim::Operation& operation) const;
  void drop_if(const std::function<bool(const sim::Operation&)>& is_dropped);
  sim::Citation cite(std::size_t index) const;
  void weigh_cuts();
  std::optional<std::string> assume_values_from_before();
  void end_at(sim::HistoryTime end);
  std::string leave_out_doubtful();
  std::string leave_out_explained(const std::vector<sim::Operation>& piece);

  const Before before_;
  const std::size_t held_max_;
  std::vector<sim::Operation> held_;
  std::vector<std::uint64_t> lines_;  // of each of them; 0: it is assumed
  std::vector<File> files_;
  std::map<std::uint64_t, std::string> clients_;  // their names, by number
  std::uint64_t one_key_in_ = 1;                  // a power of two
  std::vector<std::string> doubts_;
  std::string hidden_;  // why there may be a failure that can't be seen
  bool doubts_all_ = false;
  std::unordered_set<std::string> doubtful_keys_;
  std::vector<Cut> cuts_;
  std::vector<ForeignWrite> foreign_writes_;
  // The first write that was passed over.
  sim::HistoryTime doubtful_from_ = sim::never_returned;
  std::string why_doubtful_from_;
};

}  // namespace kv::logs
