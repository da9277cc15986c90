// Finds out how much a replica's files may take. The free space of a volume does not show a quota.
// So the replica probes: it allocates space, and frees it at once. It probes before it relies on
// more space, after a refused write, and from time to time while it knows of a quota.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/core/time.h"
#include "common/storage/journal_plan.h"

namespace kv::host {

/// All sizes count the files and the free space together.
class VolumeSize {
 public:
  /// It takes `assumed_bytes` for granted, and probes a quota again after `recheck`.
  VolumeSize(std::uint64_t assumed_bytes, Duration recheck)
      : recheck_(recheck), probed_bytes_(assumed_bytes) {}

  /// Unlimited, unless the last probe was refused.
  std::uint64_t quota_bytes() const { return quota_bytes_; }
  bool is_probing() const { return is_probing_; }

  /// A write has found no space, so a probe is due: `pause` after the last one.
  void doubt(Duration pause) { probes_at_ = std::min(probes_at_, probed_at_ + pause); }
  bool is_probe_due(Instant now, std::uint64_t counted_on_bytes) const {
    return now >= probes_at_ || (!has_quota() && counted_on_bytes > probed_bytes_);
  }
  /// Returns the size to try. It is a quarter more, so that a growing store rarely probes.
  std::uint64_t begin_probe(std::uint64_t bytes) {
    is_probing_ = true;
    probed_bytes_ = std::max(bytes, has_quota() ? quota_bytes_ : 0) / 4 * 5;
    return probed_bytes_;
  }
  void end_probe(Instant now, std::uint64_t quota_bytes) {
    is_probing_ = false;
    quota_bytes_ = quota_bytes;
    probed_at_ = now;
    probes_at_ = has_quota() ? now + recheck_ : never;
  }

 private:
  bool has_quota() const { return quota_bytes_ < storage::unlimited_bytes; }

  Duration recheck_;
  std::uint64_t probed_bytes_;
  std::uint64_t quota_bytes_ = storage::unlimited_bytes;
  Instant probed_at_{};
  Instant probes_at_ = never;
  bool is_probing_ = false;
};

}  // namespace kv::host
