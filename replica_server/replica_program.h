// What a phase tells the shared server about its replicas: how to create one, its flags, its roles.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/os/process/server_flags.h"
#include "common/replica/threads/replica_host.h"

namespace kv::rpc {

/// What a phase needs to create its replica.
struct ReplicaSettings {
  NodeId self;
  std::vector<NodeId>
      nodes;               // the founders, sorted; a node that is not among them joins the cluster
  std::uint64_t seed = 0;  // different for each start and node
  Level note_level = Level::info;
  bool recorded = false;  // with --record or --replay: the same calls must give the same effects
  bool syncs = true;      // false: a loss of power can take records that were called durable
  std::string address;    // of its RPC, for the other replicas; empty: not known
  FeatureLevel feature_level_max = newest_feature_level;
};

/// Which replicas a write needs.
enum class Quorum : std::uint8_t {
  none,  // not known: the server refuses nothing for a lack of replicas
  majority,
  all,
};

struct ReplicaProgram {
  std::string name;
  std::string purpose;
  host::Phase phase = host::Phase::two_phase;
  std::function<void(host::Flags&)> add_flags = [](host::Flags&) {};  // the phase's own flags
  std::function<std::unique_ptr<Replica>(const ReplicaSettings&)> make;
  std::vector<std::string> roles;               // roles for --fail, besides `all`
  std::vector<host::ReplicaGauge> gauges;       // for /metrics and /status
  std::function<bool(const Replica&)> serving;  // see ReplicaHost::Options
  bool members_change = false;                  // whether its Replica is a kv::Members
  /// Flags that must be the same at all replicas as long as their disks exist. Called after
  /// parsing.
  std::function<std::string()> choices = [] { return std::string{}; };
  /// The same, but only while the replicas run together.
  std::function<std::string()> manners = [] { return std::string{}; };
  /// Flags that should be the same. Replicas that differ work together, and say so.
  std::function<std::string()> advised = [] { return std::string{}; };
  Quorum quorum = Quorum::none;
  /// The longest election timeout. Called after parsing.
  std::function<Duration()> election_max = [] { return Duration{}; };
  /// Whether a read makes replicas write to their disks. Then health rests on the pings between
  /// replicas alone. Called after parsing.
  std::function<bool()> reads_are_recorded = [] { return false; };
};

}  // namespace kv::rpc
