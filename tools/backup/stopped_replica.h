// Recovers the store of a stopped replica from its data directory, which stays unchanged.
//
// A lone disk can't know whether the last writes in its journal were committed. It has all that it
// acknowledged, so the store includes them. Each protocol's apply_undecided() says why the result
// is still a state that its clients could have seen.
#pragma once

#include <string>

#include "common/core/result.h"
#include "tools/backup/backup_file.h"

namespace kv::backup {

/// It needs as much memory as the replica. It fails if a replica uses the directory, if the journal
/// is damaged, or if the replica never got the cluster's store.
Result<FrozenStore> freeze_stopped(const std::string& directory);

}  // namespace kv::backup
