// Freezes the store of a running replica, and takes its chunks over RPC.
#pragma once

#include "common/core/result.h"
#include "common/core/time.h"
#include "phase2_rpc/client/rpc_client.h"
#include "tools/backup/backup_file.h"

namespace kv::backup {

/// Asks the servers of `options` in turn, until one has frozen its store. All chunks then come from
/// that one. It tries for `timeout`, and as long for each chunk.
Result<FrozenStore> freeze_running(const rpc::RpcClient::Options& options, Duration timeout);

}  // namespace kv::backup
