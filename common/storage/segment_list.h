// The segments of a journal, oldest first. The last one is being written.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "common/storage/journal_directory.h"

namespace kv::storage {

class SegmentList {
 public:
  /// A segment replaces an empty one with the same name.
  void add(SegmentFile segment) {
    if (!all_.empty() && all_.back().path == segment.path) {
      file_bytes_ -= all_.back().file_bytes();
      all_.pop_back();
    }
    file_bytes_ += segment.file_bytes();
    all_.push_back(std::move(segment));
  }

  /// Takes out the segments that only have records below `record`, but never the last one.
  std::vector<SegmentFile> take_before(std::uint64_t record) {
    std::vector<SegmentFile> taken;
    while (all_.size() > 1 && all_[1].header.start.record <= record) {
      file_bytes_ -= all_.front().file_bytes();
      taken.push_back(std::move(all_.front()));
      all_.pop_front();
    }
    return taken;
  }

  /// Returns the segments with the records from `record` on, which must be at least first_record().
  std::vector<SegmentFile> from(std::uint64_t record) const {
    auto first = all_.begin();
    while (first + 1 != all_.end() && (first + 1)->header.start.record <= record) {
      ++first;
    }
    return {first, all_.end()};
  }

  /// A batch begins at `position`. Returns true if that is `distance_bytes` or more after the last
  /// bookmark of its segment, and so has become one.
  bool bookmark(const wire::JournalPosition& position, std::uint64_t distance_bytes);
  /// Counts the longest unused end as cut off. Returns its segment, and where its batches end.
  std::optional<std::pair<SegmentFile, wire::JournalPosition>> trim_one();

  std::uint64_t file_bytes() const { return file_bytes_; }
  /// The length of the files that take_before() would take.
  std::uint64_t file_bytes_before(std::uint64_t record) const;
  std::uint64_t bytes_written_before_last() const {
    return (back().header.start.block - front().header.start.block) * wire::journal_block_bytes;
  }
  /// The unused ends of all segments but the last.
  std::uint64_t trimmable_bytes() const;

  const std::deque<SegmentFile>& all() const { return all_; }
  bool empty() const { return all_.empty(); }
  const SegmentFile& front() const { return all_.front(); }
  const SegmentFile& back() const { return all_.back(); }
  std::uint64_t first_record() const { return front().header.start.record; }

 private:
  std::uint64_t unused_bytes_of(std::size_t index) const;

  std::deque<SegmentFile> all_;
  std::uint64_t file_bytes_ = 0;
};

}  // namespace kv::storage
