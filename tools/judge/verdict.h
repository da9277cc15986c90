// Says whether a judged program has passed.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "common/checker/key_search.h"
#include "tools/judge/record.h"

namespace kv::judge {

// To pass, a program needs this many successful writes, reads and cas requests after the first
// fault began. Otherwise a program that answers nothing would pass, because its history is
// linearizable.
inline constexpr std::size_t writes_min = 20;
inline constexpr std::size_t reads_min = 20;  // only reads that found a value count
inline constexpr std::size_t swaps_min = 3;

/// The sentence of the verdict cannot_tell begins with these words.
inline const std::string cannot_tell_words = "Cannot tell: ";

struct Successes {
  std::size_t writes = 0;
  std::size_t swaps = 0;
  std::size_t reads = 0;

  void add(const checker::Operation& operation);
  bool are_enough() const {
    return writes >= writes_min && reads >= reads_min && swaps >= swaps_min;
  }
};

struct Verdict {
  checker::Verdict kind = checker::Verdict::cannot_tell;
  std::string sentence;
  std::string proof{};                      // the lines that follow the sentence
  std::vector<const Request*> witnesses{};  // the operations that together prove a wrong answer
  const Request* wrong = nullptr;           // the witness whose answer is wrong
};

/// Judges a run. The verdict points into `record`. Its proof cites `history_file`, which has a line
/// for each request.
Verdict verdict_of(const Record& record, const std::string& history_file);
/// Like verdict_of(), but demands no minimum number of successes.
Verdict verdict_of_answers(const Record& record, const std::string& history_file);

/// Returns the lines that follow the verdict's sentence: the proof, and hints at the cause, such as
/// broken rules of Raft and stack traces.
std::string details_text(const Record& record, const Verdict& verdict);

/// Searches briefly for a wrong answer, while the run continues. The search may miss one.
bool is_refuted(const Clients& clients);

}  // namespace kv::judge
