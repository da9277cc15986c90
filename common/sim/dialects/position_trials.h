// What a position means: in which history, and for a key that is absent.
//
// Each run has a past: a cluster that was backed up and lost, and an earlier restore of that
// backup. The run's own cluster is founded anew, or restored from the same backup.
//
//   a_position_belongs_to_one_history   those of the past get GONE, at every replica and time
//   an_unchanged_key_is_never_gone      after its own revision
//   a_revision_rises                    above those of the past, and above what an absent key had
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/sim/dialects/doors.h"
#include "common/store/backup/restored_state.h"
#include "common/store/store.h"

namespace kv::commands_sim {

/// Erasing these three keys raises the revision of the absent `key`, as erasing thousands does: see
/// store/table/erasures.h.
std::vector<std::string> neighbours_of(ByteView key);

class PositionTrials {
 public:
  /// `world` and `doors` must outlive it. Its trials begin within `duration`.
  PositionTrials(sim::World& world, Doors& doors, std::uint32_t nodes, Duration duration);

  /// As in sim::Guests.
  const RestoredState* backup() const { return is_restored_ ? &backup_ : nullptr; }

 private:
  using Connections = std::vector<Doors::Connection*>;  // to each node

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

  std::vector<Revision> past_;  // in rising order
  std::vector<Bytes> backup_pieces_;
  RestoredState backup_;
  bool is_restored_ = false;

  std::vector<std::string> neighbours_;  // of the contested key
  Revision absent_highest_ = 0;          // of the contested key, in this race
  std::size_t racers_ = 0;               // who have not ended
};

}  // namespace kv::commands_sim
