// Clients that check the positions of watches and the revisions of keys in two hard cases: a
// position comes from an earlier cluster, or a key does not exist.
//
// Each run invents two earlier clusters: one that was backed up and lost, and one that was restored
// from that backup. The simulated cluster itself either starts empty, or is restored from the same
// backup. The invariants are:
//
//   a_position_belongs_to_one_history
//     A watch from a position of an earlier cluster gets GONE, at every replica and at any time.
//   an_unchanged_key_is_never_gone
//     A watch from a key's current revision never gets GONE.
//   a_revision_rises
//     A new key's revision is above all revisions of the earlier clusters. It is also above each
//     revision that was reported for the key while it did not exist.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/sim/dialects/doors.h"
#include "common/store/backup/restored_state.h"
#include "common/store/store.h"

namespace kv::dialects_sim {

/// Returns three other keys whose erasure raises the revision that a store reports for the absent
/// `key`. Erasing thousands of random keys would have the same effect, because a store remembers
/// erasures only in a small hash table (see store/table/erasures.h).
std::vector<std::string> neighbours_of(ByteView key);

class PositionTrials {
 public:
  /// `world` and `doors` must outlive this object. The trials begin within `duration`.
  PositionTrials(sim::World& world, Doors& doors, std::uint32_t nodes, Duration duration);

  /// Returns the backup from which the run's cluster is restored, or null if the cluster is new.
  const RestoredState* backup() const { return is_restored_ ? &backup_ : nullptr; }

 private:
  using Connections = std::vector<Doors::Connection*>;  // one connection to each node

  void draw_past(std::uint32_t nodes);
  void write_past(Store& store, const Stamp& stamp);
  Doors::Connection& any_of(const Connections& connections);
  Duration any_pause(int count) { return random_.between(Duration{}, 2 * duration_ / count); }

  void ask_after_past(int asks_left);
  void ask_after_unchanged(int asks_left);
  void race(int races_left);
  void read_contested(std::size_t node, int reads_left, const std::function<void()>& then);
  void judge_race(int races_left);

  sim::World& world_;
  Doors& doors_;
  Random random_;
  const Duration duration_;
  Connections askers_;
  Connections readers_;
  Connections creators_;
  Connections erasers_;

  std::vector<Revision> past_;  // the revisions of the invented earlier clusters, in rising order
  std::vector<Bytes> backup_chunks_;
  RestoredState backup_;
  bool is_restored_ = false;

  /// The keys whose erasure raises the contested key's revision.
  std::vector<std::string> neighbours_;
  /// The highest revision that the contested key has shown in this race while it was absent.
  Revision absent_highest_ = 0;
  std::size_t racers_ = 0;  // the clients of this race that have not finished
};

}  // namespace kv::dialects_sim
