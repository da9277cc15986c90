// The format of the journal, and the rules for its end. The host's journal and the simulator's disk
// share this code.
//
// A journal is a sequence of records, numbered 0, 1, 2 …, in segments. A segment is a file of fixed
// length that is allocated and synced before its first use, and reads as zeros. It has blocks
// of 512 bytes, each with a checksum. Eight blocks form a unit of 4096 bytes, the most that disks
// write atomically. A disk that loses power while it writes a unit may lose the whole unit, so a
// unit never holds two things: the header has the first unit, and each batch fills whole units. A
// batch is what one sync makes durable.
//
//   block   checksum of the rest (8) · number of this block since the journal was created (8) ·
//           chain: checksum of the last block before this batch (8) · 488 bytes of the batch
//   batch   version (4) · number of records (4) · number of its first record (8) · bytes of its
//           records (8) · each record as length (4) and bytes · zeros to the end of the unit
//   header  checksum of the rest (8) · "QTJOURN1" (8) · version (4) · 0 (4) · journal (8) ·
//           length of the segment (8) · number of its first block (8) · of its first record (8) ·
//           chain (8) · zeros
//
// If another segment follows, the segment ends with a special batch: its number of records is
// 0xffffffff, it has no records, and it does not count as a block or record.
//
// All numbers are little-endian. In version 1 a unit is one block. Version 1 is read; the only
// thing that is still written to such a segment is the batch that says that another one follows.
//
// How to judge the end. The journal writes one batch at a time and syncs before the next. So a
// crash can leave at most one batch that was not acknowledged: the last one. Each block of it is
// then in one of three states:
//   - old: zeros; or, in a reused segment, a valid block whose number is below the segment's first;
//   - wiped by the loss of power: all zeros or all ones;
//   - written: its checksum, its number and its chain are right.
// Look at the blocks after the last good batch:
//   - All are old: the journal ends here.
//   - All are in one of the three states, and at least one block of the batch is not written: the
//     batch is torn. It was never acknowledged, since a sync would have written all of it. Drop it.
//   - Anything else can't come from a crash. The disk changed a block, or a valid block has another
//     chain, so acknowledged batches before it are missing. This is damage. Nothing may be dropped.
// So one flipped bit anywhere refuses the segment, also in padding, header and last batch. A file
// that is shorter than its header says is damaged too, unless JournalFiles::trim() has cut it.
//
// One case can't be detected: a disk loses acknowledged blocks at the very end and returns zeros,
// ones or old content, and the journal was not closed. An empty batch at an orderly stop excludes
// this case as well.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "common/core/bytes.h"
#include "common/core/result.h"

namespace kv::wire {

inline constexpr std::size_t journal_block_bytes = 512;
/// The length of the header. Each batch is a multiple of it.
inline constexpr std::size_t journal_unit_bytes = 8 * journal_block_bytes;
inline constexpr std::size_t record_bytes_max = 16 * 1024 * 1024;
/// A batch ends before it exceeds this, unless it has only one record.
inline constexpr std::size_t journal_batch_bytes_max = 4 * 1024 * 1024;

/// Where the next batch goes, and what it must know about earlier ones.
struct JournalPosition {
  std::uint64_t record = 0;  // the next record's number
  std::uint64_t block = 0;   // the next block's number
  std::uint64_t chain = 0;   // checksum of the last block

  bool operator==(const JournalPosition&) const = default;
};

struct SegmentHeader {
  /// The journal's ID, drawn when it was created: segments of two journals never mix.
  std::uint64_t journal = 0;
  std::uint64_t bytes = 0;  // length of the segment with its header
  JournalPosition start;
  std::uint32_t version = 2;  // 1: read it, but continue in a new segment

  bool operator==(const SegmentHeader&) const = default;
};

/// One unit, in version 2.
Bytes encode_segment_header(const SegmentHeader& header);

/// Decodes the segment's first block. An error is worded to follow the segment's path.
Result<SegmentHeader> decode_segment_header(ByteView block);

/// The length of a batch with these records: whole units.
std::size_t journal_batch_bytes(std::span<const Bytes> records);

/// Writes the batch of `records` for `position` into journal_batch_bytes(records) bytes at `at`,
/// each byte exactly once, and advances `position`. check(): each record has at most
/// record_bytes_max bytes. A batch without records marks an orderly stop: it proves that everything
/// before it was acknowledged.
void write_journal_batch(char* at, JournalPosition& position, std::span<const Bytes> records);

/// Writes the unit that says that another segment follows. Call it only when that segment exists
/// durably.
void write_segment_marker(char* at, JournalPosition position);
/// The same for a segment of version 1: one block.
Bytes encode_segment_marker_of_version_1(JournalPosition position);

enum class SegmentVerdict : std::uint8_t {
  whole,    // the last good batch is the last one that was written
  torn,     // the rest was never acknowledged; wipe it before you write
  damaged,  // acknowledged records are, or may be, lost: refuse the journal
};

struct SegmentEnd {
  SegmentVerdict verdict = SegmentVerdict::whole;
  std::uint64_t offset = 0;  // whole, torn: where the next batch goes; damaged: where the damage is
  std::uint64_t torn_bytes = 0;  // torn: how much to wipe from `offset` on
  std::uint64_t last_batch = 0;  // where the last good batch begins; `offset` if there is none
  JournalPosition position;      // after the last good batch
  bool has_marker = false;       // another segment follows
  std::string what;              // damaged: the reason, in one line
};

/// Reads the records of one segment.
class SegmentReader {
 public:
  enum class Extent : std::uint8_t {
    whole,      // the complete file
    beginning,  // the first part of a segment that is in use: read whole batches, and don't judge
                // the rest
  };

  /// `segment` must outlive the reader.
  explicit SegmentReader(ByteView segment, Extent extent = Extent::whole);

  /// Nothing if the header is damaged; end() has the reason.
  const std::optional<SegmentHeader>& header() const { return header_; }

  /// The next record, in order; nothing after the last good batch. Valid until the next call.
  std::optional<ByteView> next();

  /// The offset of the batch with the last returned record.
  std::size_t batch_offset() const { return last_batch_ * journal_block_bytes; }
  const JournalPosition& batch_position() const { return batch_position_; }

  /// The verdict on the rest. Call it after next() returned nothing.
  const SegmentEnd& end() const;

 private:
  enum class Block : std::uint8_t { before, wiped, written, foreign, rotten };

  bool read_batch();
  bool check_records(std::size_t first);
  bool gather(std::size_t first, std::size_t count);
  std::size_t blocks_of_batch_at(std::size_t block);
  Block classify(std::size_t block) const;
  ByteView block_at(std::size_t block) const;
  void judge_rest(std::size_t tail, std::size_t told);
  void finish_damaged(std::size_t offset, std::string what);

  ByteView segment_;
  std::optional<SegmentHeader> header_;
  std::size_t unit_ = 1;        // in blocks, like the numbers below
  std::size_t next_block_ = 0;  // position in the file
  std::size_t last_batch_ = 0;
  JournalPosition position_;
  JournalPosition batch_position_;
  Bytes batch_;  // the current batch without the heads of its blocks
  std::size_t batch_at_ = 0;
  std::uint32_t records_left_ = 0;
  std::optional<SegmentEnd> end_;
};

}  // namespace kv::wire
