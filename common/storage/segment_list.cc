#include "common/storage/segment_list.h"

#include <algorithm>

namespace kv::storage {

bool SegmentList::bookmark(const wire::JournalPosition& position, std::uint64_t distance_bytes) {
  const auto segment = std::find_if(
      all_.rbegin(), all_.rend(),
      [&position](const SegmentFile& each) { return each.header.start.block <= position.block; });
  if (segment == all_.rend() || !segment->has_current_format()) {
    return false;
  }
  std::vector<wire::JournalPosition>& bookmarks = segment->bookmarks;
  const wire::JournalPosition& last = bookmarks.empty() ? segment->header.start : bookmarks.back();
  if (segment->offset_of(position) < segment->offset_of(last) + distance_bytes) {
    return false;
  }
  bookmarks.push_back(position);
  return true;
}

std::uint64_t SegmentList::file_bytes_before(std::uint64_t record) const {
  std::uint64_t bytes = 0;
  for (std::size_t i = 1; i < all_.size() && all_[i].header.start.record <= record; ++i) {
    bytes += all_[i - 1].file_bytes();
  }
  return bytes;
}

/// The unit after the batches is used too: it marks that another segment follows.
std::uint64_t SegmentList::unused_bytes_of(std::size_t index) const {
  const SegmentFile& segment = all_[index];
  if (index + 1 == all_.size() || !segment.has_current_format()) {
    return 0;
  }
  const std::uint64_t used =
      segment.offset_of(all_[index + 1].header.start) + wire::journal_unit_bytes;
  return segment.file_bytes() - std::min(segment.file_bytes(), used);
}

std::uint64_t SegmentList::trimmable_bytes() const {
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < all_.size(); ++i) {
    bytes += unused_bytes_of(i);
  }
  return bytes;
}

std::optional<std::pair<SegmentFile, wire::JournalPosition>> SegmentList::trim_one() {
  std::size_t longest = 0;
  for (std::size_t i = 1; i < all_.size(); ++i) {
    longest = unused_bytes_of(i) > unused_bytes_of(longest) ? i : longest;
  }
  const std::uint64_t unused = unused_bytes_of(longest);
  if (unused == 0) {
    return std::nullopt;
  }
  all_[longest].trimmed_bytes += unused;
  file_bytes_ -= unused;
  return std::pair{all_[longest], all_[longest + 1].header.start};
}

}  // namespace kv::storage
