// What `quintet restore` notes in a data directory, and whom its replica must therefore avoid.
//
// The founders of a restored cluster never compare their stores: each takes its first snapshot for
// the common beginning of the log. So they compare the line that names their backup.
#pragma once

#include <string>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/host/disk/disk.h"
#include "common/kv/members/disk_identity.h"

namespace kv::rpc {

/// The first file that a restore writes. Its last step renames it.
inline constexpr const char* restoring_file = "restoring";
inline constexpr const char* restored_file = "restored";

/// The line that names the directory's backup; empty if it was not restored. It fails if a restore
/// has begun there and not ended.
Result<std::string> restored_from(host::Disk& disk, const std::string& directory);

/// One end of a connection between replicas.
struct PeerDescent {
  NodeId node;
  bool is_founder = false;
  const std::string& restored_from;
  const Introduction& introduction;
};

/// Why the two must not even exchange introductions; empty if they may. The text follows "node N",
/// which is the caller.
std::string mismatch_of_backups(const PeerDescent& caller, const PeerDescent& own);

}  // namespace kv::rpc
