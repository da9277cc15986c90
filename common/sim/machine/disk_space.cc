#include "common/sim/machine/disk_space.h"

#include <algorithm>

#include "common/sim/machine/volumes.h"

namespace kv::sim {
namespace {

/// The volume that a node sees under a quota.
constexpr std::uint64_t ample_volume_bytes = std::uint64_t{1} << 40;

std::uint64_t part_of(std::uint64_t bytes, Share share) {
  return bytes * share.ppm / percent(100).ppm;
}

/// As the manual counts them: without the values that the request only compares.
std::uint64_t bytes_written_by(const Command& command) {
  if (command.verb != Verb::batch) {
    return changes_something(command.verb) ? command.key.size() + command.value.size() : 0;
  }
  std::uint64_t bytes = 0;
  for (const Write& write : command.writes) {
    bytes += write.key.size() + write.value.size();
  }
  return bytes;
}

}  // namespace

DiskSpace::DiskSpace(const DiskSpec& spec, PeakSizes& peaks, Disk& disk, MountedDisk& mounted)
    : spec_(spec), peaks_(peaks), disk_(disk), mounted_(mounted) {
  apply_limit();
}

void DiskSpace::see_request(const Command& command) {
  peaks_.write_bytes = std::max(peaks_.write_bytes, bytes_written_by(command));
  apply_limit();
}

void DiskSpace::see_replica(const Replica& replica) {
  if (spec_.planned > Share{}) {
    see_state(replica.footprint().value_or(Footprint{}).state_bytes);
  }
}

void DiskSpace::see_state(std::uint64_t bytes) {
  peaks_.state_bytes = std::max(peaks_.state_bytes, bytes);
  apply_limit();
}

void DiskSpace::take_space(std::uint32_t number, const Fault& fault) {
  if (fault.state == DiskState::small) {
    small_sizes_[number] = fault.size;
  } else {
    const std::uint64_t limit = limit_bytes();
    neighbour_bytes_[number] = part_of(limit - std::min(limit, disk_.used_bytes()), fault.size);
  }
  apply_limit();
}

void DiskSpace::return_space(std::uint32_t number) {
  small_sizes_.erase(number);
  neighbour_bytes_.erase(number);
  apply_limit();
}

std::uint64_t DiskSpace::limit_bytes() const {
  std::uint64_t whole = spec_.volume_bytes;
  if (const auto rule = snapshot_rule_of(spec_); rule && spec_.planned > Share{}) {
    whole =
        part_of(rule->volume_bytes_enough(peaks_.state_bytes, peaks_.write_bytes), spec_.planned);
  }
  std::uint64_t bytes = whole;
  for (const auto& [number, size] : small_sizes_) {
    bytes = std::min(bytes, part_of(whole, size));
  }
  for (const auto& [number, taken] : neighbour_bytes_) {
    bytes -= std::min(bytes, taken);
  }
  return bytes;
}

void DiskSpace::apply_limit() {
  if (!has_volumes(spec_)) {
    return;
  }
  const std::uint64_t bytes = std::max<std::uint64_t>(limit_bytes(), 1);  // 0 would mean no limit
  const bool is_quota = spec_.limit == SpaceLimit::quota;
  mounted_.set_volume_bytes(is_quota ? ample_volume_bytes : bytes);
  mounted_.set_quota_bytes(is_quota ? bytes : 0);
}

}  // namespace kv::sim
