// Runs a Replica on real threads, disks and sockets. The front door (the code behind the client
// ports) submits clients' commands to it, through the interface Service.
//
// The host drives a MainLoop, which works in turns: iterations of its main loop. One thread at a
// time runs a turn. A thread that brings requests, peers' messages or a finished sync runs the turn
// itself, unless another thread is already working. The host's own thread runs the turns that
// timers cause, and those that may take long.
//
// The host refuses a command at once if it can't accept it, and gives the reason. It answers every
// accepted command within the request timeout, Options::request_timeout. Under overload, a write
// can first wait that long in the queue, and then gets a new timeout in the protocol. A command
// that times out gets `unknown` if the Replica has received it, and `unavailable` otherwise. During
// an Outage, requests fail at once; a write gets `unknown` if the Replica ever received it.
// common/replica/loop/main_loop.h describes what happens when the disk is full.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/kv/service.h"
#include "common/os/disk/directory_owner.h"
#include "common/os/disk/disk.h"
#include "common/os/disk/sync_times.h"
#include "common/os/flags.h"
#include "common/os/log.h"
#include "common/replica/loop/loop_environment.h"
#include "common/replica/loop/snapshot_rule.h"
#include "common/replica/members/members.h"
#include "common/replica/threads/journal.h"
#include "common/replica/threads/peer_transport.h"
#include "common/replica/threads/replica_counts.h"
#include "common/storage/segment_sizes.h"
#include "common/store/changes/change_feed.h"

namespace kv::host {

/// A metric that shows a part of a Replica's state.
struct ReplicaGauge {
  std::string name;  // for example `in_doubt`
  std::string help;
  std::function<double(const Replica&)> read;  // called on the protocol's thread
  /// If true, the host calls `read` after each turn, so `read` must be cheap. Otherwise the host
  /// calls it once a second.
  bool always_fresh = false;
};

/// Call start() and stop() from one thread. Any thread may call the other functions.
///
/// A `done` callback may be empty. If it throws during a turn, the exception's text goes to
/// standard error. If a function in the Options throws, or the Replica does, the host calls
/// `fatal`, and stops. A callback must not destroy the host; note that exit() destroys a global
/// host. Durations are limited to the range from 0 to 100 years.
///
/// In a forked child, requests end as `bad_request`, healthy() is false, and the log drops all
/// lines. The child may stop and destroy the host and the log. It must not call the other getters.
class ReplicaHost : public Service {
 public:
  struct Options {
    NodeId self{};  // this replica's node; required
    /// The facts about the directory's owner that claim_directory() checks and records.
    DirectoryClaims claims;
    std::string directory;         // holds the journal and the snapshots
    std::uint64_t journal_id = 1;  // the ID for a new journal; choose it at random
    Journal::Sync sync = Journal::Sync::always;
    /// The journal's files grow to this length.
    std::uint64_t segment_bytes = storage::SegmentSizes::bytes_max_default;
    Duration request_timeout = std::chrono::seconds{5};  // a request's timeout, from submit() on
    Duration drain_timeout = std::chrono::seconds{5};    // the timeout of stop()
    std::size_t requests_max = 64 * 1024;  // the most accepted but unanswered requests
    /// The most bytes of requests that may wait for the Replica.
    std::size_t request_bytes_max = 128 * 1024 * 1024;
    /// The bytes of peers' messages that may wait for the Replica. The host drops the excess.
    std::size_t message_bytes_max = 64 * 1024 * 1024;
    std::uint64_t snapshot_every_bytes = 256 * 1024 * 1024;  // bytes of journal between snapshots
    /// The pause before a snapshot is tried again after the disk was full.
    Duration snapshot_retry = std::chrono::seconds{10};
    /// The pause after the Replica could not begin a snapshot.
    Duration snapshot_ask_again = std::chrono::milliseconds{100};
    /// How often the host logs a warning while the Replica can't begin a snapshot.
    Duration snapshot_late = std::chrono::seconds{10};
    Duration full_retry = std::chrono::seconds{1};  // the retry interval on a full disk
    std::vector<ReplicaGauge> gauges;
    /// Returns whether the protocol expects a write to succeed, for example because it has a
    /// leader. The host calls it during a turn. If the function is empty, the host assumes that the
    /// Replica can always serve.
    std::function<bool(const Replica&)> serving;
    /// `failures` says which roles of the Replica (kv::Roles) crash and restart, and how often. The
    /// name `all` stands for all of `roles`. A restarted role knows only the state that was
    /// durable.
    std::vector<RoleFailure> failures;
    std::vector<std::string> roles;
    std::uint64_t failure_seed = 1;
    /// The host calls this when the disk fails. The default ends the process. If the function
    /// returns or is empty, the host stops at once and answers all requests.
    std::function<void(const std::string&)> fatal = die_of_disk;
    /// Returns whether too many replicas are unreachable (an outage), and which. The host calls
    /// this during a turn: while requests wait and `serving` is false, and when a request fails. If
    /// the function is empty, there is never an outage.
    std::function<Outage(const MemberList&)> outage;
    /// How often `outage` is called while requests wait.
    Duration outage_ask_again = std::chrono::milliseconds{50};
    /// Returns the stamp (the cluster's time and memory limit) that the host adds to commands. The
    /// host calls this in each turn, before it delivers the commands. If the function is empty,
    /// commands get this machine's time and no memory limit. See LoopEnvironment::stamp().
    std::function<Stamp(FeatureLevel, std::optional<std::uint64_t> store_ms)> stamp{};
    /// The host calls this at the start, and during a turn in which the members have changed.
    std::function<void(const MemberList&)> on_members{};
    /// For this long after the start, the function `outage` may not have noticed yet that too many
    /// replicas are unreachable. Meanwhile writes wait until `outage` reports one or `serving` is
    /// true. The Replica has not received these writes, so they can still fail as `unavailable`.
    Duration outage_known_after{};
    /// How many bytes of recent changes feed() keeps for watches; feed() is never null.
    std::uint64_t history_bytes = history_bytes_default;
    /// Set this if the Replica answers reads with Store::read(), and keeps the Reply::view that
    /// this call returns in its answer. Scripts then read the Replica's store directly.
    bool gives_views = false;
    /// If set, the host chooses the snapshot interval and its use of disk space according to the
    /// size of the Replica's state, and `snapshot_every_bytes` is ignored. See
    /// Replica::footprint().
    std::optional<SnapshotRule> snapshot_rule{};
    /// If true, a relative `directory` on a SystemDisk is resolved at the start, so a later chdir()
    /// does not affect it. If false, the host uses `directory` as given, also in messages.
    bool anchors_directory = true;
  };

  /// Loads the newest good snapshot and the journal after it, then starts. It fails if
  /// acknowledged records may be lost, if the directory is in use, or if `failures` name a role
  /// that the Replica does not have. Disk, transport and log must outlive the host.
  static Result<std::unique_ptr<ReplicaHost>> start(std::unique_ptr<Replica> replica, Disk& disk,
                                                    PeerTransport& transport, Log& log,
                                                    Options options);
  ~ReplicaHost() override = default;  // calls stop()

  /// Submits a command. The host calls `done` later, on the thread that runs its loop. If the host
  /// refuses the command at once, it calls `done` before submit() returns.
  void submit(const Command& command, Done done) override = 0;
  /// Like submit(), but gather() wakes no thread. A later begin() runs the turn on the calling
  /// thread, unless another thread is working.
  void gather(const Command& command, Done done) override = 0;
  void begin() override = 0;

  /// Submits a health probe: a read of a key that clients are unlikely to use. stop() does not wait
  /// for a probe's answer, but refuses the probe.
  virtual void probe(Done done) = 0;

  /// Submits a change of the cluster's members. The host answers as for submit(), or with
  /// bad_request if the Replica does not implement kv::Members. The host passes the new members to
  /// the transport.
  virtual void change_members(const MemberChange& change, Done done) = 0;
  /// Returns the member list, which is at most about a second old. The list is empty if the Replica
  /// does not implement kv::Members.
  virtual MemberList members() const = 0;
  /// Returns Members::feature_level(). This copies the member list, so call it only for commands
  /// that need a certain level.
  FeatureLevel feature_level() const { return members().feature_level; }

  /// Kills one of Options::roles. The name `all` kills every role that still runs. The role stays
  /// down until restart_role(), regardless of Options::failures. The host answers when the role has
  /// ended. It answers bad_request if the Replica has no such role, or if the role was killed
  /// already.
  virtual void kill_role(const std::string& role, Done done) = 0;
  /// Undoes kill_role(), and is answered in the same way. The role starts when its records are
  /// durable, unless an injected failure still keeps it down.
  virtual void restart_role(const std::string& role, Done done) = 0;
  /// Makes one of Options::roles fail once, as Options::failures would: the role restarts after
  /// `down`. The host answers bad_request if there is no such role, or if the failure from the
  /// previous fail_role() is not over.
  virtual void fail_role(const std::string& role, Duration down, Done done) = 0;
  struct RoleState {
    std::string name;
    bool is_killed = false;      // kill_role() has stopped the role
    std::uint32_t failures = 0;  // how many injected failures keep the role down now
  };
  /// Returns the state of each of Options::roles.
  virtual std::vector<RoleState> roles() const = 0;

  /// Stops accepting requests, answers the accepted ones, and waits until all records are durable.
  /// After Options::drain_timeout, the remaining requests time out. When a callback calls stop(),
  /// the call does not wait.
  virtual void stop() = 0;

  /// Returns the counters of requests, messages and records since the start. The log shows them
  /// too, once a second (`event=totals`).
  virtual const ReplicaCounts& counts() const = 0;
  virtual std::uint64_t syncs() const = 0;  // the number of the journal's syncs
  virtual const SyncTimes& sync_times() const = 0;
  struct DiskState {
    std::optional<std::string> why_no_space;
    std::uint64_t durable_records = 0;
    bool records_wait = false;
    std::uint64_t segment_syncs = 0;  // syncs for new segments, which also make records wait
  };
  virtual DiskState disk_state() const = 0;
  virtual Ailments ailments() const = 0;
  /// The last value of Options::gauges[number], about a second old at most.
  virtual double gauge(std::size_t number) const = 0;

 private:
  class TurnRunner;
  ReplicaHost() = default;
};

}  // namespace kv::host
