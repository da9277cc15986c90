// The write-ahead log of a replica. Records are appended in order, become durable in order, and are
// read again after a crash.
//
// The journal has two jobs for its driver. One creates segments before they are needed. The other
// writes and syncs, with group commit: records that arrive during a sync share the next one. So a
// single record is written at once, and many records share one sync.
//
// A failed write or sync ends the process, unless the error may_pass(): then it is retried. The
// journal reserves disk space in advance, so space() reports a full disk while the accepted records
// still fit. On file systems where every write takes new blocks, space() reports a full disk only
// when nothing is left.
//
// The reserve is the rest of the last segment, and one spare segment. It grows with the segments
// (segment_sizes.h). If no spare can be made, the disk counts as full once less than a quarter of
// Limits::segment_bytes, or the plan's reserve, is left. So a small journal refuses writes as soon
// as a spare fails.
//
// Without a plan (journal_plan.h), the journal takes the space that it needs, and keeps one freed
// segment for reuse.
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

/// The driver runs the steps. Any thread may call the queries. Call everything else from one thread
/// at a time.
class Journal {
 public:
  /// Says what the host may append now.
  enum class Space : std::uint8_t {
    free,  // anything
    wait,  // no new client writes for a moment: the disk is behind, or is being freed
    full,  // no client writes: the disk has no space, or is read-only for now
    none,  // nothing: even accepted records have no space, so nothing becomes durable
  };
  static constexpr bool has_space(Space now) { return now != Space::full && now != Space::none; }

  struct Limits {
    std::uint64_t segment_bytes;  // the same value that the files were opened with
    /// When this many bytes wait, space() is `wait`. The limit is soft: append() never refuses.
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
  /// Reads the durable records from number `from` on again, in order, on any one thread at a time.
  /// It fails if the disk does, or if the records are missing (damaged or truncated).
  Result<> read(std::uint64_t from, const JournalFiles::OnRecord& on_record);

  /// Appends records in order, and empties `records`. Each has at most wire::record_bytes_max
  /// bytes.
  void append(std::vector<Bytes>& records);
  /// Declares that a snapshot covers the records below `record`. The journal soon deletes or reuses
  /// the segments that hold only such records. Any thread may call it.
  void truncate_before(std::uint64_t record);

  /// The plan holds until the next one.
  void follow(JournalPlan plan);
  /// Has the volume's free space measured soon. Until then, usage() returns nothing.
  void measure();
  /// The next batch begins a new segment, if a spare is ready.
  void end_segment();
  /// Once bytes_written() exceeds `bytes`, only the plan's urgent records are written.
  void pause_after(std::uint64_t bytes);
  /// Call measure() first. JournalUsage::bytes_before refers to `record`.
  std::optional<JournalUsage> usage(std::uint64_t record) const;
  /// It rises when usage() has changed notably.
  std::uint64_t usage_version() const { return locked(usage_version_); }

  std::uint64_t id() const { return files_.id(); }
  /// The number of the oldest record that is still there.
  std::uint64_t first_record() const;
  /// The number of the next record. It equals the count of all records ever appended.
  std::uint64_t next_record() const { return locked(next_record_); }
  /// All records below this number are durable. With Sync::never they are only written.
  std::uint64_t durable_records() const { return locked(durable_); }
  /// Bytes on disk of all batches since recover(), and of the batches that recover() read.
  std::uint64_t bytes_written() const { return locked(bytes_written_); }
  /// How many batches were synced.
  std::uint64_t syncs() const { return locked(syncs_); }
  /// How many other syncs the batches have waited for, to begin new segments.
  virtual std::uint64_t segment_syncs() const { return locked(segment_syncs_); }
  Space space() const;
  /// True if writes wait because the journal is paused, or the disk has no space for them.
  bool lacks_space() const;
  /// True while the disk refuses space for a spare or a batch, whatever it calls free.
  bool is_refused_space() const;
  /// True if that refusal keeps the pending records from becoming durable.
  bool is_stalled() const;
  /// Says why has_space() is false, for example `the disk is full`. Call it only then.
  std::string why_no_space() const;
  /// True if the queue for the disk is full. Then don't append anything.
  bool backlogged() const;

  // --- the driver's steps ---

  /// DiskJob::records: writes the next batch. After `done`, call sync().
  DiskStep write();
  /// **Records become durable here.** Whatever it returns, the next step is write().
  DiskStep sync();
  /// How many records the batch between write() and sync() has.
  std::size_t batch_records() const { return batch_.size(); }
  /// DiskJob::segments: frees an old segment, creates the next one, or follows the plan.
  DiskStep prepare_segments();

  /// Ends a job. DiskJob::records first writes everything, unless the disk is full or has failed.
  /// It may need another segment for that, so end it before DiskJob::segments.
  void end(DiskJob job);
  /// Marks an orderly stop, and unlocks the directory. Call it after both jobs have ended.
  void close_files();

 private:
  /// The next step of DiskJob::segments.
  enum class Chore : std::uint8_t {
    none,
    end,
    measure,
    make_spare_first,  // although old segments may wait to be freed
    make_spare,
    remove_excess,
    free_segment,
    trim_segment,
  };

  /// Called by sync() before it reports that the batch is durable.
  virtual void on_synced() {}

  template <typename T>
  T locked(const T& shared) const {
    const DiskDriver::Guard guard{driver_};
    return shared;
  }

  // journal.cc
  DiskStep take_batch();
  DiskStep take_spare();
  DiskStep begin_segment();
  DiskStep after_failure(const Error& error);
  Result<> mark_orderly_stop();
  DiskStep die(const Error& error);
  void publish_position_locked();
  void free_old_locked();
  std::uint64_t space_left_locked() const;
  bool is_paused_locked() const { return bytes_written_ > pauses_after_ && !records_end_; }

  // journal_segments.cc
  Chore next_chore();
  Result<> carry_out(Chore chore);
  void measure_capacity();
  SegmentFile* first_freed();
  Result<> free_segment();
  Result<> trim_segment();
  Result<> make_spare();
  bool is_spare_late() const;
  void publish_spare(Result<Spare> spare);
  std::uint64_t spare_files_bytes_locked() const;
  std::uint64_t quota_left_locked() const;
  std::uint64_t planned_spare_bytes_locked() const;
  bool quota_denies_spare_locked() const;
  bool needs_spare_urgently_locked() const;
  bool ends_segment_locked() const;
  bool is_too_long_locked(std::uint64_t bytes) const { return bytes > 2 * plan_.segment_bytes; }

  const Limits limits_;
  DiskDriver& driver_;
  JournalFiles files_;  // DiskJob::records owns writer(), DiskJob::segments owns spares()

  // Only DiskJob::records uses these.
  std::vector<Bytes> taken_;           // the records that the job took from queue_
  std::span<const Bytes> unsynced_;    // the part of taken_ that is not durable yet
  std::span<const Bytes> batch_;       // the part of unsynced_ that is being written
  std::optional<Spare> next_segment_;  // taken, but not begun yet
  bool ends_segment_ = false;          // batch_ begins a new segment, even if it fits

  // The driver's lock guards files_.segments() and everything below.
  std::vector<Bytes> queue_;
  /// These records are written. append() frees them, because the thread that allocated them frees
  /// them fastest.
  std::vector<Bytes> written_;
  std::size_t pending_bytes_ = 0;  // appended and not durable yet
  std::uint64_t next_record_ = 0;
  std::uint64_t durable_ = 0;
  std::uint64_t syncs_ = 0;
  std::uint64_t segment_syncs_ = 0;
  std::uint64_t bytes_written_ = 0;
  std::uint64_t used_bytes_ = 0;  // of the last segment
  std::uint64_t bytes_left_ = 0;
  std::deque<SegmentFile> freed_;
  std::uint64_t unneeded_ = 0;  // records below this number can be deleted
  bool being_read_ = false;     // read() is running, so no segment may be freed
  std::optional<Spare> spare_;
  std::uint64_t spare_bytes_;          // the spare's length, also before it exists
  std::error_code no_spare_;           // why there is no spare, while that is retried
  std::error_code no_write_;           // why a write failed, while that is retried
  mutable bool was_full_ = false;      // the last call of space() found the disk full
  mutable bool awaits_spare_ = false;  // the last call of space() made writes wait for the spare
  JournalPlan plan_;
  std::uint64_t next_segment_bytes_ = 0;  // the length of next_segment_
  std::uint64_t unlisted_bytes_ = 0;      // the files that files_.spares() keeps or makes
  std::uint64_t capacity_bytes_ = 0;
  std::uint64_t pauses_after_ = UINT64_MAX;
  std::uint64_t measurements_wanted_ = 0;
  std::uint64_t measurements_done_ = 0;
  std::uint64_t usage_version_ = 0;
  bool wants_new_segment_ = false;
  bool writer_idles_ = true;
  bool writer_needs_spare_ = false;  // the writer waits for a spare segment
  bool recovered_ = false;
  bool records_end_ = false;
  bool segments_end_ = false;
  bool dead_ = false;
};

}  // namespace kv::storage
