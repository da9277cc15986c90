// Interface of a Replica whose data its host compares with that of the other members, from feature
// level 3 on. common/replica/loop/ailments/data_audit.h has the rules.
#pragma once

#include <cstdint>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/replica.h"

namespace kv {

/// Sound replicas have equal checksums at equal indexes.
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
  unconfirmed,  // it has just started, perhaps from damaged files. It serves its clients
  questioned,   // its data is trusted, and its digest is needed to judge another replica
  /// It differs from a voter, and no majority has decided. It must give no reply to a peer.
  /// It still replicates, so that more replicas can catch up and decide.
  disputed,
  damaged,  // a majority has other data. It must take part in nothing, for good
};
constexpr DataVerdict last_of(DataVerdict) {
  return DataVerdict::damaged;
}

/// A peer that took a damaged snapshot would vote for the damage.
constexpr bool may_give_snapshots(DataVerdict verdict) {
  return verdict == DataVerdict::sound || verdict == DataVerdict::questioned;
}

/// The protocol itself has found that a peer's data differs.
struct Suspicion {
  std::uint64_t number = 0;  // rises with each one
  NodeId peer;
};

/// Call it under the same rules as the Replica, which must implement Members too.
class Audited {
 public:
  virtual ~Audited() = default;

  /// Returns some recent digests, the newest first. A protocol that reports suspicions need not
  /// have any before it is `questioned`.
  virtual std::vector<DataDigest> digests() const = 0;
  /// Returns the last one. The host calls this in each turn.
  virtual Suspicion suspicion() const { return {}; }
  /// True if the protocol has stopped serving for good. Unless the host distrusts the data already,
  /// it then compares no more until its restart. The host calls this in each turn.
  virtual bool has_halted() const { return false; }
  /// The host calls this when it begins to compare, and when its verdict changes. From the first
  /// call on, the protocol must not halt only because it differs from its leader.
  virtual void see_verdict(Instant now, DataVerdict verdict, Effects& out) = 0;
};

}  // namespace kv
