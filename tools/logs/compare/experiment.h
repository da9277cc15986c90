// The course's experiment, as a run by hand has made it: what became of writes and reads while a
// server was down, and of earlier writes after its restart.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/compare/compare_group.h"

namespace kv::logs {

struct Experiment {
  /// How often each outcome has occurred, such as "refused". Empty: it was not tried.
  using Cell = std::map<std::string_view, std::uint64_t>;
  static constexpr std::string_view lost_as_expected = "lost, as expected";  // without a disk

  Cell writes;
  Cell reads;
  Cell earlier_writes;               // one count for each read of such a write
  std::uint64_t other_failures = 0;  // of operations that no cell has

  bool is_complete() const { return !writes.empty() && !reads.empty() && !earlier_writes.empty(); }
};

/// A server is down after a crash, and while all servers are stopped.
Experiment experiment_in(const Group& run);

/// "not tried", or "refused", or "2 done" and "1 refused".
std::vector<std::string> words_of(const Experiment::Cell& cell);

}  // namespace kv::logs
