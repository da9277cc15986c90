// The features that a simulated run can have, and sets of them.
#pragma once

#include <array>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

namespace kv::sim {

enum class RunFeature : std::uint8_t {
  commands,  // clients with Redis's commands and pipelines
  operated,  // an operator changes the members
  restores,  // an operator restores the cluster from a backup
  volumes,   // disks of a limited size
  ailing,    // slow disks, overload, a burst of reads, or damaged memory
  apart,     // a replica's roles run as on separate threads
  defaults,  // replicas take snapshots and compare their data as real servers do by default
  network_faults,
  disk_faults,
};

inline constexpr std::array all_features{
    RunFeature::commands, RunFeature::operated,       RunFeature::restores,
    RunFeature::volumes,  RunFeature::ailing,         RunFeature::apart,
    RunFeature::defaults, RunFeature::network_faults, RunFeature::disk_faults};

std::string_view name_of(RunFeature feature);

class RunFeatures {
 public:
  constexpr RunFeatures() = default;
  constexpr RunFeatures(std::initializer_list<RunFeature> features) {
    for (const RunFeature each : features) {
      set(each, true);
    }
  }

  constexpr void set(RunFeature feature, bool is_on) {
    bits_ = is_on ? bits_ | bit_of(feature) : bits_ & ~bit_of(feature);
  }
  constexpr bool has(RunFeature feature) const { return (bits_ & bit_of(feature)) != 0; }
  constexpr bool has_any(RunFeatures others) const { return (bits_ & others.bits_) != 0; }
  constexpr bool empty() const { return bits_ == 0; }

  constexpr RunFeatures operator|(RunFeatures others) const {
    others.bits_ |= bits_;
    return others;
  }
  constexpr RunFeatures operator&(RunFeatures others) const {
    others.bits_ &= bits_;
    return others;
  }
  bool operator==(const RunFeatures&) const = default;

 private:
  static constexpr unsigned bit_of(RunFeature feature) {
    return 1U << static_cast<unsigned>(feature);
  }

  unsigned bits_ = 0;
};

/// A scenario file can't express these features. To repeat a run from such a file, the command line
/// must name them by their flags.
inline constexpr RunFeatures features_beside_scenario{RunFeature::commands, RunFeature::operated,
                                                      RunFeature::restores, RunFeature::apart};

/// Returns " commands apart", for example, with `prefix` before each name.
std::string names_of(RunFeatures features, std::string_view prefix = "");
/// Returns " --commands --apart", for example. Each of the features must have a flag.
std::string flags_of(RunFeatures features);

}  // namespace kv::sim
