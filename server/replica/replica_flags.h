// The flags of a replica's server, for phases 3 to 5 and quintet::Node.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "common/core/result.h"
#include "common/core/time.h"
#include "common/os/flags.h"
#include "common/os/process/server_flags.h"
#include "server/replica/replica_program.h"

namespace kv::server {

struct ReplicaFlags {
  host::ServerFlags server;
  std::string cluster = "quintet";
  std::string secret_file;
  std::uint64_t connections_max = 10'000;
  host::ByteCount snapshot_every{256 * 1024 * 1024};
  std::uint64_t segment_bytes = 32 * 1024 * 1024;  // the journal's files grow to this length
  Duration answer_timeout = std::chrono::seconds{5};
  Duration drain_timeout = std::chrono::seconds{5};
  std::uint64_t feature_level_max = newest_feature_level;
  bool founds = false;   // --found: only prepare the directory (founding.h), and serve nothing
  bool replays = false;  // --replay: only read a recording, and serve nothing
  std::string record;    // a folder for recordings; empty: none
  /// Receives advice on what is wrong with the cluster and what to do. It is called on another
  /// thread, with one line at a time. The log has the same lines: `event=advice`, and the warnings
  /// about access.
  std::function<void(const std::string& line)> on_advice = [](const std::string&) {};
  /// Called when the disk fails: see ReplicaHost::Options::fatal.
  std::function<void(const std::string& why)> on_disk_failure = host::die_of_disk;
  /// True for `--snapshot-every auto`, which declare() makes the default. The field is ignored if
  /// `snapshot_every` differs from its default.
  bool uses_snapshot_rule = false;
  bool notifies_systemd = false;  // of a start that has not failed, but still loads its data
  host::ByteCount disk_max{};     // the declared quota of the data directory; 0: none
};

/// Returns nothing if the flags ask for a fixed interval.
std::optional<host::SnapshotRule> snapshot_rule_of(const ReplicaFlags& flags);

/// Declares these flags and the program's own flags. The parser then refuses a --fail for a role
/// that the program does not have.
void declare(host::Flags& flags, const ReplicaProgram& program, ReplicaFlags& target);

}  // namespace kv::server
