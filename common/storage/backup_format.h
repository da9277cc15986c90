// The bytes of a backup file. docs/STORAGE.md describes them.
//
// A file is a preamble and frames: the head, chunks of the store, and the end. Each frame's
// checksum includes the one before. So a frame that is damaged, missing, out of order or from
// another file is refused, and the last checksum identifies the whole file. Writer and reader hold
// one frame at a time, and do no I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/kv/feature_level.h"
#include "common/store/backup/backup_source.h"
#include "common/store/backup/restored_state.h"

namespace kv::wire {

inline constexpr std::uint32_t backup_format_version = 1;
/// Of a frame's body. The longest entry fits.
inline constexpr std::size_t backup_body_bytes_max = 4 * 1024 * 1024;

struct BackupHead {
  std::uint32_t phase = 0;
  std::string cluster;     // its name
  std::uint32_t node = 0;  // the replica that had the copy
  FeatureLevel feature_level = first_feature_level;
  bool of_stopped_replica = false;
  BackupMoment moment;
  bool was_outvoted = false;  // a majority of the replicas had other data than this one

  bool operator==(const BackupHead&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("phase", self.phase);
    visit("cluster", self.cluster);
    visit("node", self.node);
    visit("feature_level", self.feature_level);
    visit("of_stopped_replica", self.of_stopped_replica);
    visit("moment", self.moment);
    visit("was_outvoted", self.was_outvoted);
  }
};

/// Each call returns the next bytes of the file: head(), chunk() for each chunk, end().
class BackupWriter {
 public:
  Bytes head(const BackupHead& head);
  /// A chunk of the store's snapshot, up to backup_body_bytes_max long.
  Bytes chunk(ByteView entries);
  Bytes end();

 private:
  std::uint64_t checksum_ = 0;
  std::uint64_t chunks_ = 0;
};

/// What a whole file says.
struct BackupSummary {
  BackupHead head;
  std::uint64_t bytes = 0;
  std::uint64_t checksum = 0;       // the last one
  std::uint64_t last_write_ms = 0;  // UTC, as the store has noted it; 0: it has no such note

  bool operator==(const BackupSummary&) const = default;
};

/// Returns up to `count` bytes from `offset` on: fewer only at the end of the file.
using ReadBytes = std::function<Result<Bytes>(std::uint64_t offset, std::size_t count)>;

/// Checks a whole file, with every entry, and passes on each valid chunk. After an error don't use
/// them. An error is worded to follow the file's name: "is cut off …".
Result<BackupSummary> read_backup(const ReadBytes& read, const OnChunk& on_chunk);

}  // namespace kv::wire
