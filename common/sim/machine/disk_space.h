// Limits how many bytes the files of one node may take: the size of its volume or quota, minus the
// space that faults take away.
//
// If the scenario sets DiskSpec::planned, the limit is not a fixed number. It follows the manual's
// formula, for the largest state and the longest write that the cluster has had so far. So a run
// can test the smallest disk that the manual allows, even after shrinking has changed its load.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "common/kv/replica.h"
#include "common/sim/machine/disk.h"
#include "common/sim/machine/mounted_disk.h"
#include "common/sim/scenario/scenario.h"
#include "common/sim/world.h"
#include "common/storage/capped_disk.h"

namespace kv::sim {

inline constexpr const char* data_directory = "data";

class DiskSpace {
 public:
  /// The object keeps the limit of `mounted` up to date. All nodes share `peaks`.
  DiskSpace(const DiskSpec& spec, PeakSizes& peaks, Disk& disk, MountedDisk& mounted);

  /// Returns the disk for the node's journal and snapshots, which shows a declared quota.
  storage::Disk& volume();
  /// Ends a SpaceLimit::hidden_quota. Other limits stay.
  void lift_hidden_quota();

  void on_request(const Command& command);
  void on_replica(const Replica& replica);
  void set_state_bytes(std::uint64_t bytes);

  /// Reports how many bytes the journal has written. `awaits_snapshot` is true if a snapshot is
  /// being written, or is due but can't begin. After one call with true, the node counts as waiting
  /// for a snapshot until on_snapshot() is called.
  void on_journal(std::uint64_t written_bytes, bool awaits_snapshot);
  void on_snapshot();

  /// From now on, another program that shares the quota needs all remaining space. So the node's
  /// files must not grow any more.
  void leave_rest_to_neighbour() { has_neighbour_ = true; }
  /// Checks that the files' peak size since the last call is within the manual's limit. `is_new` is
  /// true if the node has no record yet.
  std::optional<Violation> judge_files(bool is_new);

  /// Begins a fault that takes disk space away; `number` identifies the fault. If several faults
  /// shrink the volume, the smallest size counts. If several faults add other programs' files,
  /// their sizes add up.
  void take_space(std::uint32_t number, const Fault& fault);
  void return_space(std::uint32_t number);
  bool has_faults() const { return !small_sizes_.empty() || !neighbour_bytes_.empty(); }

 private:
  std::uint64_t limit_bytes() const;
  void apply_limit();

  const DiskSpec spec_;
  PeakSizes& peaks_;
  const Disk& disk_;
  MountedDisk& mounted_;
  storage::CappedDisk capped_{mounted_, data_directory, 0};
  bool is_lifted_ = false;
  /// For each active fault that shrinks the volume, by its number: the share of the volume that is
  /// left.
  std::map<std::uint32_t, Share> small_sizes_;
  std::map<std::uint32_t, std::uint64_t> neighbour_bytes_;

  // judge_files() computes the allowed size of the files from the following fields.
  std::uint64_t unapplied_bytes_max_ = 0;
  std::uint64_t journal_bytes_ = 0;
  bool awaits_snapshot_ = false;
  std::uint64_t late_bytes_ = 0;  // how much the journal has grown while awaits_snapshot_ was true
  std::uint64_t late_bytes_max_ = 0;
  bool has_neighbour_ = false;
};

}  // namespace kv::sim
