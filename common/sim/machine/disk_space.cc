#include "common/sim/machine/disk_space.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/sim/machine/volumes.h"
#include "common/storage/segment_sizes.h"

namespace kv::sim {
namespace {

/// The size of the volume that a node sees when a quota is its real limit.
constexpr std::uint64_t ample_volume_bytes = std::uint64_t{1} << 40;

std::uint64_t part_of(std::uint64_t bytes, Share share) {
  return bytes * share.ppm / percent(100).ppm;
}

/// Returns the size of a write as the manual's formula for disk space counts it. Values that the
/// command only compares don't count.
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
  mounted_.set_allocates(spec.reserves == Reserves::space);
  apply_limit();
}

storage::Disk& DiskSpace::volume() {
  if (spec_.limit == SpaceLimit::quota) {
    return capped_;
  }
  return mounted_;
}

void DiskSpace::lift_hidden_quota() {
  is_lifted_ = spec_.limit == SpaceLimit::hidden_quota;
  apply_limit();
}

void DiskSpace::on_request(const Command& command) {
  peaks_.write_bytes = std::max(peaks_.write_bytes, bytes_written_by(command));
  apply_limit();
}

void DiskSpace::on_replica(const Replica& replica) {
  if (spec_.snapshot_min > 0) {
    const Footprint footprint = replica.footprint().value_or(Footprint{});
    unapplied_bytes_max_ = std::max(unapplied_bytes_max_, footprint.unapplied_bytes);
    set_state_bytes(footprint.state_bytes);
  }
}

void DiskSpace::set_state_bytes(std::uint64_t bytes) {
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

void DiskSpace::on_journal(std::uint64_t written_bytes, bool awaits_snapshot) {
  const std::uint64_t more = written_bytes - std::min(written_bytes, journal_bytes_);
  journal_bytes_ = written_bytes;
  awaits_snapshot_ = awaits_snapshot_ || awaits_snapshot;
  late_bytes_ += awaits_snapshot_ ? more : 0;
  late_bytes_max_ = std::max(late_bytes_max_, late_bytes_);
}

void DiskSpace::on_snapshot() {
  awaits_snapshot_ = false;
  late_bytes_ = 0;
}

std::optional<Violation> DiskSpace::judge_files(bool is_new) {
  const std::uint64_t peak = mounted_.take_peak_bytes();
  const std::optional<host::SnapshotRule> rule = snapshot_rule_of(spec_);
  if (peak == 0 || !rule) {
    return std::nullopt;
  }
  if (has_neighbour_) {
    return Violation{"an_idle_node_leaves_the_quota_to_its_neighbour",
                     fmt::format("the idle node's files grow to {} bytes, although another program "
                                 "needs the rest of the quota",
                                 peak)};
  }
  const storage::SegmentSizes sizes{
      spec_.first_segment_bytes == 0 ? spec_.segment_bytes : spec_.first_segment_bytes,
      spec_.segment_bytes};
  const std::uint64_t busy = rule->busy_bytes_max(peaks_.state_bytes + unapplied_bytes_max_,
                                                  peaks_.write_bytes, late_bytes_max_);
  const std::uint64_t allowed =
      is_new ? sizes.first_bytes() + sizes.bytes_after(sizes.first_bytes()) : busy;
  if (peak > allowed) {
    return Violation{
        "the_files_stay_within_the_manual",
        fmt::format("the node's files grow to {} bytes, but the manual allows only {} bytes", peak,
                    allowed)};
  }
  return std::nullopt;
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
  const bool is_quota = spec_.limit != SpaceLimit::volume;
  mounted_.set_volume_bytes(is_quota ? ample_volume_bytes : bytes);
  mounted_.set_quota_bytes(is_quota && !is_lifted_ ? bytes : 0);
  capped_.set_bytes_max(bytes);
}

}  // namespace kv::sim
