// Makes a founder's data directory from a backup.
//
// The directory is marked first (server/replica/backup/restored_directory.h), and no replica starts
// on it until the last step renames that mark. A failure removes its files again. After a crash the
// next restore removes them. Other files in the directory stay as they are.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/kv/command.h"
#include "common/storage/backup_format.h"

namespace kv::backup {

struct Founder {
  std::uint32_t phase = 0;  // 3 to 5
  NodeId node;
  std::vector<NodeId> founders;  // sorted, with `node`; at most founders_max()
  std::string cluster;
  std::string directory;
  Revision revision = oldest_revision;  // see restored_revision()
  bool is_without_peers = false;
};

std::size_t founders_max(std::uint32_t phase);

/// `backup` is the result of a check of the file at `path`. Fails if the file has changed since, or
/// if the directory has a replica's data.
Result<> restore_founder(const std::string& path, const wire::BackupSummary& backup,
                         const Founder& founder);

}  // namespace kv::backup
