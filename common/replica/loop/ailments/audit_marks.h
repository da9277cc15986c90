// Stores the findings of a DataAudit on the disk, so that they survive a restart.
//
// Each mark is an empty file in the data directory: `damaged`, or `disputed-NODE-DISK-INDEX` with
// decimal numbers. So a mark is never torn, and fits on a full volume.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/core/disk.h"
#include "common/core/ids.h"
#include "common/core/result.h"

namespace kv::host {

/// Records that this replica's data differs from the data on one voter's disk.
struct Difference {
  NodeId peer;
  std::uint64_t disk = 0;
  std::uint64_t index = 0;  // only digests at this index or later can settle the difference

  bool operator==(const Difference&) const = default;
};

struct AuditMarks {
  bool is_damaged = false;
  std::vector<Difference> disputes{};

  bool operator==(const AuditMarks&) const = default;
};

Result<AuditMarks> read_marks(storage::Disk& disk, const std::string& directory);
/// Replaces the stored marks, and waits for the disk. If the replica is damaged, its earlier marks
/// of disputes stay.
Result<> store_marks(storage::Disk& disk, const std::string& directory, const AuditMarks& marks);

}  // namespace kv::host
