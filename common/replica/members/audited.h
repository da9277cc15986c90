// Interface of a Replica whose data its host compares with that of the other members, from feature
// level 3 on. common/replica/loop/ailments/data_audit.h has the rules.
#pragma once

#include <cstdint>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/replica.h"

namespace kv {

/// A checksum of a replica's data at one index. Undamaged replicas have equal checksums at equal
/// indexes.
struct DataDigest {
  std::uint64_t index = 0;  // rises with the applied entries or transactions
  std::uint64_t checksum = 0;

  bool operator==(const DataDigest&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("index", self.index);
    visit("checksum", self.checksum);
  }
};

enum class DataVerdict : std::uint8_t {
  sound,
  /// The replica has just started, perhaps from damaged files, and no peer has confirmed its digest
  /// yet. It serves its clients meanwhile.
  unconfirmed,
  /// The replica's own data is trusted. Another replica's data is in doubt, and this replica's
  /// digest is needed for the comparison.
  questioned,
  /// The replica's data differs from a voter's, and no majority has decided which is right. It must
  /// not give a command's reply to a peer. It still replicates, so that more replicas can catch up
  /// and decide.
  disputed,
  /// A majority has other data. The replica must never take part in the protocol again.
  damaged,
};
constexpr DataVerdict last_of(DataVerdict) {
  return DataVerdict::damaged;
}

/// True if a replica with this verdict may send snapshots. A peer that installed a damaged snapshot
/// would report the same wrong digest, so the damaged replicas could become a majority.
constexpr bool may_give_snapshots(DataVerdict verdict) {
  return verdict == DataVerdict::sound || verdict == DataVerdict::questioned;
}

/// A report from the protocol that a peer's data seems to differ from this replica's data.
struct Suspicion {
  std::uint64_t number = 0;  // rises with each new suspicion
  NodeId peer;
};

/// Call these functions under the same threading rules as those of the Replica. A Replica that
/// implements this interface must implement Members too.
class Audited {
 public:
  virtual ~Audited() = default;

  /// Returns some recent digests, the newest first. A protocol that reports suspicions may return
  /// none until its verdict is `questioned`.
  virtual std::vector<DataDigest> digests() const = 0;
  /// Returns the latest suspicion. The host calls this in each turn.
  virtual Suspicion suspicion() const { return {}; }
  /// True if the protocol has stopped serving for good. The host then stops comparing digests until
  /// it restarts, unless the data is already disputed or damaged. The host calls this in each turn.
  virtual bool has_halted() const { return false; }
  /// The host calls this when it begins to compare, and when its verdict changes. From the first
  /// call on, the host decides whose data is wrong. So the protocol must no longer halt just
  /// because its data differs from its leader's.
  virtual void on_verdict(Instant now, DataVerdict verdict, Effects& out) = 0;
};

}  // namespace kv
