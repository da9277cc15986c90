// The directory of a journal: the names of its files, and whether they are synced.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "common/core/disk.h"
#include "common/core/result.h"
#include "common/storage/journal_format.h"

namespace kv::storage {

enum class Sync : std::uint8_t { always, never };

inline constexpr std::string_view segment_prefix = "segment-";
inline constexpr std::string_view spare_prefix = "spare-";

/// True if `name` is `prefix` and 16 hexadecimal digits, like the names of segments and snapshots.
bool is_numbered_name(std::string_view name, std::string_view prefix);
/// True if this is the name of a spare segment. Other files may begin with the same letters.
bool is_name_of_spare(std::string_view name);

/// A segment of the journal, under its final name.
struct SegmentFile {
  std::string path;
  wire::SegmentHeader header;
  std::uint64_t trimmed_bytes = 0;  // so much of its end takes no space
  /// Where some of its batches begin, in order. A reader can start at each of them.
  std::vector<wire::JournalPosition> bookmarks{};

  std::uint64_t file_bytes() const { return header.bytes - trimmed_bytes; }
  /// Where in the file the batch at `position` begins. Only for the current format.
  std::uint64_t offset_of(const wire::JournalPosition& position) const {
    return wire::journal_unit_bytes +
           (position.block - header.start.block) * wire::journal_block_bytes;
  }
  /// A segment of an older format is read, but not continued or reused.
  bool has_current_format() const { return header.version == wire::SegmentHeader{}.version; }
};

/// The object never changes, so any thread may use it. `disk` must outlive it.
class JournalDirectory {
 public:
  JournalDirectory(Disk& disk, std::string path, Sync sync)
      : disk_(disk), path_(std::move(path)), sync_(sync) {}

  Disk& disk() const { return disk_; }
  const std::string& path() const { return path_; }
  std::string path_of(std::string_view name) const { return path_ + "/" + std::string{name}; }
  /// These paths sort in the order of the segments.
  std::string segment_path(std::uint64_t first_block) const;

  bool syncs() const { return sync_ == Sync::always; }
  std::error_code sync(File& file) const { return syncs() ? file.sync() : std::error_code{}; }
  std::error_code sync_names() const {
    return syncs() ? disk_.sync_directory(path_) : std::error_code{};
  }

  /// Allocates `bytes` of `file` and writes zeros to them, so that later syncs only write data.
  /// Once `is_late` returns true, it leaves the rest unwritten. That part reads as zeros too.
  std::error_code fill_with_zeros(File& file, std::uint64_t bytes,
                                  const std::function<bool()>& is_late = {}) const;

 private:
  Disk& disk_;
  std::string path_;
  Sync sync_;
};

/// `journal: cannot ACTION PATH: REASON`.
Error journal_error(std::string_view action, const std::string& path, std::error_code error);
/// Returns journal_error(), or success if there is no error.
Result<> journal_result(std::string_view action, const std::string& path, std::error_code error);

}  // namespace kv::storage
