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
  explicit FeaturePairs(Features possible);

  void add(Features of_run);

  /// One line, with a count for each possible feature. Empty if there is none.
  std::string text() const;
  /// One line for each pair of possible features that no run had.
  std::string shortfall() const;

 private:
  /// A feature's own count is that of its pair with itself.
  std::map<std::pair<Feature, Feature>, std::uint64_t> runs_;
};

}  // namespace kv::sim
