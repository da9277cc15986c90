// The RPC method with which `quintet backup` reads a replica's store.
#pragma once

#include <cstdint>
#include <string>

#include "common/kv/command.h"
#include "common/kv/feature_level.h"
#include "common/replica/threads/replica_host.h"
#include "common/store/backup/backup_source.h"
#include "phase2_rpc/method.h"
#include "phase2_rpc/server/dispatcher.h"

namespace kv::server {

struct BackupAnswer {
  Reply reply;  // the store's reply to the step; BackupChunk describes its value
  std::uint32_t phase = 0;
  std::string cluster;
  std::uint32_t node = 0;
  FeatureLevel feature_level = first_feature_level;

  static void fields(auto& self, auto& visit) {
    visit("reply", self.reply);
    visit("phase", self.phase);
    visit("cluster", self.cluster);
    visit("node", self.node);
    visit("feature_level", self.feature_level);
  }
};

/// Send all steps of one backup to the same replica. The RPC client never retries this method, so
/// the caller must do that, as BackupStep describes.
inline constexpr rpc::Method<BackupStep, BackupAnswer> backup_read{
    .id = 13, .name = "backup.read", .safety = rpc::Safety::never};

}  // namespace kv::server
