// Keeps the disk in order, and tells when it is too small or full.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/replica/loop/host_core.h"
#include "common/wire/logfmt.h"

namespace kv::host {

std::string VolumeNeed::added_to(std::string why) const {
  constexpr std::uint64_t mib = std::uint64_t{1024} * 1024;
  if (missing_bytes > 0) {
    why += fmt::format(": this replica needs {} MiB, and has {} MiB", (bytes + mib - 1) / mib,
                       (bytes - missing_bytes) / mib);
  }
  return why;
}

std::string HostCore::why_no_space() const {
  return volume_need().added_to(journal_.why_no_space());
}

/// It warns when the volume becomes too small, and again when the need has grown by a quarter.
void HostCore::warn_of_small_volume() {
  const VolumeNeed need = volume_need();
  if (need.missing_bytes == 0 || need.bytes < warned_need_bytes_ + warned_need_bytes_ / 4) {
    return;
  }
  warned_need_bytes_ = need.bytes;
  driver_.note(Level::warn, wire::LogFields{}
                                .add("event", "disk_too_small")
                                .add("needed_bytes", need.bytes)
                                .add("missing_bytes", need.missing_bytes)
                                .add("why", need.added_to("the disk may become full"))
                                .text());
}

/// Tells the Replica and the log when the disk becomes full, and when it has space again.
void HostCore::check_disk_space() {
  const bool had_space = storage::Journal::has_space(std::exchange(disk_space_, journal_.space()));
  const bool has_space = storage::Journal::has_space(disk_space_);
  backlogged_ = journal_.backlogged();
  if (has_space == had_space) {
    return;
  }
  replica_.see_room(has_space);
  driver_.see_call();
  const std::string why =
      has_space ? "commands are taken again"
                : why_no_space() + ". Commands that change something are refused meanwhile";
  driver_.note(has_space ? Level::info : Level::error,
               wire::LogFields{}
                   .add("event", has_space ? "disk_has_room" : "disk_full")
                   .add("why", why)
                   .text());
}

/// A distrusted replica keeps its files, because they may be older than the damage. A snapshot that
/// has begun stays unfinished meanwhile.
void HostCore::keep_disk() {
  if (is_distrusted()) {
    return keeper_ ? keeper_->suspend() : void();
  }
  using Host = DiskKeeper::Host;
  const Host host = may_begin_snapshot()                       ? Host::ready
                    : stopping() || !roles_to_restart_.empty() ? Host::awaits_records
                                                               : Host::lacks_role;
  if (Bytes record = keeper_ ? keeper_->advance(now_, host) : Bytes{}; !record.empty()) {
    effects_.records.push_back(std::move(record));
    apply_effects();
  }
  warn_of_small_volume();
  snapshots_.advance(now_, may_begin_snapshot());
}

Instant HostCore::disk_work_due() const {
  if (is_distrusted()) {
    return never;
  }
  return std::min(snapshots_.due(now_, may_begin_snapshot()), keeper_ ? keeper_->due() : never);
}

}  // namespace kv::host
