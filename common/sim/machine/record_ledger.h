// Remembers, outside of a node's disk, which records were appended and synced. The records that
// each recovery finds are compared with this ledger.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/result.h"

namespace kv::sim {

class RecordLedger {
 public:
  void on_appended(ByteView record);
  /// The journal says that all records below this number are durable.
  void set_synced(std::uint64_t records) { synced_ = records; }

  /// Call begin_recovery() when a recovery begins, on_recovered() for each record that it finds,
  /// and end_recovery() when it has succeeded. `from` is the number of the first recovered record.
  /// end_recovery() returns an error if records were lost or changed without the journal noticing
  /// it.
  void begin_recovery() { recovered_.clear(); }
  void on_recovered(ByteView record);
  Result<> end_recovery(std::uint64_t from);

  /// Call it when the disk was lost. The ledger then accepts whatever the next recovery finds,
  /// perhaps on an older copy.
  void forget();

 private:
  /// The checksum of each record. After forget(), the checksums of earlier records are unknown.
  std::vector<std::optional<std::uint64_t>> checksums_;
  /// The checksums of the records that this recovery has found.
  std::vector<std::uint64_t> recovered_;
  std::uint64_t synced_ = 0;
  bool accepts_next_recovery_ = false;  // set by forget(): the next recovery may find any records
};

}  // namespace kv::sim
