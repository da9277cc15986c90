#include "common/sim/draw/feature_pairs.h"

#include <fmt/format.h>

namespace kv::sim {

FeaturePairs::FeaturePairs(RunFeatures possible) {
  for (const RunFeature one : all_features) {
    for (const RunFeature other : all_features) {
      if (one <= other && possible.has(one) && possible.has(other)) {
        runs_[{one, other}] = 0;
      }
    }
  }
}

void FeaturePairs::add(RunFeatures of_run) {
  for (auto& [pair, runs] : runs_) {
    runs += of_run.has(pair.first) && of_run.has(pair.second) ? 1 : 0;
  }
}

std::string FeaturePairs::text() const {
  std::string counts;
  for (const auto& [pair, runs] : runs_) {
    if (pair.first == pair.second) {
      counts += fmt::format(" {}={}", name_of(pair.first), runs);
    }
  }
  return counts.empty() ? "" : "runs with:" + counts + "\n";
}

std::string FeaturePairs::shortfall() const {
  std::string lines;
  for (const auto& [pair, runs] : runs_) {
    if (pair.first != pair.second && runs == 0) {
      lines +=
          fmt::format("never reached: {} with {}\n", name_of(pair.first), name_of(pair.second));
    }
  }
  return lines;
}

}  // namespace kv::sim
