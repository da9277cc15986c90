// Each history of a store has revisions of its own, so that a position or a fencing token of one
// cluster means nothing to another.
//
// A history counts from its *epoch*: the time of its first write, with 2^epoch_bits revisions for
// each millisecond since 1970. No cluster writes that fast, so a later epoch is above all revisions
// of earlier histories. They stay below 2^53, which doubles hold exactly, until the year 2109.
//
// A new cluster enters its epoch at feature level 2; before that it counts from 1. A restored one
// does so at any level. See Store::enter_epoch(). A server without replicas begins a history at
// each start: see LocalEpoch.
#pragma once

#include <cstdint>
#include <functional>

#include "common/kv/command.h"

namespace kv {

inline constexpr unsigned epoch_bits = 11;
/// The year 1987. No store that counts from 1 gets here.
inline constexpr Revision epoch_min = Revision{1} << 50;

constexpr Revision epoch_at(std::uint64_t time_ms) {
  return time_ms << epoch_bits;
}

/// The epoch of a store without replicas: the time of its start. Such a store can write faster than
/// the epochs rise. It then waits for them, or a quick restart would repeat its revisions.
struct LocalEpoch {
  /// Returns when a store that starts now would have an epoch of at least this revision. The result
  /// is that epoch. Several threads may call it.
  using Await = std::function<Revision(Revision)>;

  Revision revision = oldest_revision;
  Await await_due{};  // empty: the store never waits
};

/// A store has jumped to its epoch. The revisions in between, without both ends, are other stores'.
struct SkippedRevisions {
  Revision from = 0;
  Revision to = 0;

  bool contains(Revision revision) const { return from < revision && revision < to; }
  /// The revision is this store's after all. In phase 3, each coordinator jumps at its own time,
  /// and one may still count from 1.
  void leave_out(Revision revision) {
    if (contains(revision)) {
      (revision < epoch_min ? from : to) = revision;
    }
  }
};

}  // namespace kv
