// Stores a replica's records on disk: appended in order, durable in order, and read again after a
// crash.
//
// It has two jobs for its driver. One creates segments before they are needed; the other writes and
// syncs. Records that arrive during a sync share the next one. So a single record is written at
// once, and many records share one sync.
//
// If a write or sync fails, the process ends. Errors that may_pass() are retried. Space is reserved
// in advance, so room() reports a full disk while the accepted records still fit. On file systems
// where every write takes new blocks, it reports it only when nothing is left.
//
// The reserve is the rest of the last segment, and one spare segment. It grows with the segments
// (segment_sizes.h). If no spare can be made, the disk counts as full once less than a quarter of
// Limits::segment_bytes is left. So a small journal refuses writes as soon as a spare fails.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <system_error>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/storage/disk_driver.h"
#include "common/storage/journal_files.h"

namespace kv::storage {

/// The driver takes the steps. Call everything else from one thread at a time; the queries from
/// any.
class Journal {
 public:
  /// What may be appended now.
  enum class Room : std::uint8_t {
    free,  // anything
    wait,  // no new client requests for a moment: the disk is behind
    full,  // no client writes: the disk has no space, or is read-only for now
    none,  // nothing: even accepted records have no space, so nothing becomes durable
  };
  static constexpr bool has_space(Room room) { return room != Room::full && room != Room::none; }

  struct Limits {
    std::uint64_t segment_bytes;  // as the files were opened with
    /// From this size on, room() is `wait`. A soft limit: append() never refuses.
    std::size_t queue_bytes_max;
  };

  /// `driver` must outlive its calls.
  Journal(JournalFiles files, Limits limits, DiskDriver& driver);
  Journal(const Journal&) = delete;
  Journal& operator=(const Journal&) = delete;
  virtual ~Journal() = default;

  /// Reads every record from number `from` on, in order, drops a torn end, and prepares the journal
  /// for append(). Call it once, before anything else. It fails if there is damage or `from` is not
  /// in the journal. Then don't use what was read.
  Result<JournalFiles::Recovery> recover(std::uint64_t from,
                                         const JournalFiles::OnRecord& on_record);
  /// Reads every record from number `from` on again, in order. Call it only while all records are
  /// durable. It fails if the disk does, or if the records are missing (damaged or truncated).
  Result<> read(std::uint64_t from, const JournalFiles::OnRecord& on_record);

  /// Appends records in order, and empties `records`. Each has at most wire::record_bytes_max
  /// bytes.
  void append(std::vector<Bytes>& records);
  /// Records below `record` are no longer needed, since a snapshot covers them. Whole segments are
  /// deleted or reused soon. Any thread.
  void truncate_before(std::uint64_t record);

  std::uint64_t id() const { return files_.id(); }
  /// The number of the oldest record that is still there.
  std::uint64_t first_record() const;
  /// The number of the next record, so the number of all records ever appended.
  std::uint64_t next_record() const { return locked(next_record_); }
  /// All records below this number are durable. With Sync::never: were written.
  std::uint64_t durable_records() const { return locked(durable_); }
  /// Bytes on disk of all batches since recover(), and of the batches that recover() read.
  std::uint64_t bytes_written() const { return locked(bytes_written_); }
  /// How many batches were synced.
  std::uint64_t syncs() const { return locked(syncs_); }
  Room room() const;
  /// Why there is no space, for example `the disk is full`. Only if has_space() is false.
  std::string why_no_space() const;
  /// The queue for the disk has reached queue_bytes_max: don't add anything.
  bool backlogged() const { return locked(pending_bytes_) >= limits_.queue_bytes_max; }

  // --- the driver's steps ---

  /// DiskJob::records: writes the next batch. After `done`, call sync().
  DiskStep write();
  /// **Records become durable here.** Whatever it returns, the next step is write().
  DiskStep sync();
  /// How many records the batch between write() and sync() has.
  std::size_t batch_records() const { return batch_.size(); }
  /// DiskJob::segments: frees an old segment, or creates the next one.
  DiskStep prepare_segments();

  /// The job ends. DiskJob::records first writes everything, unless the disk is full or has failed.
  /// It may need another segment for that, so end it first.
  void end(DiskJob job);
  /// After both jobs have ended: marks an orderly stop, and unlocks the directory.
  void close_files();

 private:
  /// Called by sync() before it reports that the batch is durable.
  virtual void on_synced() {}

  template <typename T>
  T locked(const T& shared) const {
    const DiskDriver::Guard guard{driver_};
    return shared;
  }

  DiskStep take_batch();
  DiskStep take_spare();
  DiskStep begin_segment();
  DiskStep after_failure(const Error& error);
  Result<> free_segment(SegmentFile& old);
  Result<> make_spare();
  void tell_of_spare(Result<Spare> spare);
  Result<> mark_orderly_stop();
  DiskStep die(const Error& error);
  void publish_position_locked();
  void free_old_locked();
  std::uint64_t room_left_locked() const;

  const Limits limits_;
  DiskDriver& driver_;
  JournalFiles files_;  // DiskJob::records owns writer(), DiskJob::segments owns spares()

  // Only for DiskJob::records.
  std::vector<Bytes> taken_;           // from the queue
  std::span<const Bytes> unsynced_;    // the rest of them
  std::span<const Bytes> batch_;       // the first of those
  std::optional<Spare> next_segment_;  // taken, but not begun yet

  // The driver's lock guards files_.segments() and everything below.
  std::vector<Bytes> queue_;
  std::vector<Bytes> spent_;       // written; the thread that allocated them frees them cheapest
  std::size_t pending_bytes_ = 0;  // appended and not durable yet
  std::uint64_t next_record_ = 0;
  std::uint64_t durable_ = 0;
  std::uint64_t syncs_ = 0;
  std::uint64_t bytes_written_ = 0;
  std::uint64_t used_bytes_ = 0;  // of the last segment
  std::uint64_t room_bytes_ = 0;
  std::deque<SegmentFile> freed_;
  std::uint64_t unneeded_ = 0;  // lower records can be deleted …
  bool being_read_ = false;     // … but not while this is true
  std::optional<Spare> spare_;
  std::uint64_t spare_bytes_;      // its length, also before it is made
  std::error_code no_spare_;       // why there is no spare, while that is retried
  std::error_code no_write_;       // the same for a write
  mutable bool was_full_ = false;  // when room() was asked last
  bool writer_idles_ = true;
  bool writer_starves_ = false;  // it needs a spare segment
  bool recovered_ = false;
  bool records_end_ = false;
  bool segments_end_ = false;
  bool dead_ = false;
};

}  // namespace kv::storage
