// Tells people why a history is not linearizable: which answer is wrong, why, and where it stands.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/checker/operation.h"

namespace kv::checker {

/// How an operation stands in its file.
struct Citation {
  std::string file;        // empty: it stands in none
  std::uint64_t line = 0;  // from 1
  std::string client;      // empty: the file names none
  HistoryTime call{};
  HistoryTime returned{};
};
/// Cites the operation at that index of the history.
using Cite = std::function<Citation(std::size_t)>;

/// `seconds`: the history has nanoseconds since the start of its run.
enum class ProofTimes : std::uint8_t { as_written, from_first_call, seconds };

struct Proof {
  std::vector<Operation> operations;  // as the history has them, by their calls
  std::size_t wrong = 0;              // index in `operations`
  std::string text;                   // a line for each, the wrong answer, and the reason
};

/// `counterexample` is what check_history() found in `history`. The wrong answer is the first that
/// no order explains together with the earlier answers. The reason is checked against all
/// operations on the key. Without `cite`, the history counts as a file history.jsonl.
Proof prove(const std::vector<Operation>& history, const std::vector<Operation>& counterexample,
            const Cite& cite = {}, ProofTimes times = ProofTimes::from_first_call);

/// An operation's request and its outcome as a proof words them: "cas k a b", and "conflict".
std::string question_text(const Operation& operation);
std::string outcome_text(const Operation& operation);

/// One line for each operation, without its line end. There is one citation for each.
std::vector<std::string> rows_of(const std::vector<Operation>& operations,
                                 const std::vector<Citation>& citations, ProofTimes times);

}  // namespace kv::checker
