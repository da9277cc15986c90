// Appends batches to the journal's last segment, and begins the next segment.
//
//   if (!writer.fits(batch)) segments.add(*writer.begin_segment(spare, batch));
//   writer.write(batch);
//   writer.sync();  // the records are durable here
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <new>
#include <span>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/storage/journal_directory.h"
#include "common/storage/journal_format.h"
#include "common/storage/spare_segments.h"

namespace kv::storage {

/// Returns the first records that share a batch: at least one, and otherwise less than `bytes_max`.
std::span<const Bytes> next_batch(std::span<const Bytes> records, std::size_t bytes_max);

/// The length of the segment that `spare` becomes if `batch` is its first.
std::uint64_t segment_bytes_for(const Spare& spare, std::span<const Bytes> batch);

/// Use it from one thread at a time. After an error that may_pass(), repeat begin_segment(), or
/// write() and sync(): a sync that failed may have dropped the data. After any other error, stop.
class SegmentWriter {
 public:
  /// A new writer has no segment. Without resume(), it begins a new journal at `first_record`.
  SegmentWriter(JournalDirectory directory, std::uint64_t journal_id, std::uint64_t first_record);

  /// Continues at the end of `segment`, which is open as `file` and durable up to there.
  void resume(SegmentFile segment, std::unique_ptr<File> file, const wire::SegmentEnd& end);

  /// True if the batch fits into the segment. An empty batch marks an orderly stop.
  bool fits(std::span<const Bytes> batch) const;
  /// Makes `spare` the next segment, and longer if `batch` needs that. Call it only after the sync
  /// of the last batch: the existence of a segment proves that the one before is complete.
  /// It takes three syncs, and calls `on_sync` after each.
  Result<SegmentFile> begin_segment(
      Spare& spare, std::span<const Bytes> batch, const std::function<void()>& on_sync = [] {});

  /// Writes a batch that fits, after the last one that was synced.
  Result<> write(std::span<const Bytes> batch);
  Result<> sync();

  /// All records below this number are synced.
  std::uint64_t synced_records() const { return position_.record; }
  const wire::JournalPosition& next_position() const { return position_; }
  /// How much of the segment is synced, and how much is left for batches.
  std::uint64_t used_bytes() const { return offset_; }
  std::uint64_t bytes_left() const;

  void close() { file_.reset(); }

 private:
  static constexpr std::align_val_t alignment{direct_memory_alignment};
  struct FreeAligned {
    void operator()(char* memory) const { ::operator delete[](memory, alignment); }
  };

  Result<> name_segment(Spare& spare, const SegmentFile& next);
  char* buffer_for(std::size_t bytes);

  JournalDirectory directory_;
  std::uint64_t journal_id_;
  SegmentFile segment_;
  std::unique_ptr<File> file_;
  std::uint64_t offset_ = 0;  // where the next batch goes
  wire::JournalPosition position_;
  std::size_t written_bytes_ = 0;  // the length of the batch that waits for its sync
  wire::JournalPosition position_after_written_;
  std::unique_ptr<char[], FreeAligned> buffer_;  // aligned, for direct writes
  std::size_t buffer_bytes_ = 0;
};

/// Durably marks the end of a segment whose batches end at `position`. If the disk is full or
/// read-only, the next start does it. Releases 0.1 and 0.2 may have left no space for the marker.
std::error_code mark_that_another_follows(const JournalDirectory& directory, File& file,
                                          const SegmentFile& segment,
                                          wire::JournalPosition position);

}  // namespace kv::storage
