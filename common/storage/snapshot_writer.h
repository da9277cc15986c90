// Writes snapshots as a job of its own. The host only passes the chunks on, and never waits for
// this disk work. When a snapshot is durable, the journal before the older one is truncated.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <system_error>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/storage/disk_driver.h"
#include "common/storage/journal.h"
#include "common/storage/snapshot_files.h"

namespace kv::storage {

/// The driver runs the steps. Call everything else from one thread at a time.
class SnapshotWriter {
 public:
  /// At most `chunks_waiting_max` chunks wait for the disk. They are all the memory that a snapshot
  /// needs beyond its content. The other arguments must outlive the writer.
  SnapshotWriter(SnapshotFiles& files, Journal& journal, DiskDriver& driver,
                 std::size_t chunks_waiting_max);

  /// Use the files only while no snapshot is being written.
  SnapshotFiles& files() { return files_; }

  void begin(std::uint64_t record) { begin(record, 0); }
  /// The file takes `expected_bytes` at once.
  void begin(std::uint64_t record, std::uint64_t expected_bytes);
  bool wants_chunk() const;
  void add(Bytes chunk);
  /// Call it when all chunks are added, and all records before the snapshot are durable.
  void finish();
  /// Removes the unfinished snapshot, which then counts as failed for lack of space.
  void abandon();
  /// Frees space, instead of writing a snapshot. It reads the newest snapshot back. If that is
  /// whole, all older files go. A damaged one goes if the older snapshot and the journal after it
  /// are whole. After a read error, nothing goes.
  void drop();
  /// How much of the snapshot is written, or read back. Nothing once that part has ended.
  std::optional<std::uint64_t> bytes_done() const;
  /// A snapshot that hurries syncs less often. That may delay the journal's syncs.
  void hurry(bool hurries);
  /// How much it writes between two syncs now.
  std::uint64_t sync_bytes() const;
  /// Returns nothing while the snapshot is being written. An error means that the writer gave up,
  /// because a resource such as disk space ran out.
  std::optional<Result<>> outcome() const;

  /// DiskJob::snapshot: runs the next queued call on the disk.
  DiskStep write();
  /// True if the next write() makes the snapshot durable.
  bool finishes_next() const;
  /// Ends the job. An unfinished snapshot stays unfinished.
  void end();

 private:
  struct Task {
    enum class Kind : std::uint8_t { begin, chunk, finish, abandon, drop } kind = Kind::begin;
    std::uint64_t record = 0;
    std::uint64_t expected_bytes = 0;
    Bytes chunk;
  };

  void start(Task first);
  void enqueue(Task task);
  Result<> execute(const Task& task);
  Result<> drop_spare_copy();
  Result<std::uint64_t> verify_needed_files();
  void count_done(ByteView chunk);
  void end_count();
  Result<> outcome_of(std::error_code error);

  SnapshotFiles& files_;
  Journal& journal_;
  DiskDriver& driver_;
  const std::size_t chunks_waiting_max_;

  // The driver's lock guards everything below.
  std::deque<Task> tasks_;
  bool writing_ = false;
  Result<> outcome_;
  std::optional<std::uint64_t> bytes_done_;
  bool hurries_ = false;
  bool ends_ = false;
};

}  // namespace kv::storage
