// How a journal shares its volume with snapshots. The journal reports what it uses, and its owner
// tells it what it may use. common/replica/loop/snapshot_rule.h makes the plans.
#pragma once

#include <cstdint>

namespace kv::storage {

/// The free space of a disk that can't tell it. Sums with it don't overflow.
inline constexpr std::uint64_t unlimited_bytes = std::uint64_t{1} << 60;

/// All sizes are lengths of files, except `written_bytes` and `pending_bytes`.
struct JournalUsage {
  std::uint64_t capacity_bytes = 0;      // the journal's files and the volume's free space
  std::uint64_t segment_bytes = 0;       // all segments
  std::uint64_t last_segment_bytes = 0;  // the one that is being written
  std::uint64_t spare_bytes = 0;         // all its other files; it can do without them
  std::uint64_t bytes_before = 0;        // the segments before the record that was asked for
  std::uint64_t written_bytes = 0;       // the batches in all segments
  std::uint64_t trimmable_bytes = 0;     // the unused ends of all segments but the last
  std::uint64_t last_unused_bytes = 0;   // the unused end of the last one
  bool is_complete = false;              // it begins at record 0
  bool is_refused_space = false;         // the disk has refused a write, whatever it calls free
  /// The long segment can end as soon as one more record is appended: see JournalPlan.
  bool awaits_record = false;
  std::uint64_t pending_bytes = 0;  // records that are not durable yet
};

struct JournalPlan {
  /// Segments grow to this length, within the journal's own limits.
  std::uint64_t segment_bytes = unlimited_bytes;
  /// Where space is short, a spare may be as short as this. With less, the disk is full.
  std::uint64_t reserve_bytes = unlimited_bytes;
  /// So much of the freed segments stays for reuse.
  std::uint64_t reusable_bytes_max = 0;
  /// The limit of all the journal's files. The rest of the volume belongs to snapshots.
  std::uint64_t quota_bytes = unlimited_bytes;
  /// Records below this number may exceed the quota, because a snapshot waits for them.
  std::uint64_t urgent_records = UINT64_MAX;
  /// Space will be freed soon. So writes that find none wait, instead of being refused.
  bool space_comes = false;
  /// If the last segment is more than twice as long as planned, the next batch begins a new one.
  bool ends_long_segment = false;
  /// The journal frees the unused ends of its segments, and writes wait meanwhile. This is the last
  /// resort: see JournalFiles::trim().
  bool trims = false;

  bool operator==(const JournalPlan&) const = default;
};

}  // namespace kv::storage
