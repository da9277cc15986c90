// Says which log files, and which of their lines, belong to one run. A run is one row of `quintet
// compare`: the servers of one phase in one folder, and the operations sent to them.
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

  std::string name;
  std::string folder;
  Files files;
  /// The paths in `files` that lie outside the run's folder. Such a file may also hold operations
  /// of other runs, so only the operations listed in `stores` are read from it.
  std::set<std::string> borrowed;
  /// Only server lines of this phase count. With 0, lines of all phases count.
  std::uint32_t phase = 0;
  /// Maps the hash of an operation's ID to the number of the store that served it, or to
  /// `elsewhere` if the operation went to another run. (A run has several stores if its servers
  /// started with new data several times.) An operation without an entry belongs to store 0 of the
  /// run in whose folder its client's log lies.
  boost::unordered_flat_map<std::uint64_t, std::uint32_t> stores;
  /// When each store began. A history's operation belongs to the last store that began before it.
  std::vector<Micros> store_starts;
  /// The changes that the checked operations don't show (writes of other clients, and expiry), each
  /// with the number of the store that it changed.
  std::vector<std::pair<ForeignWrite, std::uint32_t>> written_by_others;
  /// The times in which all servers were stopped on purpose.
  std::vector<Interval> switched_off;
  /// `quintet cluster` logs each start and end of its servers. For servers that were started by
  /// hand, this list holds equivalent lines, which ServerLives::unwatched() derives from the
  /// servers' own logs.
  std::vector<Step> unwatched;
};

}  // namespace kv::logs
