// How many bytes the files of one node may take: its volume or quota, less what faults take away.
//
// A planned size follows the largest state and the longest write of the whole cluster so far. So it
// is the least that the manual allows, with any load, and also after a failure has been shrunk.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "common/kv/replica.h"
#include "common/sim/machine/disk.h"
#include "common/sim/machine/mounted_disk.h"
#include "common/sim/scenario/scenario.h"
#include "common/sim/world.h"

namespace kv::sim {

class DiskSpace {
 public:
  /// It keeps the limit of `mounted` up to date. All nodes share `peaks`.
  DiskSpace(const DiskSpec& spec, PeakSizes& peaks, Disk& disk, MountedDisk& mounted);

  void see_request(const Command& command);
  void see_replica(const Replica& replica);
  void see_state(std::uint64_t bytes);

  /// `awaits_snapshot`: a snapshot is being written, or can't begin. That lasts until
  /// see_snapshot().
  void see_journal(std::uint64_t written_bytes, bool awaits_snapshot);
  void see_snapshot();
  void see_dead_role() { had_dead_role_ = true; }

  /// From now on, a neighbour needs all the space that the files leave.
  void leave_rest_to_neighbour() { has_neighbour_ = true; }
  /// Compares the most that the files have taken since the last call with the manual. `is_new`: the
  /// node has no record yet.
  std::optional<Violation> judge_files(bool is_new);

  /// See takes_space(). Of several small sizes the smallest counts, and neighbours' files add up.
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
  std::map<std::uint32_t, Share> small_sizes_;  // by the fault's number
  std::map<std::uint32_t, std::uint64_t> neighbour_bytes_;

  // For judge_files():
  std::uint64_t unapplied_bytes_max_ = 0;
  std::uint64_t journal_bytes_ = 0;
  bool awaits_snapshot_ = false;
  std::uint64_t late_bytes_ = 0;  // the journal has grown so much meanwhile
  std::uint64_t late_bytes_max_ = 0;
  bool had_dead_role_ = false;
  bool has_neighbour_ = false;
};

}  // namespace kv::sim
