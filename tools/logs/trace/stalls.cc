// Finds the times in which all nodes stalled together. causes.h declares the function, and uses
// these times to explain slow operations.
#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "tools/logs/model/intervals.h"
#include "tools/logs/trace/causes.h"

namespace kv::logs {
namespace {

using Stalls = std::vector<Interval>;

bool fill_half_of(const Stalls& times, const Interval& when) {
  Micros filled = 0;
  for (auto each = std::ranges::upper_bound(times, when.begin, {}, &Interval::end);
       each != times.end() && each->begin < when.end; ++each) {
    filled += std::min(each->end, when.end) - std::max(each->begin, when.begin);
  }
  return filled >= (when.end - when.begin) / 2;
}

}  // namespace

std::vector<Interval> shared_stalls(const Timeline& timeline, std::uint32_t nodes,
                                    const std::vector<Wait>& waits) {
  std::map<std::uint32_t, Stalls> stalled;
  std::map<std::uint32_t, Stalls> down;
  for (const Wait& wait : waits) {
    if (wait.kind == Wait::Kind::disk || wait.kind == Wait::Kind::queue) {
      stalled[wait.node].push_back(wait.when);
    }
  }
  for (const Trouble& trouble : timeline.faults()) {
    if (trouble.fault.stops_node()) {
      down[trouble.node].push_back(trouble.when);
    }
  }
  const auto each_stall = stalled;
  for (auto* const by_node : {&stalled, &down}) {
    for (auto& [node, times] : *by_node) {
      times = merged(std::move(times));
    }
  }
  const auto is_shared = [&](const Interval& when) {
    std::uint32_t stalling = 0;
    for (const std::uint32_t node : timeline.members_at(when.begin, nodes)) {
      if (fill_half_of(stalled[node], when)) {
        ++stalling;
      } else if (!fill_half_of(down[node], when)) {
        return false;
      }
    }
    return stalling >= 2;
  };
  Stalls shared;
  for (const auto& [node, stalls] : each_stall) {
    std::ranges::copy_if(stalls, std::back_inserter(shared), is_shared);
  }
  return merged(std::move(shared));
}

}  // namespace kv::logs
