#include "common/storage/spare_segments.h"

#include <utility>

namespace kv::storage {

SpareSegments::SpareSegments(JournalDirectory directory, std::uint64_t reused_bytes)
    : directory_(std::move(directory)), reused_bytes_(reused_bytes) {}

Result<Spare> SpareSegments::make(std::uint64_t bytes) {
  Disk& disk = directory_.disk();
  const bool reuses = !reusable_.empty() && bytes == reused_bytes_;
  Spare spare{.path = reuses ? reusable_ : next_path(), .file = nullptr, .bytes = bytes};
  auto error = disk.open(spare.path, reuses ? Disk::Open::write : Disk::Open::create, spare.file);
  if (!error && !reuses) {
    error = directory_.fill_with_zeros(*spare.file, bytes);
  }
  if (error && spare.file) {
    spare.file.reset();
    const std::error_code removal = disk.remove(spare.path);  // if it stays, it is created again
    error = removal && !may_pass(removal) ? removal : error;
  }
  if (error) {
    return journal_error("make a segment in", directory_.path(), error);
  }
  if (reuses) {
    reusable_.clear();
  } else {
    ++paths_used_;
  }
  return spare;
}

/// Renames the segment first, durably, so that a crash leaves no gap in the sequence of segments.
Result<> SpareSegments::free(SegmentFile& segment) {
  const std::string path = next_path();
  if (const auto error = directory_.disk().rename(segment.path, path)) {
    return journal_error("free", segment.path, error);
  }
  ++paths_used_;
  segment.path = path;
  if (const auto error = directory_.sync_names()) {
    return journal_error("free", path, error);
  }
  if (reusable_.empty() && segment.header.bytes == reused_bytes_ && segment.has_current_format()) {
    reusable_ = path;
    return {};
  }
  return journal_result("free", path, directory_.disk().remove(path));
}

std::string SpareSegments::next_path() const {
  return directory_.path_of(std::string{spare_prefix} + std::to_string(paths_used_));
}

}  // namespace kv::storage
