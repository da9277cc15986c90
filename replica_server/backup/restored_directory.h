// What `quintet restore` notes in a data directory. common/replica/members/descent.h has the rules
// that follow from it.
#pragma once

#include <string>

#include "common/core/result.h"
#include "common/os/disk/disk.h"
#include "common/replica/members/descent.h"

namespace kv::rpc {

/// The first file that a restore writes. Its last step renames it.
inline constexpr const char* restoring_file = "restoring";
inline constexpr const char* restored_file = "restored";
/// From a restore without --peers, until the cluster has a second member.
inline constexpr const char* restored_alone_file = "restored_alone";

/// The line that names the directory's backup; empty if it was not restored. It fails if a restore
/// has begun there and not ended.
Result<std::string> restored_from(host::Disk& disk, const std::string& directory);

/// Whether `directory` was restored without --peers.
Result<bool> was_restored_alone(host::Disk& disk, const std::string& directory);

/// Fails if the restored `directory` has another owner_line() than `owner`.
Result<> check_restored_for(host::Disk& disk, const std::string& directory,
                            const std::string& owner);

using kv::mismatch_of_backups;
using kv::PeerDescent;

}  // namespace kv::rpc
