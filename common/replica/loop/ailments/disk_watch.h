// Checks the free space of the journal's disk in each turn of the host's loop, and logs when the
// disk is too small or full.
#pragma once

#include <cstdint>
#include <string>

#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/replica/loop/loop_environment.h"
#include "common/storage/journal.h"

namespace kv::host {

/// Use it from one thread at a time.
class DiskWatch {
 public:
  using Space = storage::Journal::Space;

  /// All arguments must outlive this object.
  DiskWatch(Replica& replica, storage::Journal& journal, LoopEnvironment& environment)
      : replica_(replica), journal_(journal), environment_(environment) {}

  /// Notifies the Replica and writes a log line when the disk becomes full, and when it has space
  /// again.
  void update(const VolumeNeed& need);
  /// Warns when the volume becomes too small, and again each time the needed size has grown by a
  /// quarter.
  void warn_of_small_volume(const VolumeNeed& need);
  /// Returns true if the host should now tell the Replica and its peers that the disk is slow but
  /// not hung. Records have been waiting for the disk since `since`. Creating a journal segment
  /// takes several syncs, during which no record becomes durable. So a signal is due after each of
  /// those syncs. If `snapshots_free_space` is true, signals are also due while the records wait
  /// for a snapshot to free space.
  bool take_sign_of_life(Instant now, Instant since, bool snapshots_free_space);

  // The next two functions return the journal's state as the last update() saw it.
  Space space() const { return space_; }
  bool is_backlogged() const { return is_backlogged_; }

  std::string why_no_space(const VolumeNeed& need) const {
    return need.added_to(journal_.why_no_space());
  }

 private:
  Replica& replica_;
  storage::Journal& journal_;
  LoopEnvironment& environment_;
  Space space_ = Space::free;
  bool is_backlogged_ = false;
  std::uint64_t warned_need_bytes_ = 0;
  std::uint64_t segment_syncs_seen_ = 0;
  Instant last_sign_of_life_{};
};

}  // namespace kv::host
