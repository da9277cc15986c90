// Runs the real journal and snapshot files (common/storage) on a node's simulated disk.
//
// It also remembers, outside of the disk, what was written and synced, and checks each recovery
// against that.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/sim/disk.h"
#include "common/sim/mounted_disk.h"
#include "common/storage/journal_files.h"
#include "common/storage/snapshot_files.h"

namespace kv::sim {

/// Calls fail only if the disk is damaged or has lost power. Then close() must follow.
class NodeStorage {
 public:
  struct Reader {
    std::function<void(ByteView)> on_piece;
    std::function<void(ByteView)> on_record;
    std::function<void(const std::string&)> on_damaged_snapshot;
  };
  struct Recovery {
    std::uint64_t snapshot_record = 0;  // the first record that was passed on
    std::uint64_t torn_bytes = 0;
  };

  /// `disk` must outlive it.
  NodeStorage(Disk& disk, std::size_t segment_bytes);
  NodeStorage(const NodeStorage&) = delete;
  NodeStorage& operator=(const NodeStorage&) = delete;
  ~NodeStorage() { close(); }

  static bool is_snapshot(const std::string& file);

  /// A process starts: passes on the newest good snapshot and the records after it.
  Result<Recovery> open(const Reader& reader);
  /// The same again while it runs. All records must be synced.
  Result<> replay(const Reader& reader);
  /// The process ends, without a further change to the disk.
  void close();

  /// Writes a batch without a sync. The batch before must be synced.
  Result<> write(std::span<const Bytes> batch);
  Result<> sync();
  std::uint64_t written() const { return checksums_.size(); }
  std::uint64_t synced() const { return synced_; }

  storage::SnapshotFiles& snapshots() { return *snapshots_; }
  /// Frees the segments that no kept snapshot needs.
  Result<> truncate();

  /// So many more changes of the disk succeed before close().
  void lose_power_after(std::uint64_t changes) { mounted_.lose_power_after(changes); }
  bool lost_power() const { return mounted_.lost_power(); }

  /// The disk was lost, so nothing is expected of it. What the next open() finds, perhaps on an
  /// older copy, becomes the truth.
  void forget();
  /// An error in a recovery that the journal did not notice; empty if there is none.
  const std::string& broken_promise() const { return broken_promise_; }

 private:
  Result<> open_files();
  void compare(std::uint64_t number, ByteView record);

  MountedDisk mounted_;
  std::uint64_t segment_bytes_;
  std::unique_ptr<storage::JournalFiles> journal_;
  std::unique_ptr<storage::SnapshotFiles> snapshots_;

  std::vector<std::optional<std::uint64_t>> checksums_;  // of all records; unknown after forget()
  std::uint64_t synced_ = 0;
  bool believes_ = false;  // what open() finds is taken as the truth
  std::string broken_promise_;
};

}  // namespace kv::sim
