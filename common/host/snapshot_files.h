// The path and name that SnapshotFiles had in release 0.2.0.
#pragma once

#include "common/host/disk.h"
#include "common/storage/snapshot_files.h"

namespace kv::host {

using storage::SnapshotFiles;

}  // namespace kv::host
