// Says whether a judged program has passed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/checker/key_search.h"
#include "tools/judge/record.h"

namespace kv::judge {

// A pass needs so many successes after the first fault began. A program that answers nothing is
// linearizable too.
inline constexpr std::size_t writes_least = 20;
inline constexpr std::size_t reads_least = 20;  // that found a value
inline constexpr std::size_t swaps_least = 3;

/// They begin the sentence of that verdict.
inline const std::string cannot_tell_words = "Cannot tell: ";

struct Successes {
  std::size_t writes = 0;
  std::size_t swaps = 0;
  std::size_t reads = 0;

  void add(const sim::Operation& operation);
  bool are_enough() const {
    return writes >= writes_least && reads >= reads_least && swaps >= swaps_least;
  }
};

struct Verdict {
  sim::Verdict kind = sim::Verdict::cannot_tell;
  std::string sentence;
  std::string proof{};                      // its lines
  std::vector<const Request*> witnesses{};  // the operations of the proof
  const Request* wrong = nullptr;           // one of them
};

/// It points into `record`. The proof cites `history_file`, which has a line for each request.
Verdict verdict_of(const Record& record, const std::string& history_file);
/// The same, but any number of answers is enough.
Verdict verdict_of_answers(const Record& record, const std::string& history_file);

/// The lines that follow the verdict's sentence: the proof, and all that the record tells of
/// causes.
std::string details_text(const Record& record, const Verdict& verdict);

/// A short search for a wrong answer, while the run goes on. It may miss one.
bool is_refuted(const Clients& clients);

}  // namespace kv::judge
