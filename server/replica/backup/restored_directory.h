// The marker files that `quintet restore` writes into a data directory.
// common/replica/members/descent.h has the rules that follow from them.
#pragma once

#include <string>

#include "common/core/result.h"
#include "common/os/disk/disk.h"
#include "common/replica/members/descent.h"

namespace kv::server {

/// A restore writes this file first, and renames it to `restored_file` as its last step.
inline constexpr const char* restoring_file = "restoring";
inline constexpr const char* restored_file = "restored";
/// This file exists after a restore without --peers, until the cluster has a second member.
inline constexpr const char* restored_alone_file = "restored_alone";

/// Returns the line that names the directory's backup, or an empty string if the directory was not
/// restored. Fails if a restore has begun there and not finished.
Result<std::string> restored_from(host::Disk& disk, const std::string& directory);

/// Whether `directory` was restored without --peers.
Result<bool> was_restored_alone(host::Disk& disk, const std::string& directory);

/// Fails if the owner_line() stored in the restored `directory` differs from `owner`.
Result<> check_restored_for(host::Disk& disk, const std::string& directory,
                            const std::string& owner);

}  // namespace kv::server
