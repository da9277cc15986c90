// Decides whether the operations on one key can be explained. They can if they have an order in
// which each takes effect at one moment between its call and its return, with the result it had.
//
// The algorithm is Lowe's just-in-time linearization ("Testing for Linearizability", 2017), breadth
// first. It goes through the history in time. After each return it holds all configurations that
// explain the results so far. A configuration has the current value, the pending operations that
// have taken effect, and the unknown operations that were used. If none is left, there is no
// explanation.
//
// These rules keep the number of configurations small. None of them loses an explanation:
//
// 1. An operation that changes nothing takes effect as soon as it is pending and finds what its
//    result says. Any explanation of the rest stays valid.
//
// 2. An unknown operation is used only in a chain right before a known one that would not find its
//    value without the chain. Proof: take an explanation in which an unknown operation u is
//    followed by a z that finds the same without u. If z changes nothing, u can come after z,
//    because u has no return that it could miss. If z writes, the value after z does not depend on
//    u, so u can be left out. The same holds if nothing follows. Repeat this until every u is in
//    such a chain or left out. By the same argument, a chain has no value twice, and a put only as
//    its first element. A successful delete is a chain of its own, only before an operation that
//    must find nothing.
//
// 3. Unknown operations that would do the same are one kind; only the number used matters. Of two
//    configurations that differ only in this, the one that used less of each kind explains
//    everything that the other does.
//
// 4. All values that no result mentions count as one value.
//
// 5. A value that only one operation can write is never written again. If it is overwritten while a
//    pending operation still must find it, the configuration is dropped.
//
// 6. Of two pending operations that do the same, the one that returns first takes effect first.
//    In any other explanation they can swap their places.
//
// What an append leaves depends on the value before it. So on a key with appends, rules 2 and 5 are
// not used, and in rule 4 each beginning of a mentioned value counts as mentioned.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/checker/history.h"

namespace kv::checker {

/// The limits of a search. Counted down as it runs; shared by all searches of one check.
struct SearchBudget {
  std::uint64_t steps = 0;  // how many times an operation may be tried in a configuration
  std::size_t configurations_max = 0;  // at once
};

/// At most this many known operations on one key may be pending at once. With more, the result is
/// "cannot tell".
inline constexpr std::size_t pending_max = 128;

enum class Verdict : std::uint8_t { linearizable, not_linearizable, cannot_tell };

struct KeyVerdict {
  Verdict verdict = Verdict::linearizable;
  HistoryTime at{};           // not_linearizable: the return that has no explanation
  const char* why = nullptr;  // cannot_tell: the limit that was reached
  bool lacks_steps = false;   // cannot_tell: only SearchBudget::steps has stopped the search
};

/// `operations` must be on one key, in any order. Those that were certainly not executed (aborted,
/// unavailable, bad_request), and reads without a result, are ignored.
KeyVerdict search_key(const std::vector<Operation>& operations, SearchBudget& budget);

}  // namespace kv::checker
