#include "server/replica/replica_flags.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/core/joined.h"
#include "server/replica/flag_mistakes.h"

namespace kv::server {
namespace {

Result<> check_failing_roles(const ReplicaProgram& program, const ReplicaFlags& flags) {
  for (const host::RoleFailure& failure : flags.server.failures) {
    if (failure.role != "all" && !std::ranges::contains(program.roles, failure.role)) {
      return Error{fmt::format("--fail: {} has no role {}; choose from {}{}all", program.name,
                               failure.role, joined(program.roles, ", "),
                               program.roles.empty() ? "" : ", ")};
    }
  }
  return {};
}

/// --found opens no port, so --rpc does not count. --replay opens neither a port nor the directory.
Result<> check_addresses(const ReplicaFlags& flags) {
  const host::ServerFlags& server = flags.server;
  if (flags.replays) {
    return {};
  }
  if (Result<> named = check_peers_name_self(server); !named) {
    return named;
  }
  if (!flags.founds) {
    return check_rpc_is_own(server);
  }
  return !server.peers.empty() && own_entry(server).empty()
             ? Error{"--found: --peers must name all founders, including this replica"}
             : Result<>{};
}

/// Fails if these flags are unsafe for a replica that has peers.
Result<> check_safe_with_peers(const ReplicaFlags& flags) {
  if (flags.server.security.tls.client_certificates_optional && flags.secret_file.empty()) {
    return Error{
        "--tls-client-certs optional would let every client act as a replica: give all "
        "replicas a --cluster-secret"};
  }
  return {};
}

void declare_snapshots(host::Flags& flags, ReplicaFlags& target) {
  target.uses_snapshot_rule = true;
  const auto read = [&target](std::string_view text) {
    target.uses_snapshot_rule = text == "auto";
    target.snapshot_every = ReplicaFlags{}.snapshot_every;
    const Result<> bytes = target.uses_snapshot_rule
                               ? Result<>{}
                               : host::assign(target.snapshot_every, host::read_bytes(text));
    return bytes ? bytes : Error{bytes.error().message + ", or auto"};
  };
  flags.add_value("--snapshot-every", "BYTES", "auto", read,
                  "bytes of journal between two snapshots; auto derives the number from the "
                  "store's size and the free disk space");
  flags.finally([&]() -> Result<> {
    if (target.snapshot_every.value == 0) {
      return Error{
          "--snapshot-every: 0 would take a snapshot after each record; give a size such as "
          "256MiB, or auto"};
    }
    return {};
  });
}

void declare_disk_max(host::Flags& flags, ReplicaFlags& target) {
  flags.add("--disk-max", target.disk_max,
            "the quota of --data: the replica treats that directory as a volume of this size; 0: "
            "no quota");
  flags.finally([&]() -> Result<> {
    constexpr std::uint64_t bytes_min = std::uint64_t{2} * 1024 * 1024;
    if (target.disk_max.value > 0 && target.disk_max.value < bytes_min) {
      return Error{"--disk-max: even an empty replica needs 2MiB; give a size such as 10GiB, or 0"};
    }
    return {};
  });
}

}  // namespace

std::optional<host::SnapshotRule> snapshot_rule_of(const ReplicaFlags& flags) {
  const bool is_fixed =
      !flags.uses_snapshot_rule || flags.snapshot_every != ReplicaFlags{}.snapshot_every;
  return is_fixed ? std::nullopt : std::optional{host::SnapshotRule{}};
}

void declare(host::Flags& flags, const ReplicaProgram& program, ReplicaFlags& target) {
  flags.topic("Protocol");  // named first, so that --help shows this topic first
  host::add_server_flags(flags, program.phase, target.server, program.roles);
  flags.topic("Cluster and disk");
  flags.add("--cluster", target.cluster,
            "the cluster's name; replicas with another name are refused", "NAME");
  flags.topic("Passwords and TLS");
  flags.add("--cluster-secret", target.secret_file,
            "a file with the secret that all replicas must know", "FILE");
  flags.finally(
      [&] { return has_lone_flags(target.server) ? Result<>{} : check_safe_with_peers(target); });
  flags.topic("Limits and timeouts");
  flags.add("--connections-max", target.connections_max, {.least = 1},
            "connections at once, of TCP and of RPC; more are refused");
  flags.topic("Cluster and disk");
  declare_snapshots(flags, target);
  declare_disk_max(flags, target);
  flags.topic("Limits and timeouts");
  flags.add("--answer-timeout", target.answer_timeout,
            "how long a request may take before it is answered with UNKNOWN or UNAVAILABLE. Under "
            "overload, a write may first wait this long in a queue");
  flags.add("--drain-timeout", target.drain_timeout,
            "after SIGTERM: how long the server may take to answer the requests that have arrived");
  flags.topic("Debugging");
  flags.add("--record", target.record,
            "record every input of the replica in this directory, for quintet replay", "DIR");
  flags.add(
      "--feature-level-max", target.feature_level_max, {.least = 1, .most = 1000},
      "the highest feature level that the replica claims to support; only to rehearse an upgrade");
  flags.topic("Protocol");
  program.add_flags(flags);
  flags.topic({});
  flags.finally([&] { return program.fit_answer_timeout(flags, target.answer_timeout); });
  flags.finally([&] { return check_failing_roles(program, target); });
  flags.finally([&] { return check_addresses(target); });
  flags.finally([&]() -> Result<> {
    return target.server.joins && !program.members_change
               ? Error{"--join: the members of " + program.name +
                       " cannot change, so leave --join out"}
               : Result<>{};
  });
}

}  // namespace kv::server
