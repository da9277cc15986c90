// The options of two-phase commit, with all limits and timeouts.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "common/core/level.h"
#include "common/core/time.h"
#include "common/core/turn_budget.h"
#include "common/kv/feature_level.h"
#include "common/store/store.h"
#include "phase3_2pc/locks/lock_table.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/replica/witness.h"
#include "phase3_2pc/requests/outcomes.h"

namespace kv::two_phase {

/// The largest cluster: votes are the bits of a number.
inline constexpr std::size_t members_max = 60;

/// The decision about a transaction that its coordinator does not know.
enum class Presumed : std::uint8_t { abort, commit };

struct TwoPhaseOptions {
  std::uint64_t seed = 1;
  Level log_level = Level::info;  // lower levels are not built
  Conflict conflict = Conflict::home;
  Presumed presumed = Presumed::abort;
  Witness* witness = nullptr;  // must outlive the replica
  std::uint64_t hash_seed = Store::default_hash_seed;
  OutcomeBounds outcomes;
  FeatureLevel feature_level_max = newest_feature_level;  // the highest that it supports

  /// Whether the coordinator must keep this decision until all participants have acknowledged it.
  /// It need not keep the presumed one.
  bool needs_acks(bool commit) const { return commit != (presumed == Presumed::commit); }

  // Times. A lost message is repeated after resend_after, then less and less often. On a slow link,
  // a repeat also waits for the round trip: see TimeoutSlack::answer_delay().
  Duration resend_after = std::chrono::milliseconds{30};
  Duration acknowledge_after = std::chrono::milliseconds{5};  // at most; see Outbox
  Duration gather_for = std::chrono::milliseconds{10};        // at most; see UpdateScheduler
  /// A transaction aborts if a vote takes longer. `silence` and the timeouts of requests below grow
  /// with it, so that none of them ends the wait earlier. They are computed at construction: set
  /// this one here or in an initializer, not by a later assignment.
  Duration vote_timeout = std::chrono::milliseconds{1000};
  /// While a member has been silent for this long, updates are refused at once.
  Duration silence = std::max<Duration>(vote_timeout, std::chrono::seconds{1});
  Duration inquire_after = std::chrono::milliseconds{60};  // without a decision; then repeatedly
  Duration forward_again_after = std::chrono::milliseconds{120};
  Duration pulse_every = std::chrono::milliseconds{250};
  Duration join_pulse_every = std::chrono::milliseconds{50};  // on a new disk
  Duration alarm_every = std::chrono::seconds{10};            // about one replica
  /// See ReadLease. The lease must be the same at all replicas. It must be below change_stall,
  /// because a removal waits for it.
  Duration lease = std::chrono::milliseconds{1500};
  /// The longest pause after a lost conflict. It doubles with each retry, up to 16 times this.
  Duration retry_pause_max = std::chrono::milliseconds{4};

  // For changes of the members (see DiskIdentity and MemberChanges):
  Duration listen = std::chrono::milliseconds{400};   // before a new cluster begins
  Duration change_timeout = std::chrono::seconds{4};  // then the operator must ask again
  Duration change_stall = std::chrono::seconds{2};  // without progress; then the change is given up
  Duration farewell = std::chrono::seconds{2};  // how long removed nodes are still told about it

  // With a vote_timeout of up to 1 s, these timeouts are below the two seconds that our clients
  // wait, so that they get a definite answer. A slow link, a slow disk or a busy replica extends
  // these timeouts and the one for votes: see TimeoutSlack.
  /// The timeout of an update with all its retries.
  Duration request_timeout =
      std::max<Duration>(vote_timeout, std::chrono::seconds{1}) + std::chrono::milliseconds{500};
  Duration time_left_min = std::chrono::milliseconds{150};  // how much of it must be left to begin
  /// The timeout of a forwarded update. It is longer than the home's own.
  Duration forward_timeout = request_timeout + std::chrono::milliseconds{200};
  Duration denial_timeout = std::chrono::milliseconds{300};  // see Denials
  Duration read_timeout = request_timeout;                   // for a GET whose key is in doubt

  // Limits. Beyond them, requests are refused as unavailable.
  /// The byte budget of the updates that hold locks at their coordinator. Further updates wait
  /// without locks: if all ran at once, they would exceed their timeouts.
  std::size_t open_bytes_max = 4 * 1024 * 1024;
  std::size_t operations_max = 32 * 1024;     // updates at their coordinator without a decision
  std::size_t transactions_max = 64 * 1024;   // begun and not finished at all members
  std::size_t forwards_max = 32 * 1024;       // updates that wait for their home
  std::size_t reads_waiting_max = 32 * 1024;  // GETs whose key is in doubt

  // See SharedRounds:
  std::size_t shared_round_min = 2;  // open transactions for each member
  Duration near_round_trip =
      std::chrono::milliseconds{5};  // with a slower link, no round is shared
  Duration shared_step_timeout = std::chrono::milliseconds{100};
  Duration sharing_pause = std::chrono::seconds{1};  // after such a timeout

  /// Of reads, and of planning updates: see TurnBudget.
  std::uint64_t turn_work_max = turn_work_default;
  Duration queued_read_timeout = std::chrono::seconds{4};  // while a read waits for its turn
};

}  // namespace kv::two_phase
