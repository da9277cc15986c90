// Connects a DiskIdentity to a protocol. Phases 3, 4 and 5 share this class.
//
// Each event appends its records, messages and log lines to the caller's Effects. A message leaves
// after the records before it are durable. A protocol derives from the class, and supplies only the
// bytes of its record for a DiskNote. After a restart, it decodes those records for recover().
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/replica/members/disk_identity.h"
#include "common/replica/members/members.h"

namespace kv {

class WiredDiskIdentity : public DiskIdentity {
 public:
  /// Log lines below `log_level` are dropped. For the other parameters, see DiskIdentity.
  WiredDiskIdentity(NodeId self, std::vector<NodeId> founders, Options options,
                    Level log_level = Level::debug)
      : DiskIdentity(self, std::move(founders), options), log_level_(log_level) {}
  WiredDiskIdentity(const WiredDiskIdentity&) = default;
  virtual ~WiredDiskIdentity() = default;

  // These are the events of DiskIdentity:
  void start(Instant now, std::uint64_t fresh, const DisksOfCluster& list, Effects& out);
  void learn(const DisksOfCluster& list, Effects& out);
  void on_handshake(Instant now, NodeId from, const Handshake& handshake, Effects& out);
  void tick(Instant now, Effects& out);
  void disown(std::uint64_t fresh, Effects& out);

  /// Sends handshake() to a node that has not asked for it.
  void send_handshake_to(NodeId node, Effects& out) const;
  /// Appends the members of newest_list() that `members` lacks, as voters. This replica may have
  /// missed their joining, and its transport must still reach them.
  void add_missed_members(std::vector<Member>& members) const;

 private:
  class Output;

  /// Returns the protocol's record for `note`. Each call's result goes into Effects::records.
  virtual Bytes record_of(const DiskNote& note) = 0;

  const Level log_level_;
};

}  // namespace kv
