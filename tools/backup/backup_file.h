// Writes a frozen store into a backup file, and reads such a file. Both hold one chunk at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "common/kv/command.h"
#include "common/storage/backup_format.h"
#include "tools/backup/new_file.h"

namespace kv::backup {

/// A store after step 0 of a backup: see kv::BackupSource.
struct FrozenStore {
  wire::BackupHead head;
  /// The value of the ok reply to a later step.
  std::function<Result<Bytes>(std::uint64_t number)> take;
  std::vector<std::string> remarks;  // for the operator, a line each
};

/// Writes the file, reads it again to check it, and publishes it.
Result<wire::BackupSummary> write_backup(const FrozenStore& store, NewFile& file);

/// As wire::read_backup(). An error names the file.
Result<wire::BackupSummary> read_backup_file(const std::string& path, const OnChunk& on_chunk);

/// `2031-05-17 08:30:00.250 UTC`.
std::string utc_text(std::uint64_t time_ms);
/// `backup` and the file's checksum.
std::string name_of(const wire::BackupSummary& backup);
/// One line about a whole file, and a warning if its replica was outvoted.
std::string description_of(const std::string& path, const wire::BackupSummary& backup);

}  // namespace kv::backup
