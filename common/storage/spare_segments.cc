#include "common/storage/spare_segments.h"

#include <algorithm>
#include <utility>

namespace kv::storage {

SpareSegments::SpareSegments(JournalDirectory directory, std::uint64_t reused_bytes)
    : directory_(std::move(directory)),
      reused_bytes_(reused_bytes),
      kept_bytes_max_(reused_bytes) {}

void SpareSegments::set_limits(std::uint64_t reused_bytes, std::uint64_t kept_bytes_max) {
  reused_bytes_ = reused_bytes;
  kept_bytes_max_ = kept_bytes_max;
}

Result<Spare> SpareSegments::make(std::uint64_t bytes, const std::function<bool()>& is_late) {
  Disk& disk = directory_.disk();
  const auto old = find(true);
  const bool reuses = old != kept_.end();
  Spare spare{.path = reuses ? old->path : next_path(),
              .file = nullptr,
              .bytes = reuses ? old->bytes : bytes};
  auto error = disk.open(spare.path, reuses ? Disk::Open::write : Disk::Open::create, spare.file);
  if (!error && reuses) {
    kept_.erase(old);
    error = spare.file->reserve(spare.bytes);  // an earlier process may have trimmed it
  } else if (!error) {
    error = directory_.fill_with_zeros(*spare.file, bytes, is_late);
  }
  if (error && spare.file) {
    spare.file.reset();
    const std::error_code removal = disk.remove(spare.path);  // if it stays, the next call takes it
    if (removal && reuses) {
      take_back(spare);
    }
    error = removal && !may_pass(removal) ? removal : error;
  }
  if (error) {
    return journal_error("make a segment in", directory_.path(), error);
  }
  paths_used_ += reuses ? 0 : 1;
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
  const std::uint64_t bytes = segment.header.bytes;
  const bool is_intact = segment.has_current_format() && segment.trimmed_bytes == 0;
  if (is_intact && is_reusable(bytes) && kept_bytes() + bytes <= kept_bytes_max_) {
    kept_.push_back({path, bytes});
    return {};
  }
  return journal_result("free", path, directory_.disk().remove(path));
}

Result<> SpareSegments::remove_excess() {
  const auto unfit = find(false);
  const auto excess = unfit != kept_.end() ? unfit : kept_.cbegin();
  Result<> removed = journal_result("remove", excess->path, directory_.disk().remove(excess->path));
  if (removed) {
    kept_.erase(excess);
  }
  return removed;
}

std::uint64_t SpareSegments::kept_bytes() const {
  std::uint64_t bytes = 0;
  for (const Kept& each : kept_) {
    bytes += each.bytes;
  }
  return bytes;
}

std::vector<SpareSegments::Kept>::const_iterator SpareSegments::find(bool reusable) const {
  return std::ranges::find(kept_, reusable,
                           [this](const Kept& each) { return is_reusable(each.bytes); });
}

std::string SpareSegments::next_path() const {
  return directory_.path_of(std::string{spare_prefix} + std::to_string(paths_used_));
}

}  // namespace kv::storage
