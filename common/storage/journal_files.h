// Finds or creates the files of a journal, checks them after a crash, and reads them.
//
// common/storage/journal_format.h defines the bytes and the rules for the journal's end. This class
// and its parts do the I/O. storage::Journal decides when.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/storage/journal_directory.h"
#include "common/storage/journal_plan.h"
#include "common/storage/segment_list.h"
#include "common/storage/segment_sizes.h"
#include "common/storage/segment_writer.h"
#include "common/storage/spare_segments.h"

namespace kv::storage {

/// After recover(), each of segments(), writer() and spares() may be used by another thread.
class JournalFiles {
 public:
  using OnRecord = std::function<void(ByteView)>;

  static constexpr std::uint64_t segment_bytes_min = SegmentSizes::bytes_min;

  struct Options {
    std::uint64_t id = 1;                             // for a new journal; draw it at random
    std::uint64_t segment_bytes = segment_bytes_min;  // segments grow to this; whole units
    /// The names, or prefixes of names, of files that exist only if there was a journal.
    std::vector<std::string> companions;
    /// The first record of a new journal. Unless it is 0, recovery also needs a snapshot.
    std::uint64_t first_record = 0;
    /// The length of a new journal's first segment, in whole units. `segment_bytes` caps it.
    std::uint64_t first_segment_bytes = SegmentSizes::first_bytes_default;
  };
  struct Recovery {
    std::uint64_t bytes = 0;              // the size on disk of the batches that were read
    std::uint64_t torn_bytes = 0;         // these were dropped, and never acknowledged
    std::optional<std::string> damage{};  // of older segments, which are needless and removed
  };
  /// The records from `from` to before `until`, which end at `last_bytes` in the last segment.
  struct Range {
    std::uint64_t from = 0;
    std::uint64_t until = 0;
    std::uint64_t last_bytes = 0;
  };

  /// Creates and locks the directory, and finds the journal or creates one. It fails if another
  /// process has the directory, if the last header is damaged, or if only the companions are there.
  static Result<JournalFiles> open(const JournalDirectory& directory, const Options& options);

  /// Reads every record from number `from` on, in order, drops a torn end, and prepares writer().
  /// Call it once. It fails if a segment with such records is damaged, or `from` is not in the
  /// journal. Then it has changed no file; don't use what was read.
  Result<Recovery> recover(std::uint64_t from, const OnRecord& on_record);

  /// Reads synced records again, on any thread. `segments` is segments() or a copy of it, and none
  /// of them may be freed meanwhile.
  Result<> read(const SegmentList& segments, Range range, const OnRecord& on_record) const;

  /// A batch begins at `position`. Returns true if read() can start there from now on.
  bool bookmark(const wire::JournalPosition& position) {
    return segments_.bookmark(position, sizes_.bytes_max() / bookmarks_in_segment_max);
  }

  /// Frees the space beyond SegmentFile::file_bytes(), if the batches end at `end` with a marker.
  Result<> trim(const SegmentFile& segment, const wire::JournalPosition& end) const;
  std::uint64_t free_bytes() const {
    return std::min(directory_.disk().free_bytes(directory_.path()).value_or(unlimited_bytes),
                    unlimited_bytes);
  }

  /// Closes the last segment and unlocks the directory.
  void close();

  std::uint64_t id() const { return id_; }
  const SegmentSizes& sizes() const { return sizes_; }
  SegmentList& segments() { return segments_; }
  const SegmentList& segments() const { return segments_; }
  SegmentWriter& writer() { return writer_; }
  SpareSegments& spares() { return spares_; }

 private:
  static constexpr std::uint64_t bookmarks_in_segment_max = 128;

  struct Found {
    std::optional<std::uint64_t> id;
    SegmentList segments;
    std::optional<Error> damage;  // of a segment before those
  };
  struct ReadSegment {
    SegmentFile segment;
    wire::SegmentEnd end;
    Bytes last_batch;  // only of the last segment
  };

  static Result<Found> find_segments(const JournalDirectory& directory,
                                     const std::vector<std::string>& names);
  JournalFiles(const JournalDirectory& directory, const Options& options, Found found,
               std::unique_ptr<DirectoryLock> lock);

  Result<> begin_first_segment();
  Result<std::vector<ReadSegment>> read_needed_segments(std::uint64_t from,
                                                        const OnRecord& on_record,
                                                        Recovery& recovery);
  Result<ReadSegment> recover_segment(const SegmentFile& segment, const SegmentFile* next,
                                      std::uint64_t from, const OnRecord& on_record,
                                      Recovery& recovery);
  Result<> remove_leftovers() const;
  Result<> repair(const std::vector<ReadSegment>& open_ends);
  std::error_code make_end_durable(File& file, const ReadSegment& read) const;
  Result<> read_segment(const SegmentFile& segment, Range range, const OnRecord& on_record) const;

  JournalDirectory directory_;
  std::unique_ptr<DirectoryLock> lock_;
  std::uint64_t id_;
  SegmentSizes sizes_;
  SegmentList segments_;
  std::optional<Error> damage_;  // of a segment before those
  SegmentWriter writer_;
  SpareSegments spares_;
};

}  // namespace kv::storage
