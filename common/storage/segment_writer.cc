#include "common/storage/segment_writer.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"

namespace kv::storage {

using wire::journal_unit_bytes;

std::span<const Bytes> next_batch(std::span<const Bytes> records, std::size_t bytes_max) {
  std::size_t count = 0;
  std::size_t bytes = 0;
  while (count < records.size() && (count == 0 || bytes + records[count].size() < bytes_max)) {
    bytes += records[count].size() + sizeof(std::uint32_t);
    ++count;
  }
  return records.first(count);
}

std::uint64_t segment_bytes_for(const Spare& spare, std::span<const Bytes> batch) {
  return std::max<std::uint64_t>(spare.bytes,
                                 wire::journal_batch_bytes(batch) + 2 * journal_unit_bytes);
}

SegmentWriter::SegmentWriter(JournalDirectory directory, std::uint64_t journal_id,
                             std::uint64_t first_record)
    : directory_(std::move(directory)),
      journal_id_(journal_id),
      position_{.record = first_record, .block = 1, .chain = journal_id} {}

void SegmentWriter::resume(SegmentFile segment, std::unique_ptr<File> file,
                           const wire::SegmentEnd& end) {
  segment_ = std::move(segment);
  file_ = std::move(file);
  offset_ = end.offset;
  position_ = end.position;
}

/// The last unit is for the marker that another segment follows.
std::uint64_t SegmentWriter::bytes_left() const {
  const std::uint64_t bytes = file_ && segment_.has_current_format() ? segment_.header.bytes : 0;
  return bytes - std::min(bytes, offset_ + journal_unit_bytes);
}

bool SegmentWriter::fits(std::span<const Bytes> batch) const {
  return wire::journal_batch_bytes(batch) <= bytes_left();
}

Result<SegmentFile> SegmentWriter::begin_segment(Spare& spare, std::span<const Bytes> batch,
                                                 const std::function<void()>& on_sync) {
  const SegmentFile next{
      .path = directory_.segment_path(position_.block),
      .header = {
          .journal = journal_id_, .bytes = segment_bytes_for(spare, batch), .start = position_}};
  // A repeated call leaves the header alone: a loss of power could wipe it during the write.
  if (spare.path != next.path) {
    if (const auto named = name_segment(spare, next); !named) {
      return named.error();
    }
    on_sync();
  }
  if (const auto error = directory_.sync_names()) {
    return journal_error("sync", directory_.path(), error);
  }
  on_sync();
  const bool replaces = segment_.path == next.path;  // that one was empty, and too short or old
  if (const auto error = file_ && !replaces
                             ? mark_that_another_follows(directory_, *file_, segment_, position_)
                             : std::error_code{}) {
    return journal_error("write", segment_.path, error);
  }
  on_sync();
  segment_ = next;
  file_ = std::move(spare.file);
  offset_ = journal_unit_bytes;
  return next;
}

Result<> SegmentWriter::name_segment(Spare& spare, const SegmentFile& next) {
  std::error_code error;
  if (spare.bytes < next.header.bytes) {
    error = spare.file->reserve(next.header.bytes);  // the batch fills it at once
  }
  if (!error) {
    error = spare.file->write_at(0, wire::encode_segment_header(next.header));
  }
  if (!error) {
    error = directory_.sync(*spare.file);
  }
  if (error) {
    return journal_error("write", spare.path, error);
  }
  if (const auto refusal = directory_.disk().rename(spare.path, next.path)) {
    return journal_error("rename", spare.path, refusal);
  }
  spare.path = next.path;
  return {};
}

Result<> SegmentWriter::write(std::span<const Bytes> batch) {
  written_bytes_ = wire::journal_batch_bytes(batch);
  check(file_ && offset_ + written_bytes_ <= segment_.header.bytes);
  position_after_written_ = position_;
  char* const encoded = buffer_for(written_bytes_);
  wire::write_journal_batch(encoded, position_after_written_, batch);
  const ByteView bytes{encoded, written_bytes_};
  // Without a sync, the data should stay in the page cache.
  return journal_result(
      "write", segment_.path,
      directory_.syncs() ? file_->write_directly(offset_, bytes) : file_->write_at(offset_, bytes));
}

Result<> SegmentWriter::sync() {
  check(written_bytes_ > 0);
  if (const auto error = directory_.sync(*file_)) {
    return journal_error("write", segment_.path, error);
  }
  offset_ += std::exchange(written_bytes_, 0);
  position_ = position_after_written_;
  return {};
}

/// When the buffer grows, its content is lost.
char* SegmentWriter::buffer_for(std::size_t bytes) {
  if (bytes > buffer_bytes_) {
    buffer_.reset(static_cast<char*>(::operator new[](bytes, alignment)));
    buffer_bytes_ = bytes;
  }
  return buffer_.get();
}

std::error_code mark_that_another_follows(const JournalDirectory& directory, File& file,
                                          const SegmentFile& segment,
                                          wire::JournalPosition position) {
  Bytes marker(journal_unit_bytes, '\0');
  if (segment.has_current_format()) {
    wire::write_segment_marker(marker.data(), position);
  } else {
    marker = wire::encode_segment_marker_of_version_1(position);
  }
  // In both formats, the header is as long as the marker.
  const std::uint64_t end =
      marker.size() + (position.block - segment.header.start.block) * wire::journal_block_bytes;
  if (end >= segment.header.bytes) {
    return {};
  }
  std::error_code error = file.write_at(end, marker);
  error = error ? error : directory.sync(file);
  return may_pass(error) ? std::error_code{} : error;
}

}  // namespace kv::storage
