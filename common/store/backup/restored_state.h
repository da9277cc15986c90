// The state with which the founders of a restored cluster begin. Each protocol wraps it into a
// first snapshot.
//
// Its revisions must be above all that the lost cluster gave out, and nobody knows how many those
// were. So they come from the clock: see items/epoch.h.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/kv/command.h"
#include "common/kv/feature_level.h"
#include "common/kv/items/epoch.h"
#include "common/store/backup/backup_source.h"

namespace kv {

/// The revision of every key until its first change, also of absent keys. It is above `above`.
Revision restored_revision(const BackupMoment& moment, Revision above);

using OnChunk = std::function<void(ByteView)>;

struct RestoredState {
  std::vector<NodeId> founders;  // sorted
  FeatureLevel feature_level = first_feature_level;
  Revision revision = oldest_revision;  // see restored_revision()
  std::uint64_t entries = 0;
  /// Passes on the backup's chunks, which must be valid.
  std::function<void(const OnChunk&)> read_backup;

  /// Passes on the chunks for Store::restore_chunk(). It holds one at a time.
  void write_store(const OnChunk& on_chunk) const;
};

}  // namespace kv
