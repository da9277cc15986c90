// The options of a replica, with the limits of everything that it keeps.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/core/level.h"
#include "common/core/time.h"
#include "common/core/turn_budget.h"
#include "common/kv/feature_level.h"
#include "common/store/sessions.h"

namespace kv::paxos {

/// Where a restarted acceptor gets its promises and acceptances from.
enum class AcceptorMemory : std::uint8_t {
  durable,       // from its journal
  diskless,      // from a majority of the others, with crash vectors
  amnesia,       // nowhere. UNSAFE: only to show the failure
  ask_majority,  // as diskless, without crash vectors. UNSAFE: only to show the failure
};

/// Who proposes (Paxos Made Simple, 2.4).
enum class Leadership : std::uint8_t {
  one,   // one proposer leads until the others hear nothing from it
  none,  // each proposer for its own clients: they compete, and only pauses let one win
};

/// How a leader makes sure that no other leader has had anything chosen, before it answers a read.
enum class ReadsBy : std::uint8_t {
  majority,  // a majority confirms its ballot: one round for all waiting reads
  lease,     // a majority has granted a lease: they promise nothing to others for a while
};

struct PaxosOptions {
  std::uint64_t seed = 0;
  Level log_level = Level::info;
  AcceptorMemory acceptor = AcceptorMemory::durable;

  Leadership leadership = Leadership::one;
  /// With Leadership::none: the longest pause after a lost ballot. It doubles with each further
  /// loss. 0: no pause, which shows the live-lock.
  Duration back_off = std::chrono::milliseconds{2};

  /// A proposer that hears no leader for a time drawn from this range starts phase 1. After
  /// failed ballots on slow links it waits longer: see SlowLinks.
  Duration election_min = std::chrono::milliseconds{250};
  Duration election_max = std::chrono::milliseconds{450};
  Duration beat_every = std::chrono::milliseconds{40};

  /// Leases need good clocks: none may be more than 5 % too fast or too slow, and none may jump.
  /// Must be the same at all replicas; acceptors that grant no lease do not count.
  ReadsBy reads = ReadsBy::majority;
  /// After it heard its leader, an acceptor promises nothing to others for so long. With leases
  /// this is required. Otherwise it only avoids needless elections.
  Duration grant() const { return election_min - beat_every; }
  /// How long to wait for an answer before a message is repeated.
  Duration resend_after = std::chrono::milliseconds{60};
  /// How long to wait for a chosen value before asking for it.
  Duration learn_after = std::chrono::milliseconds{15};
  /// After so long without a leader, commands are given up. It is shorter than the host's timeout,
  /// because the host knows less about what is certain. A write gets this time again when it is
  /// sent.
  Duration command_timeout = std::chrono::seconds{4};
  /// How often a node that wants to become a member sends its request, and asks for chosen values.
  /// A learner that waits for a snapshot to begin asks as often.
  Duration knock_every = std::chrono::milliseconds{250};
  /// A snapshot transfer ends if its receiver asks for nothing for so long.
  Duration snapshot_transfer_timeout = std::chrono::seconds{5};

  /// How many slots may be proposed and not yet chosen. Few, so that commands collect meanwhile.
  std::uint64_t pipeline_slots = 4;
  /// The voters of a slot are known when the slot this far before it is applied. So a change of the
  /// members takes effect this many slots later, and proposals go no further ahead. At least
  /// pipeline_slots. Must be the same at all replicas, and never change in a cluster.
  std::uint64_t window_slots = 1024;
  /// An Accept is dropped if its slot is further than this beyond the acceptor's floor, or beyond
  /// the learner's applied slots. A restart keeps all recorded Accepts.
  std::uint64_t slots_ahead_max = 64 * 1024;
  /// While a slot is open, how long the next one may wait to collect commands; see Gathering. 0:
  /// never.
  Duration gather{};
  /// The same limit in bytes: followers must hear their leader in between.
  std::size_t pipeline_bytes = 1024 * 1024;
  /// A slot takes batches until it has this many bytes.
  std::size_t slot_bytes = 256 * 1024;
  /// A frontend closes a batch at this size.
  std::size_t batch_bytes = 128 * 1024;
  /// How many bytes of a frontend's batches may be under way.
  std::size_t handed_in_bytes_max = 1024 * 1024;
  /// Batches that wait at the leader. More are dropped, and their frontends send them again.
  std::size_t queue_bytes_max = 64 * 1024 * 1024;
  /// Commands at a frontend. More are refused as unavailable.
  std::size_t frontend_bytes_max = 64 * 1024 * 1024;
  /// Chosen values that a learner keeps for others that missed them. For older ones they need a
  /// snapshot. At most half the size of such a snapshot, or log_bytes_worth.
  std::size_t log_bytes_max = 32 * 1024 * 1024;
  std::size_t log_bytes_worth = 2 * 1024 * 1024;
  std::size_t log_slots_max = 32 * 1024;
  /// The same while another learner is catching up, from its position on.
  std::size_t read_log_bytes_max = 128 * 1024 * 1024;
  std::size_t read_log_slots_max = 512 * 1024;

  SessionBounds sessions;
  Duration mark_after{};                                  // see DiskIdentity::Options
  FeatureLevel feature_level_max = newest_feature_level;  // the highest that it supports

  /// For simulations: the acceptor reports to itself what has become durable.
  bool watch_durability = false;
  /// The size of a Learned: about this at most, or one value.
  std::size_t learned_bytes_max = 1024 * 1024;
  std::uint64_t turn_work_max = turn_work_default;  // of reads: see TurnBudget
};

/// The part of a lease that a leader uses, counted from its request. It allows for one clock at 95
/// % and one at 105 % of the right speed.
inline Duration lease_of(Duration grant) {
  return grant / 10 * 9;
}
/// The size of a Promise: about this at most, or one value.
inline constexpr std::size_t reply_bytes_max = 1024 * 1024;
/// How many chunks of a snapshot may be under way.
inline constexpr std::uint64_t chunk_window = 8;
/// In one configuration. Two may be in use, in a set of 64 bits.
inline constexpr std::size_t voters_max = 32;

}  // namespace kv::paxos
