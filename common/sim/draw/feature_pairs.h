// Counts how many runs had each feature, and each pair of features.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "common/sim/draw/features.h"

namespace kv::sim {

class FeaturePairs {
 public:
  explicit FeaturePairs(RunFeatures possible);

  void add(RunFeatures of_run);

  /// Returns one line with the count of each possible feature, or nothing if no feature is
  /// possible.
  std::string text() const;
  /// Returns one line for each pair of possible features that no run had.
  std::string shortfall() const;

 private:
  /// The number of runs with each pair. The pair of a feature with itself counts that feature's
  /// runs.
  std::map<std::pair<RunFeature, RunFeature>, std::uint64_t> runs_;
};

}  // namespace kv::sim
