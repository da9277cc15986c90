// The state with which the founders of a restored cluster begin. Each protocol wraps it into a
// first snapshot.
//
// Its revisions must be above all that the lost cluster gave out, and nobody knows how many those
// were. So they come from the clock. A cluster that was never restored counts from 1. A restored
// one counts from the time of its first write, with 2^epoch_bits revisions for each millisecond
// since 1970 (Store::enter_epoch()). No cluster writes that fast, so a later time is above all
// earlier revisions. They stay below 2^53, which doubles hold exactly, until the year 2109.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/kv/backup/backup_source.h"
#include "common/kv/command.h"
#include "common/kv/members/feature_level.h"

namespace kv {

inline constexpr unsigned epoch_bits = 11;

constexpr Revision epoch_at(std::uint64_t time_ms) {
  return time_ms << epoch_bits;
}

/// The revision of every key until its first change, also of absent keys. It is above `above`.
Revision restored_revision(const BackupMoment& moment, Revision above);

using OnPiece = std::function<void(ByteView)>;

struct RestoredState {
  std::vector<NodeId> founders;  // sorted
  FeatureLevel feature_level = first_feature_level;
  Revision revision = oldest_revision;  // see restored_revision()
  std::uint64_t entries = 0;
  /// Passes on the backup's pieces, which must be valid.
  std::function<void(const OnPiece&)> read_backup;

  /// Passes on the pieces for Store::restore_piece(). It holds one at a time.
  void write_store(const OnPiece& on_piece) const;
};

}  // namespace kv
