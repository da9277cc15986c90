#include "common/replica/loop/ailments/disk_watch.h"

#include <fmt/format.h>

#include <utility>

#include "common/replica/loop/busy_time.h"
#include "common/wire/logfmt.h"

namespace kv::host {

std::string VolumeNeed::added_to(std::string why) const {
  constexpr std::uint64_t mib = std::uint64_t{1024} * 1024;
  if (missing_bytes > 0) {
    why += fmt::format(": this replica needs {} MiB, and has {} MiB", (bytes + mib - 1) / mib,
                       (bytes - missing_bytes) / mib);
  }
  if (declared_bytes > 0) {
    why += fmt::format(". Its --disk-max is {} MiB, and a larger size needs a restart",
                       declared_bytes / mib);
  } else if (is_hidden) {
    why += ". Its volume shows more free space, so if it has a quota, declare that with --disk-max";
  }
  return why;
}

void DiskWatch::update(const VolumeNeed& need) {
  const bool had_space = storage::Journal::has_space(std::exchange(space_, journal_.space()));
  const bool has_space = storage::Journal::has_space(space_);
  is_backlogged_ = journal_.backlogged();
  if (has_space == had_space) {
    return;
  }
  replica_.set_has_space(has_space);
  environment_.on_call();
  const std::string why =
      has_space ? "the disk has space again, so writes are accepted again"
                : why_no_space(need) + ". Writes are refused until the disk has space again";
  environment_.log_event(has_space ? Level::info : Level::error,
                         wire::LogFields{}
                             .add(has_space ? wire::Event::disk_has_room : wire::Event::disk_full)
                             .add("why", why)
                             .text());
}

void DiskWatch::warn_of_small_volume(const VolumeNeed& need) {
  if (need.missing_bytes == 0 || need.bytes < warned_need_bytes_ + warned_need_bytes_ / 4) {
    return;
  }
  warned_need_bytes_ = need.bytes;
  environment_.log_event(
      Level::warn,
      wire::LogFields{}
          .add(wire::Event::disk_too_small)
          .add("needed_bytes", need.bytes)
          .add("missing_bytes", need.missing_bytes)
          .add("why",
               need.added_to(
                   "the disk may become full, because it is too small for the amount of data") +
                   ". Enlarge the volume, or the quota and --disk-max, or delete keys")
          .text());
}

bool DiskWatch::take_sign_of_life(Instant now, Instant since, bool snapshots_free_space) {
  const std::uint64_t syncs = journal_.segment_syncs();
  const bool awaits_snapshot = snapshots_free_space && space_ == Space::wait &&
                               now >= last_sign_of_life_ + busy_after && journal_.lacks_space();
  const bool has_synced = std::exchange(segment_syncs_seen_, syncs) != syncs;
  if (!(has_synced || awaits_snapshot) || now - since < busy_after) {
    return false;
  }
  last_sign_of_life_ = now;
  return true;
}

}  // namespace kv::host
