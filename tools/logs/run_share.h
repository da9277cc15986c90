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
  /// The members of `files` that lie outside the run's folder. In these files, only the lines of
  /// operations listed in `stores` count.
  std::set<std::string> borrowed;
  /// Only server lines of this phase count. With 0, lines of all phases count.
  std::uint32_t phase = 0;
  /// Maps the hash_of() an operation's ID to the store that served it, or to `elsewhere` if it went
  /// to another run. An operation that is missing here belongs to store 0 of the folder in which
  /// its client's log lies.
  boost::unordered_flat_map<std::uint64_t, std::uint32_t> stores;
  /// When each store began. A history's operation belongs to the last store that began before it.
  std::vector<Micros> store_starts;
  /// The foreign writes, each with the number of its store.
  std::vector<std::pair<ForeignWrite, std::uint32_t>> written_by_others;
  /// The results of ServerLives::switched_off() and ServerLives::unwatched().
  std::vector<Interval> switched_off;
  std::vector<Step> unwatched;
};

}  // namespace kv::logs
