// The features that a simulated run can have, and sets of them.
#pragma once

#include <array>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

namespace kv::sim {

enum class Feature : std::uint8_t {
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
    Feature::commands, Feature::operated,       Feature::restores,
    Feature::volumes,  Feature::ailing,         Feature::apart,
    Feature::defaults, Feature::network_faults, Feature::disk_faults};

std::string_view name_of(Feature feature);

class Features {
 public:
  constexpr Features() = default;
  constexpr Features(std::initializer_list<Feature> features) {
    for (const Feature each : features) {
      set(each, true);
    }
  }

  constexpr void set(Feature feature, bool is_on) {
    bits_ = is_on ? bits_ | bit_of(feature) : bits_ & ~bit_of(feature);
  }
  constexpr bool has(Feature feature) const { return (bits_ & bit_of(feature)) != 0; }
  constexpr bool has_any(Features others) const { return (bits_ & others.bits_) != 0; }
  constexpr bool empty() const { return bits_ == 0; }

  constexpr Features operator|(Features others) const {
    others.bits_ |= bits_;
    return others;
  }
  constexpr Features operator&(Features others) const {
    others.bits_ &= bits_;
    return others;
  }
  bool operator==(const Features&) const = default;

 private:
  static constexpr unsigned bit_of(Feature feature) { return 1U << static_cast<unsigned>(feature); }

  unsigned bits_ = 0;
};

/// A scenario file can't express these features. To repeat a run from such a file, the command line
/// must name them by their flags.
inline constexpr Features features_beside_scenario{Feature::commands, Feature::operated,
                                                   Feature::restores, Feature::apart};

/// Returns " commands apart", for example, with `prefix` before each name.
std::string names_of(Features features, std::string_view prefix = "");
/// Returns " --commands --apart", for example. Each of the features must have a flag.
std::string flags_of(Features features);

}  // namespace kv::sim
