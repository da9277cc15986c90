// Runs a Replica on real threads, disks and sockets. The front door uses it as its Service.
//
// It drives a HostCore, which does the work in turns. One thread at a time takes a turn: the one
// that brings requests, messages from peers or news from the disk, unless another is working. The
// host's own thread takes the turns that timers cause, and those that may take long.
//
// A command that can't be accepted is refused at once, with the reason. An accepted command is
// answered within `patience`: with `unknown` if the Replica had it by then, else with
// `unavailable`. During an Outage, requests end at once: with `unknown` if the Replica ever had
// that write. common/host_core/host_core.h says what a full disk does.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/host/disk/directory_owner.h"
#include "common/host/disk/disk.h"
#include "common/host/disk/journal.h"
#include "common/host/disk/sync_times.h"
#include "common/host/flags.h"
#include "common/host/log.h"
#include "common/host/peer_transport.h"
#include "common/host/replica_counts.h"
#include "common/host_core/host_driver.h"
#include "common/kv/changes/change_feed.h"
#include "common/kv/members/members.h"
#include "common/kv/replica.h"
#include "common/kv/service.h"

namespace kv::host {

/// A number that shows the state of a Replica.
struct ReplicaGauge {
  std::string name;  // for example `in_doubt`
  std::string help;
  std::function<double(const Replica&)> read;  // called on the protocol's thread
  /// True: read after each step, so `read` must be cheap. False: read once a second.
  bool always_fresh = false;
};

/// Call start() and stop() from one thread. All other calls: from any thread.
class ReplicaHost : public Service {
 public:
  struct Options {
    NodeId self{};                 // this replica's node; required
    DirectoryClaims claims;        // see claim_directory()
    std::string directory;         // of the journal and the snapshots
    std::uint64_t journal_id = 1;  // the ID for a new journal; draw it at random
    Journal::Sync sync = Journal::Sync::always;
    std::uint64_t segment_bytes = 32 * 1024 * 1024;     // the journal's files grow to this length
    Duration patience = std::chrono::seconds{5};        // for a request, from submit() on
    Duration drain_patience = std::chrono::seconds{5};  // for stop()
    std::size_t requests_max = 64 * 1024;               // accepted and not answered
    std::size_t request_bytes_max = 64 * 1024 * 1024;  // accepted and not yet passed to the Replica
    /// The same for messages of peers; more are dropped.
    std::size_t message_bytes_max = 64 * 1024 * 1024;
    std::uint64_t snapshot_every_bytes = 256 * 1024 * 1024;  // of journal
    Duration snapshot_retry = std::chrono::seconds{10};      // after a snapshot found no space
    /// After the Replica could not begin a snapshot.
    Duration snapshot_ask_again = std::chrono::milliseconds{100};
    /// Warn each time that it could not for so long.
    Duration snapshot_late = std::chrono::seconds{10};
    Duration full_retry = std::chrono::seconds{1};  // how often to retry on a full disk
    std::vector<ReplicaGauge> gauges;
    /// Whether a write would succeed as far as the protocol knows, for example because there is a
    /// leader. Called on the protocol's thread. Empty: always.
    std::function<bool(const Replica&)> serving;
    /// Which roles of the Replica (kv::Roles) crash and restart, and how often; `all` means all of
    /// `roles`. A restarted role only knows what was durable.
    std::vector<RoleFailure> failures;
    std::vector<std::string> roles;
    std::uint64_t failure_seed = 1;
    /// The disk has failed. If this returns, the host stops at once and answers all requests.
    std::function<void(const std::string&)> fatal = die_of_disk;
    /// Asked on the protocol's thread while requests wait and `serving` is false, and when one
    /// fails. Empty: there is never an outage.
    std::function<Outage(const MemberList&)> outage;
    Duration outage_ask_again = std::chrono::milliseconds{50};  // while requests wait
    /// Asked on the protocol's thread before commands go to the Replica. Empty: this machine's
    /// clock, and no memory limit.
    std::function<Stamp()> stamp{};
    /// The members have changed. Called on the protocol's thread, also at the start.
    std::function<void(const MemberList&)> on_members{};
    /// How long after the start `outage` may still know nothing. Until then, writes wait for it or
    /// for `serving`. So they can end as `unavailable`, since the Replica never had them.
    Duration outage_known_after{};
    std::uint64_t history_bytes = history_bytes_default;  // of feed(), which is never null
    /// The Replica answers reads by Store::read(), and passes on Reply::view. Then scripts read its
    /// store directly.
    bool gives_views = false;
  };

  /// Loads the newest good snapshot and the journal after it, then starts. It fails if
  /// acknowledged records may be lost, if the directory is in use, or if `failures` name a role
  /// that the Replica does not have. Disk, transport and log must outlive the host.
  static Result<std::unique_ptr<ReplicaHost>> start(std::unique_ptr<Replica> replica, Disk& disk,
                                                    PeerTransport& transport, Log& log,
                                                    Options options);
  static std::unique_ptr<ReplicaHost> start(std::unique_ptr<Replica> replica, Disk& disk,
                                            PeerTransport& transport, Log& log, Options options,
                                            std::string& why) {
    return start(std::move(replica), disk, transport, log, std::move(options)).value_or_why(why);
  }
  ~ReplicaHost() override = default;  // as stop()

  /// Calls `done` on the thread that works, or during this call if the command is refused.
  void submit(const Command& command, Done done) override = 0;
  /// Wakes no thread. begin() then does the work on the calling thread, if no other thread is
  /// working.
  void gather(const Command& command, Done done) override = 0;
  void begin() override = 0;

  /// Submits a read of a key that clients hardly use. stop() does not wait for its answer, and
  /// refuses it instead.
  virtual void probe(Done done) = 0;

  /// Answered like a command; bad_request if the Replica is no kv::Members. The transport gets the
  /// new members.
  virtual void change_members(const MemberChange& change, Done done) = 0;
  /// About a second old at most. Empty if the Replica is no kv::Members.
  virtual MemberList members() const = 0;
  /// As Members::feature_level(). It copies the list, so ask only for commands that need a level.
  FeatureLevel feature_level() const { return members().feature_level; }

  /// Ends one of Options::roles, or `all` that are left. It stays down until restart_role(),
  /// whatever Options::failures do. Answered when the role has ended; with bad_request if the
  /// Replica has no such role, or if it was killed already.
  virtual void kill_role(const std::string& role, Done done) = 0;
  /// Undoes kill_role(), and is answered in the same way. The role starts when its records are
  /// durable and no failure keeps it down.
  virtual void restart_role(const std::string& role, Done done) = 0;
  struct RoleState {
    std::string name;
    bool is_killed = false;      // by kill_role()
    std::uint32_t failures = 0;  // of Options::failures, that last now
  };
  /// One for each of Options::roles.
  virtual std::vector<RoleState> roles() const = 0;

  /// Accepts nothing more, answers what was accepted, and waits until all records are durable.
  /// After drain_patience the rest is answered as if its own time were over.
  virtual void stop() = 0;

  /// Counts since the start. The log has them too, once a second (`event=totals`).
  virtual const ReplicaCounts& counts() const = 0;
  virtual std::uint64_t syncs() const = 0;  // of the journal
  virtual const SyncTimes& sync_times() const = 0;
  struct DiskState {
    std::string why_no_space;  // empty: it has space
    std::uint64_t durable_records = 0;
    bool records_wait = false;
  };
  virtual DiskState disk_state() const = 0;
  /// The last value of Options::gauges[number], about a second old at most.
  virtual double gauge(std::size_t number) const = 0;

 private:
  class Driver;
  ReplicaHost() = default;
};

}  // namespace kv::host
