// Describes a phase to the shared server: how to create a replica, and which flags and roles it
// has.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/os/process/server_flags.h"
#include "common/replica/threads/replica_host.h"

namespace kv::server {

/// The settings from which a phase creates its replica.
struct ReplicaSettings {
  NodeId self;
  /// The founders (the cluster's first members), sorted. A node that is not among them joins the
  /// cluster.
  std::vector<NodeId> nodes;
  std::uint64_t seed = 0;  // different for each start and node
  Level log_level = Level::info;
  bool recorded = false;  // with --record or --replay: the same calls must give the same effects
  bool syncs = true;      // if false, a power loss can destroy records that were reported durable
  std::string address;    // the RPC address that peers dial; empty if not known
  FeatureLevel feature_level_max = newest_feature_level;
};

/// Which replicas a write needs.
enum class Quorum : std::uint8_t {
  none,  // unknown, so the server never refuses a request because replicas are missing
  majority,
  all,
};

struct ReplicaProgram {
  std::string name;
  std::string purpose;
  host::Phase phase = host::Phase::two_phase;
  std::function<void(host::Flags&)> add_flags = [](host::Flags&) {};  // the phase's own flags
  std::function<std::unique_ptr<Replica>(const ReplicaSettings&)> make;
  std::vector<std::string> roles;          // roles for --fail, besides `all`
  std::vector<host::ReplicaGauge> gauges;  // for /metrics and /status
  /// Returns whether the replica expects a write to succeed (ReplicaHost::Options::serving).
  std::function<bool(const Replica&)> serving;
  bool members_change = false;  // whether the phase's Replica implements kv::Members
  /// Returns the flags that must be the same at all replicas, and must never change for a data
  /// directory. The server calls this after parsing.
  std::function<std::string()> choices = [] { return std::string{}; };
  /// Returns the flags that must be the same at all running replicas, but may change between runs.
  std::function<std::string()> manners = [] { return std::string{}; };
  /// Returns the flags that should be the same at all replicas. Replicas that differ still work
  /// together, and log a warning.
  std::function<std::string()> advised = [] { return std::string{}; };
  Quorum quorum = Quorum::none;
  /// Returns the longest election timeout. The server calls this after parsing.
  std::function<Duration()> election_max = [] { return Duration{}; };
  /// Raises the default of --answer-timeout above the protocol's own timeouts. Fails if the flags
  /// give one that would cut them short. The server calls this after parsing.
  std::function<Result<>(const host::Flags&, Duration& answer_timeout)> fit_answer_timeout =
      [](const host::Flags&, Duration&) { return Result<>{}; };
  /// Returns whether a read makes replicas write to their disks. If so, the server sends no probes
  /// (test reads), and judges health only by the pings between replicas. The server calls this
  /// after parsing.
  std::function<bool()> reads_are_recorded = [] { return false; };
};

}  // namespace kv::server
