// Which files, and which of their lines, belong to one run.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "tools/logs/files/log_files.h"
#include "tools/logs/foreign_writes.h"
#include "tools/logs/model/step.h"

namespace kv::logs {

struct RunShare {
  static constexpr std::uint32_t elsewhere = UINT32_MAX;

  Files files;
  /// Those of `files` that lie outside the run's folder. Only lines of `stores` count in them.
  std::set<std::string> borrowed;
  /// Only servers' lines of this phase count; 0: all.
  std::uint32_t phase = 0;
  /// The store that served an operation of a client's log, by hash_of() its ID; or `elsewhere`. An
  /// operation that is missing here belongs to store 0 of the folder in which its log lies.
  boost::unordered_flat_map<std::uint64_t, std::uint32_t> stores;
  /// When each store began. A history's operation belongs to the last store that began before it.
  std::vector<Micros> store_starts;
  /// Each with its store.
  std::vector<std::pair<ForeignWrite, std::uint32_t>> written_by_others;
  /// See ServerLives.
  std::vector<Interval> switched_off;
  std::vector<Step> unwatched;
};

}  // namespace kv::logs
