// Stores the findings of the DataAudit, which compares the replicas' data, on the disk, so that
// they survive a restart. A stored finding is called a *mark*.
//
// Each mark is an empty file in the data directory: `damaged`, or `disputed-NODE-DISK-INDEX` with
// decimal numbers. The name holds all the information, so a crash can't leave half a mark, and a
// mark fits on a full volume.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/core/disk.h"
#include "common/core/ids.h"
#include "common/core/result.h"

namespace kv::host {

/// Records that this replica's data differs from the data of one voter. `disk` is that voter's disk
/// ID.
struct Difference {
  NodeId peer;
  std::uint64_t disk = 0;
  /// The log index at which the data differed; agreement at an earlier index proves nothing.
  std::uint64_t index = 0;

  bool operator==(const Difference&) const = default;
};

struct AuditMarks {
  bool is_damaged = false;
  std::vector<Difference> disputes{};

  bool operator==(const AuditMarks&) const = default;
};

Result<AuditMarks> read_marks(storage::Disk& disk, const std::string& directory);
/// Replaces the stored marks, and returns when the change is durable. If `marks.is_damaged` is
/// true, the existing `disputed-…` files are kept.
Result<> store_marks(storage::Disk& disk, const std::string& directory, const AuditMarks& marks);

}  // namespace kv::host
