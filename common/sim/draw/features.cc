#include "common/sim/draw/features.h"

#include <utility>

namespace kv::sim {

std::string_view name_of(RunFeature feature) {
  static constexpr std::array<std::string_view, all_features.size()> names{
      "commands", "operated", "restores",       "volumes",    "ailing",
      "apart",    "defaults", "network_faults", "disk_faults"};
  return names.at(std::to_underlying(feature));
}

std::string names_of(RunFeatures features, std::string_view prefix) {
  std::string names;
  for (const RunFeature each : all_features) {
    if (features.has(each)) {
      names.append(" ").append(prefix).append(name_of(each));
    }
  }
  return names;
}

std::string flags_of(RunFeatures features) {
  return names_of(features, "--");
}

}  // namespace kv::sim
