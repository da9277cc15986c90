#include "common/sim/machine/spare_copy.h"

#include <algorithm>
#include <cstdint>

#include "common/storage/journal_directory.h"
#include "common/storage/journal_format.h"
#include "common/storage/snapshot_files.h"

namespace kv::sim {
namespace {

/// Returns the number of the first record in the first segment after the file `after`. Returns
/// UINT64_MAX if there is no such segment, or if its header can't be read.
std::uint64_t first_record_in(const Disk& disk, const std::string& directory,
                              const std::string& after = {}) {
  const auto segments = disk.names(directory + '/' + std::string{storage::segment_prefix});
  const auto first = std::ranges::upper_bound(segments, after);
  if (first == segments.end()) {
    return UINT64_MAX;
  }
  const auto header =
      wire::decode_segment_header(Disk::read(disk.open(*first), 0, wire::journal_block_bytes));
  return header ? header->start.record : UINT64_MAX;
}

}  // namespace

bool is_only_copy(const Disk& disk, const std::string& directory, const std::string& file) {
  const std::string prefix = directory + '/' + std::string{storage::SnapshotFiles::prefix};
  const std::uint64_t first_record = first_record_in(disk, directory);
  const auto replaces = [&](const std::string& other) {
    return other != file && std::stoull(other.substr(prefix.size()), nullptr, 16) >= first_record;
  };
  return file.starts_with(prefix) && first_record > 0 &&
         std::ranges::none_of(disk.names(prefix), replaces);
}

bool is_spare_segment(const Disk& disk, const std::string& directory, const std::string& file) {
  const std::string prefix = directory + '/' + std::string{storage::SnapshotFiles::prefix};
  const std::vector<std::string> snapshots = disk.names(prefix);
  return file.starts_with(directory + '/' + std::string{storage::segment_prefix}) &&
         !snapshots.empty() &&
         first_record_in(disk, directory, file) <=
             std::stoull(snapshots.back().substr(prefix.size()), nullptr, 16);
}

}  // namespace kv::sim
