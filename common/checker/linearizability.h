// Decides whether a history is linearizable. It is if its operations could have happened one at a
// time, each at some moment between its call and its return.
//
// A history is linearizable if and only if each key's history is (Herlihy and Wing 1990, theorem
// 1). So each key is searched separately: see key_search.h. A failure is reduced to a small
// counterexample that still proves it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/checker/key_search.h"

namespace kv::checker {

struct CheckLimits {
  /// For all keys together. A step takes about 100 ns.
  std::uint64_t steps_max = 100'000'000;
  /// At once. Each takes about 100 bytes.
  std::size_t configurations_max = 1'000'000;
};

struct CheckResult {
  Verdict verdict = Verdict::linearizable;
  std::size_t operations = 0;  // with a result that tells something
  std::size_t keys = 0;
  std::string why;                        // cannot_tell: the key and the limit
  std::vector<Operation> counterexample;  // not_linearizable: operations on one key, by their calls
  bool lacks_steps = false;  // cannot_tell: no other limit than `steps_max` was reached
};

/// Checks all keys. If one key is not linearizable, that is the result, even if others can't be
/// decided.
///
/// `counterexample` can't be explained, whatever else the history has. It is the history without
/// operations that can't have caused the failure (reads, refusals, unknown operations that no other
/// operation noticed), and with some writes counted as unknown. No further operation can be left
/// out or counted as unknown, unless the search for that reached its limits.
CheckResult check_history(const std::vector<Operation>& history, const CheckLimits& limits = {});

}  // namespace kv::checker
