#include "common/os/process/server_flags.h"

#include <pthread.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "common/core/check.h"
#include "common/core/joined.h"
#include "common/os/process/descriptor.h"
#include "common/os/process/limits/memory_limit.h"
#include "common/os/process/limits/processors.h"
#include "common/os/process/start_failure.h"
#include "common/os/sockets/announced_address.h"

namespace kv::host {
namespace {

constexpr std::uint32_t threads_max = 1024;
constexpr std::uint64_t mib = 1024 * 1024;

/// The threads may take a quarter of the descriptors. An event loop has 6, and an RPC thread 3.
std::uint32_t default_threads(Phase phase) {
  const int descriptors_each = phase == Phase::sockets ? 6 : 6 + 3;
  const auto affordable = static_cast<std::uint32_t>(descriptors_end() / 4 / descriptors_each);
  return std::clamp(std::min(usable_processors(), affordable), 1U, threads_max);
}

/// The threads that the server will run, about.
std::size_t expected_threads(Phase phase, const ServerFlags& flags) {
  constexpr std::size_t replica_threads = 14;
  if (phase >= Phase::two_phase) {
    return replica_threads;
  }
  return std::size_t{flags.threads} * (phase == Phase::rpc ? 3 : 1);
}

/// Read-ahead may take a third of the memory that a full store leaves. The rest is for the program,
/// its answers and the kernel's buffers. Only a given --memory-max counts: few stores reach the
/// default, and the budget shrinks by itself when memory is short.
std::uint64_t affordable_read_ahead_bytes(Phase phase, const ServerFlags& flags) {
  constexpr std::uint64_t share_min = 32;  // a store need not ever reach --memory-max
  const std::uint64_t memory = usable_memory_bytes(expected_threads(phase, flags));
  const std::uint64_t store = std::min(flags.memory_max.value, memory);
  const std::uint64_t rounding = std::min(store / 5 * 2, memory - store);  // by the allocator
  return std::max((memory - store - rounding) / 3, memory / share_min);
}

/// The threads that the server starts after it has read its flags.
std::size_t threads_to_come(Phase phase, const ServerFlags& flags) {
  if (phase >= Phase::two_phase) {
    return expected_threads(phase, flags) + (phase == Phase::paxos ? 3 : 0);
  }
  return expected_threads(phase, flags) + (phase == Phase::rpc ? 3 : 2);
}

/// Under `ulimit -v`, unused stack takes the addresses that a full server needs. A limit that is
/// too low even for a start with the usual stacks is left to fail there, and not under load.
void shrink_stacks(std::size_t threads) {
  constexpr std::size_t stack_bytes = 4 * mib;  // twice what `ulimit -s unlimited` gives
  const std::uint64_t addresses = unused_address_bytes(threads);
  if (addresses == no_memory_limit || addresses < spare_memory_bytes) {
    return;
  }
  if (pthread_attr_t usual; ::pthread_getattr_default_np(&usual) == 0) {
    ::pthread_attr_setstacksize(&usual, std::min(thread_stack_bytes(), stack_bytes));
    ::pthread_setattr_default_np(&usual);
    ::pthread_attr_destroy(&usual);
  }
}

/// The allocator rounds most values up by less than a quarter. A replica also holds its latest log
/// entries, and a second store while it receives a snapshot. With a third, that can fill the limit.
std::uint64_t default_memory_max(Phase phase, std::uint64_t spare_bytes) {
  const std::uint64_t bytes = phase <= Phase::rpc ? spare_bytes / 5 * 4 : spare_bytes / 10 * 3;
  return std::max(bytes / mib, std::uint64_t{2}) * mib;
}

void add_log_flags(Flags& flags, Phase phase, ServerFlags& target) {
  const std::string folder{folder_of(phase)};
  flags.add_value(
      "--log", "FILE", target.log.empty() ? "logs/" + folder + "/server-N.log" : target.log,
      [&target](std::string_view text) {
        target.log = text;
        return text.empty() ? Error{"is empty"} : Result<>{};
      },
      "where requests and answers are logged, but of --resp and --memcache only the changed keys; "
      "- is standard error");
  flags.add("--log-level", target.log_level, "the least level that is logged");
  flags.add_switch("--log-steps", target.log_steps,
                   "the level debug without idle traffic; under load it logs only a sample");
  flags.finally([&target, folder] {
    target.log_level = target.log_steps ? Level::debug : target.log_level;
    if (target.log.empty()) {
      target.log = "logs/" + folder + "/server-" + std::to_string(target.node.value) + ".log";
    }
    return Result<>{};
  });
}

/// By default UDP is open only without a password and TLS, because a datagram can have neither.
void add_udp_flag(Flags& flags, ServerFlags& target) {
  const auto is_automatic = std::make_shared<bool>(true);
  const Endpoint usual = target.udp;
  flags.add_value(
      "--udp", "[HOST:]PORT", "auto",
      [is_automatic, &target](std::string_view text) {
        *is_automatic = text == "auto";
        return *is_automatic ? Result<>{} : assign(target.udp, read_endpoint(text));
      },
      "the line protocol over UDP; off closes it, 0 takes a free port; auto is " + to_text(usual) +
          ", or off with a password or TLS");
  flags.finally([is_automatic, usual, &target]() -> Result<> {
    if (*is_automatic) {
      target.udp = target.guards_keys() ? endpoint_off : usual;
    }
    if (target.udp.off) {
      return {};
    }
    if (!target.password_file.empty()) {
      return Error{"--udp: a datagram can't give the password of --password-file: leave --udp out"};
    }
    return target.security.tls.certificate.empty()
               ? Result<>{}
               : Error{"--udp: a datagram can't use the TLS of --tls-cert: leave --udp out"};
  });
}

Result<> check_tls_is_complete(const Flags& flags, const ServerFlags& target) {
  const TlsFiles& tls = target.security.tls;
  if (!tls.certificate.empty() && !tls.key.empty() && !tls.authority.empty()) {
    return {};
  }
  std::string needs_all = "TLS needs all of --tls-cert, --tls-key and --tls-ca";
  if (flags.was_given("--tls-client-certs")) {
    return Error{"--tls-client-certs: " + needs_all};
  }
  if (tls.wanted()) {
    return Error{needs_all};
  }
  const TlsPorts& ports = target.tls_ports;
  const bool names_a_port = ports.tcp || ports.http || ports.resp || ports.memcache;
  return flags.was_given("--tls-ports") && names_a_port ? Error{"--tls-ports: " + needs_all}
                                                        : Result<>{};
}

/// The Error names the open ports with keys that the certificate does not guard.
Result<> check_ports_have_tls(const ServerFlags& target) {
  const TlsPorts& tls = target.tls_ports;
  std::vector<std::string> plain;
  for (const auto& [name, is_plain] : {std::pair{"tcp", !target.tcp.off && !tls.tcp},
                                       {"resp", !target.resp.off && !tls.resp},
                                       {"memcache", !target.memcache.off && !tls.memcache}}) {
    if (is_plain) {
      plain.emplace_back(name);
    }
  }
  if (plain.empty() || !target.security.tls.wanted() || target.security.insecure) {
    return {};
  }
  return Error{
      "--tls-ports leaves out " + joined(plain, " and ") +
      ", which would serve keys without TLS: list every open port with keys, or give --insecure"};
}

void add_access_flags(Flags& flags, Phase phase, ServerFlags& target) {
  flags.add("--password-file", target.password_file,
            "clients of every port with keys must give the password in this file; closes UDP",
            "FILE");
  flags.add_value(
      "--requirepass-file", "FILE", "", [](std::string_view) { return Result<>{}; }, "");
  flags.refuse(
      "--requirepass-file",
      "is gone, because it left ports open. Give --password-file, which guards every port. "
      "Beyond loopback it needs TLS or --insecure");
  flags.finally([&flags, &target] { return check_tls_is_complete(flags, target); });
  add_security_flags(flags, target.security);
  if (phase <= Phase::rpc) {
    flags.refuse("--tls-name",
                 "is the name of a server that this side calls, and this server calls none. It "
                 "admits every client of --tls-ca, so leave --tls-name out");
  }
  add_tls_ports_flag(flags, target.tls_ports);
  flags.finally([&target] { return check_ports_have_tls(target); });
  bool& is_optional = target.security.tls.client_certificates_optional;
  flags.add_value(
      "--tls-client-certs", "required|optional", "required",
      [&is_optional](std::string_view text) {
        is_optional = text == "optional";
        return is_optional || text == "required"
                   ? Result<>{}
                   : Error{"'" + std::string{text} + "' is not required or optional"};
      },
      "optional: with --password-file, clients need no certificate");
  flags.finally([&is_optional, &target]() -> Result<> {
    if (is_optional && target.password_file.empty()) {
      return Error{"--tls-client-certs optional would let everybody in: give --password-file too"};
    }
    return {};
  });
}

void add_announce_flag(Flags& flags, ServerFlags& target) {
  flags.add_value("--announce", "HOST[:PORT]", "the address that the client has reached",
                  reader_of(target.announce, read_announced_address),
                  "where Sentinel's discovery sends the clients of --resp");
  flags.finally([&target] {
    return !target.announce.off && target.resp.off ? Error{"--announce: needs --resp"} : Result<>{};
  });
}

void add_limit_flags(Flags& flags, Phase phase, ServerFlags& target) {
  flags.topic("Limits and timeouts");
  flags.add("--memory-max", target.memory_max,
            "of the store: beyond it writes are refused, and deletes go on; 0: no limit; under "
            "a limit of memory, the default is 4/5 of the spare memory, and 3/10 in a replica");
  flags.add("--history-max", target.history_max,
            "of the latest changes, for watchers and subscribers that are behind");
  flags.add("--read-ahead-max", target.read_ahead_max,
            "of requests that wait while their clients read no answers: for all connections, and "
            "64 MiB for one; 0: none; by default less under a limit of memory");
  flags.finally([&flags, phase, &target] {
    if (!flags.was_given("--read-ahead-max")) {
      std::uint64_t& bytes = target.read_ahead_max.value;
      bytes = std::min(bytes, affordable_read_ahead_bytes(phase, target));
    }
    return Result<>{};
  });
}

void add_replica_flags(Flags& flags, Phase phase, const std::vector<std::string>& roles,
                       ServerFlags& target) {
  flags.topic("Cluster and disk");
  flags.add("--node", target.node.value, {.least = 1}, "this replica's number");
  flags.add("--peers", target.peers, "the RPC addresses of all replicas, this one among them");
  if (phase >= Phase::two_phase) {
    flags.add_switch("--join", target.joins,
                     "on a directory without data: wait until this replica is added to its peers' "
                     "cluster, and never begin an empty store");
    flags.add("--routes", target.routes, "addresses of other replicas for this replica only");
  }
  flags.add("--data", target.data, "journal and snapshots; by default data/phaseN/nodeN", "DIR");
  flags.add_choice("--sync", target.sync, {"always", "never"},
                   "never: a crash of the machine can lose data");
  std::string known;
  for (const std::string& role : roles) {
    known += role + ", ";
  }
  flags.add("--fail", target.failures,
            "a role stops after a random time (mean UP) and restarts after another (mean DOWN); "
            "roles: " +
                known + "all. With none, no role fails");
  flags.finally([&target, phase] {
    if (target.data.empty()) {
      target.data = "data/phase" + std::to_string(static_cast<int>(phase)) + "/node" +
                    std::to_string(target.node.value);
    }
    return Result<>{};
  });
}

/// The servers of phases 1 and 2 take a port as an argument, so a student tries that here too.
void advise_on_port_argument(Flags& flags, Phase phase) {
  flags.advise_on_surplus([phase](std::string_view argument) -> std::string {
    if (const auto port = read_endpoint(argument); !port || port->off) {
      return {};
    }
    const std::string number = std::to_string(static_cast<int>(phase));
    return "This server is one replica of a cluster, and `make run PHASE=" + number +
           "` starts them all. A single replica takes its port with --tcp";
  });
}

void show_common_server_flags(Flags& flags, Phase phase) {
  flags.show_first({"--tcp", "--udp"});
  if (phase >= Phase::rpc) {
    flags.show_first({"--rpc"});
  }
  if (phase >= Phase::two_phase) {
    flags.show_first({"--node", "--peers", "--data", "--fail"});
  }
  flags.show_first({"--log", "--log-level", "--log-steps"});
  if (phase <= Phase::rpc) {
    flags.show_first({"--threads"});
  }
}

}  // namespace

std::string_view folder_of(Phase phase) {
  switch (phase) {
    case Phase::sockets:
      return "phase1_sockets";
    case Phase::rpc:
      return "phase2_rpc";
    case Phase::two_phase:
      return "phase3_2pc";
    case Phase::paxos:
      return "phase4_paxos";
    case Phase::raft:
      return "phase5_raft";
  }
  check(false);
  return {};
}

void add_server_flags(Flags& flags, Phase phase, ServerFlags& target,
                      const std::vector<std::string>& roles) {
  target.threads = default_threads(phase);
  flags.add("--tcp", target.tcp, "the line protocol over TCP; off closes it, 0 takes a free port");
  add_udp_flag(flags, target);
  if (phase >= Phase::rpc) {
    flags.add("--rpc", target.rpc,
              phase == Phase::rpc ? "RPC for clients" : "RPC for clients and peers");
  } else {
    target.rpc = endpoint_off;
  }
  flags.topic("Other ports");
  flags.add("--resp", target.resp, "Redis's protocol over TCP; 0 takes a free port");
  add_announce_flag(flags, target);
  flags.add("--memcache", target.memcache, "memcached's text protocol; 0 takes a free port");
  flags.topic("Passwords and TLS");
  add_access_flags(flags, phase, target);
  flags.finally([&target, phase] {
    const bool all_off = target.tcp.off && target.udp.off && target.rpc.off && target.resp.off &&
                         target.memcache.off;
    return !all_off ? Result<>{}
                    : Error{std::string{"--tcp, --udp"} + (phase >= Phase::rpc ? ", --rpc" : "") +
                            ": all are off, so no client could connect"};
  });
  flags.add_value(
      "--reload", "PID", "",
      [&target](std::string_view text) {
        return assign(target.reload_pid, read_number(text, {.least = 1, .most = INT32_MAX}));
      },
      "instead of serving: makes that server read its files again, and fails if it refuses them");
  flags.allow_once("--reload");
  flags.allow_alone("--reload",
                    "The server reads the files that it was started with: replace their contents, "
                    "or restart it with other flags");
  add_limit_flags(flags, phase, target);
  flags.topic("Other ports");
  flags.add_value(
      "--notify-keyspace-events", "LETTERS", "",
      [&target](std::string_view text) {
        const std::optional<NoticeChoice> choice = NoticeChoice::of(text);
        target.notices = choice.value_or(target.notices);
        return choice ? Result<>{} : Error{NoticeChoice::rule};
      },
      "as in Redis: what its subscribers learn about keys; KEA is all");
  flags.add("--http", target.http, "/metrics, /status, /healthz and /livez");
  if (phase <= Phase::rpc) {
    const std::string what = phase == Phase::sockets
                                 ? "event loops"
                                 : "threads for RPC, for the other ports, and in the pool";
    flags.add("--threads", target.threads, {.least = 1, .most = threads_max},
              what + "; by default one for each usable core");
  }
  flags.topic("Debugging");
  add_log_flags(flags, phase, target);
  flags.add("--seed", target.seed, "every random choice; by default drawn, and logged");
  if (phase >= Phase::two_phase) {
    add_replica_flags(flags, phase, roles, target);
    advise_on_port_argument(flags, phase);
  }
  flags.topic({});
  show_common_server_flags(flags, phase);
}

void fit_memory_max(Flags& flags, Phase phase, ServerFlags& target) {
  flags.finally([&flags, phase, &target] {
    shrink_stacks(threads_to_come(phase, target));
    const std::uint64_t spare = spare_memory(threads_to_come(phase, target));
    if (spare != no_memory_limit && !flags.was_given("--memory-max")) {
      target.memory_max.value = default_memory_max(phase, spare);
      target.is_memory_max_fitted = true;
    }
    if (spare != no_memory_limit && target.memory_max.value != 0) {
      guard_memory(/*is_replica=*/phase > Phase::rpc);
    }
    return Result<>{};
  });
}

CredentialFiles credential_files_of(const ServerFlags& flags) {
  const TlsPorts& tls = flags.tls_ports;
  bool is_on_loopback = true;
  for (const Endpoint& port : {flags.tcp, flags.http, flags.resp, flags.memcache, flags.rpc}) {
    is_on_loopback = is_on_loopback && (port.off || port.host == "localhost" ||
                                        port.host == "127.0.0.1" || port.host == "::1");
  }
  return {.tls = flags.security.tls,
          .password = flags.password_file,
          .has_tls_port = !flags.rpc.off || (tls.tcp && !flags.tcp.off) ||
                          (tls.http && !flags.http.off) || (tls.resp && !flags.resp.off) ||
                          (tls.memcache && !flags.memcache.off),
          .announced_host = flags.announce.off ? "" : flags.announce.host,
          .is_on_loopback = is_on_loopback};
}

}  // namespace kv::host
