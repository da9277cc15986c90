#include "server/replica/health/health_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/kv/failure_reason.h"

namespace kv::server {
namespace {

using Offer = ServerHealth::Offer;

/// While a replica is merely busy (for example with one long command), round trips to a majority
/// may stop without a fault. That is tolerated for at most this time, because clients' requests
/// time out afterwards.
constexpr Duration busy_silence_max = std::chrono::seconds{5};

std::int64_t milliseconds_in(Duration time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
}

/// Derives a replica's health from one HealthSigns.
class HealthJudge {
 public:
  HealthJudge(const ReplicaSetup& setup, const HealthSigns& signs) : setup_(setup), signs_(signs) {}

  ServerHealth health() const {
    ServerHealth health{.why = why_blocked(), .other_voters = other_voters()};
    // If the whole cluster is slow, or all disks are full, a client gains nothing by moving.
    const bool others_serve = has_healthy_peer(setup_, signs_.members, signs_.contacts, signs_.now);
    health.is_out = is_no_member() || signs_.ailments.why_distrusted || has_lost_quorum() ||
                    (is_long_silent() && others_serve);
    health.offer = health.is_out || !has_round_trip() ? Offer::nothing : offer(!health.why);
    health.dismisses_clients =
        health.is_out || (signs_.why_no_space && others_serve && setup_.quorum == Quorum::majority);
    if (!health.why) {
      health.why = why_unconfirmed();
    }
    if (!health.why) {
      health.why = why_requests_fail();
    }
    return health;
  }

  /// True if the disk has made no progress for too long. The time during which the replica's loop
  /// was busy is not counted. The journal's thread sometimes runs that loop, and can't write
  /// meanwhile.
  bool disk_hangs() const {
    const Duration stall = signs_.history.disk_stall;
    return std::min(stall, since_stall(signs_.contacts.own_stall_at)) >=
           recent_max(setup_) + 2 * signs_.ailments.usual_sync;
  }

 private:
  Duration since_stall(Instant at) const {
    return at == Instant{} ? Duration::max() : signs_.now - at;
  }

  /// Returns the time since the last round trip to a majority. Returns 0 if the replica sends no
  /// probes (test reads), because it can't measure round trips then.
  Duration since_round_trip() const {
    const HealthHistory::Summary& history = signs_.history;
    return setup_.probes ? signs_.now - history.round_trip_at.value_or(history.awake_since)
                         : Duration{};
  }

  /// Returns the time without a round trip to a majority, leaving out the time that a busy replica
  /// or a slow disk explains.
  Duration silence() const {
    return std::min(since_round_trip() - 2 * signs_.ailments.disk_delay,
                    since_stall(signs_.contacts.any_stall_at));
  }

  bool has_round_trip() const {
    return !setup_.probes || (signs_.history.round_trip_at && silence() < recent_max(setup_));
  }

  /// A follower that reaches only its leader sees no majority, but can still serve. So this
  /// function does not count that case as an outage.
  bool is_in_outage() const {
    const bool serves_anyway = setup_.quorum == Quorum::majority && setup_.probes &&
                               signs_.serving && silence() < setup_.silence_max;
    return signs_.outage.why && !serves_anyway;
  }

  /// True if round trips have failed for so long that clients should move. The limit is longer if
  /// the probe may only be waiting behind costly reads, because that is no reason to send clients
  /// away.
  bool is_long_silent() const {
    const std::optional<Error>& failure = signs_.history.probe_failure;
    const bool may_be_swamped = signs_.serving && !signs_.outage.why &&
                                (!failure || failure->code == FailureReason::reads_are_late);
    return silence() >=
           std::max(2 * recent_max(setup_), may_be_swamped ? busy_silence_max : Duration{});
  }

  /// True if the replica has lost contact with a quorum. Silent peers alone don't prove that,
  /// because peers are also silent while all replicas work on one long command. In that case the
  /// protocol still serves, and the host refuses nothing.
  bool has_lost_quorum() const {
    return is_in_outage() && signs_.outage.refuses &&
           (!signs_.serving || !setup_.probes || is_long_silent());
  }

  bool is_no_member() const { return signs_.members.handshake.state == DiskMemberState::waiting; }

  std::size_t other_voters() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(signs_.members.members, [this](const Member& member) {
          return member.node != setup_.self && member.state >= MemberState::voter;
        }));
  }

  /// Returns a known cause that blocks writes and that an election would not end.
  std::optional<std::string> why_blocked() const {
    if (signs_.ailments.why_distrusted) {
      return signs_.ailments.why_distrusted;
    }
    if (is_in_outage()) {
      return signs_.outage.why;
    }
    if (is_no_member()) {
      return "this replica is no member: it is not added yet, or was removed, or the other members "
             "refuse its --data directory. To make it a member, use `quintet ctl add`, or `quintet "
             "ctl replace` if the node has lost its disk";
    }
    if (signs_.why_no_space) {
      return signs_.why_no_space;
    }
    if (disk_hangs()) {
      return fmt::format(
          "the disk hangs: a sync has not ended for {} ms. Check the device that holds --data",
          milliseconds_in(signs_.history.disk_stall));
    }
    return why_peers_cannot_write(
        setup_, signs_.members, signs_.contacts,
        {.now = signs_.now, .awake_since = signs_.history.awake_since, .serving = signs_.serving});
  }

  std::optional<std::string> why_unconfirmed() const {
    if (signs_.serving && has_round_trip()) {
      return std::nullopt;
    }
    std::string why;
    if (!signs_.serving) {
      why = setup_.quorum == Quorum::majority
                ? "no leader is known to this replica: wait for the election. If no leader is "
                  "elected, check the network and the logs of the replicas"
                : "a replica is not ready, or a role is down, or the replicas' data differs: run "
                  "`quintet ctl status` to find the replica";
    } else if (signs_.lag_entries > 0) {
      why = fmt::format("this replica is behind by {} entries", signs_.lag_entries);
    } else if (signs_.history.round_trip_at) {
      why = fmt::format(
          "no round trip to a majority for {} ms: check the other replicas and the network",
          milliseconds_in(since_round_trip()));
    } else {
      why =
          "no round trip to a majority of the replicas has succeeded since this process started or "
          "resumed";
    }
    const std::optional<Error>& failure = signs_.history.probe_failure;
    return failure ? why + "; a read failed: " + failure->message : why;
  }

  /// Returns why requests fail although the replica is connected. The replica keeps its clients in
  /// these cases, because the other replicas may be no better.
  std::optional<std::string> why_requests_fail() const {
    if (since_round_trip() >= busy_silence_max) {
      return fmt::format(
          "a replica is too busy: no request has finished for {} ms. Wait, or send fewer costly "
          "commands",
          milliseconds_in(since_round_trip()));
    }
    if (signs_.ailments.writes_fail) {
      return fmt::format(
          "writes fail while a disk is slow: a sync takes {} ms. The metric slow_sync_seconds "
          "shows whose disk is slow",
          milliseconds_in(signs_.ailments.disk_delay));
    }
    return std::nullopt;
  }

  /// Returns which requests the replica can serve. Call it only if there was a recent round trip.
  Offer offer(bool is_unblocked) const {
    const bool elects = setup_.quorum == Quorum::majority && silence() < setup_.silence_max;
    if (is_unblocked && (signs_.serving || elects)) {
      return Offer::writes;
    }
    const bool reads = setup_.quorum == Quorum::all || signs_.why_no_space;
    return reads && !disk_hangs() ? Offer::reads : Offer::nothing;
  }

  const ReplicaSetup& setup_;
  const HealthSigns& signs_;
};

}  // namespace

ServerHealth health_of(const ReplicaSetup& setup, const HealthSigns& signs) {
  if (signs.stopping) {
    return {.why = "the server is stopping", .offer = Offer::nothing};
  }
  return HealthJudge{setup, signs}.health();
}

PeerTrouble trouble_of(const ReplicaSetup& setup, const HealthSigns& signs) {
  const HealthJudge judge{setup, signs};
  if (judge.disk_hangs()) {
    return PeerTrouble::disk_hangs;
  }
  if (signs.why_no_space) {
    return PeerTrouble::disk_full;
  }
  if (signs.outage.why) {
    return PeerTrouble::misses_members;
  }
  return judge.health().why ? PeerTrouble::other : PeerTrouble::none;
}

Dismissals::Whom Dismissals::due(Instant now, const ServerHealth& health) {
  if (!health.dismisses_clients) {
    has_served_ = has_served_ || health.offer != Offer::nothing;
    begins_at_ = never;
    return Whom::nobody;
  }
  begins_at_ = std::min(begins_at_, now + delay);
  if (now < begins_at_ || (!has_served_ && now < next_at_)) {
    return Whom::nobody;
  }
  next_at_ = now + interval;
  return std::exchange(has_served_, false) ? Whom::all : Whom::earlier;
}

}  // namespace kv::server
