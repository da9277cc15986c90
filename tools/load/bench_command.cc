#include "tools/load/bench_command.h"

#include <fmt/format.h>
#include <unistd.h>

#include <charconv>
#include <cstdio>
#include <optional>
#include <utility>

#include "common/kv/command.h"
#include "common/os/flags.h"
#include "common/os/process/interrupts.h"
#include "common/os/process/server_process.h"
#include "common/os/process/standard_output.h"
#include "common/wire/json_object.h"
#include "tools/load/clients/load_connections.h"
#include "tools/load/clients/load_udp.h"
#include "tools/load/load_process.h"

namespace kv::tools {
namespace {

using load::Dialect;
using load::Outcome;
using load::Plan;
using load::Transport;
using wire::JsonObject;

constexpr int exit_failed = 1;
constexpr double seconds_max = 1e6;
constexpr std::uint64_t keys_max = 1'000'000'000;
constexpr std::uint64_t rate_max = 100'000'000;
constexpr std::uint64_t connections_max = 10'000'000;
// memcached splits longer answers into several datagrams.
constexpr std::size_t memcache_udp_value_bytes_max = 1300;
constexpr std::size_t request_frame_bytes_max = 512;

struct Settings {
  Plan plan;
  std::optional<std::uint64_t> requests_max;
  bool fill_only = false;
  bool no_fill = false;
  std::uint64_t idle = 0;     // connections to keep idle, instead of load
  std::uint64_t accepts = 0;  // connections to open and close, instead of load
  std::uint64_t watched_pid = 0;
  std::string progress = "auto";
  std::string skew = "even";
  client::ClientAccessFlags access;
};

Result<double> read_seconds(std::string_view text) {
  double read = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), read);
  if (failure != std::errc{} || end != text.data() + text.size() || !(read >= 0) ||
      read > seconds_max) {
    return Error{"'" + std::string{text} + "' is not a number of seconds from 0 to 1000000"};
  }
  return read;
}

Result<> complete_for_history(Settings& settings) {
  Plan& plan = settings.plan;
  if (plan.history.empty()) {
    return plan.mix.deletes_percent + plan.mix.swaps_percent + plan.readers > 0 || plan.read_back
               ? Error{"--deletes, --swaps, --readers and --read-back need --history"}
               : Result<>{};
  }
  settings.no_fill = true;
  if (plan.mix.dialect != Dialect::line) {
    return Error{"--history works only with the targets line, udp and rpc"};
  }
  if (plan.depth != 1) {
    return Error{"--history needs --depth 1, so that each client has one operation under way"};
  }
  return plan.mix.gets_percent + plan.mix.deletes_percent + plan.mix.swaps_percent > 100
             ? Error{"--gets, --deletes and --swaps are more than 100 together"}
             : Result<>{};
}

Result<> check_access(const Settings& settings) {
  if (settings.access.password_file.empty() && !settings.access.security.tls.wanted()) {
    return {};
  }
  const load::Target& target = settings.plan.target;
  if (target.transport == Transport::udp || target.dialect == Dialect::echo) {
    return Error{"--password-file and TLS work only with the targets line, rpc, resp and memcache"};
  }
  return settings.idle + settings.accepts > 0
             ? Error{"--idle and --accepts do not work with a password or TLS"}
             : Result<>{};
}

Result<> complete_settings(Settings& settings) {
  Plan& plan = settings.plan;
  if (plan.target.endpoints.empty()) {
    return Error{"--target is missing: say where, as in --target line://127.0.0.1:1111"};
  }
  plan.mix.dialect = plan.target.dialect;
  plan.mix.transport = plan.target.transport;
  plan.requests_max = settings.requests_max.value_or(plan.requests_max);
  const bool line_like = plan.mix.dialect == Dialect::line || plan.mix.dialect == Dialect::echo;
  if (plan.mix.with_ids && !line_like) {
    return Error{"--ids works only with the line protocol"};
  }
  if (plan.mix.transport == Transport::udp) {
    const std::size_t most = plan.mix.dialect == Dialect::memcache
                                 ? memcache_udp_value_bytes_max
                                 : load::datagram_bytes_max - request_frame_bytes_max;
    if (plan.mix.value_bytes > most) {
      return Error{"--value: at most " + std::to_string(most) +
                   " bytes fit into this target's datagrams"};
    }
  }
  plan.mix.skew = settings.skew == "zipf" ? load::KeySkew::zipf : load::KeySkew::even;
  if (plan.mix.skew == load::KeySkew::zipf && plan.mix.keys > load::zipf_keys_max) {
    return Error{"--skew zipf allows at most " + std::to_string(load::zipf_keys_max) + " --keys"};
  }
  if (Result<> completed = complete_for_history(settings); !completed) {
    return completed;
  }
  if (settings.idle + settings.accepts > 0 && plan.mix.transport == Transport::udp) {
    return Error{"--idle and --accepts: UDP has no connections"};
  }
  if (settings.idle + settings.accepts > 0 && plan.mix.transport == Transport::rpc) {
    return Error{"--idle and --accepts do not work with an RPC target"};
  }
  return settings.idle > 0 && settings.accepts > 0 ? Error{"give --idle or --accepts, not both"}
                                                   : Result<>{};
}

void declare_load(host::Flags& flags, Settings& settings) {
  Plan& plan = settings.plan;
  flags.topic("Load");
  flags.add_list(
      "--target", "SCHEME://HOST:PORT[,...]", "", host::reader_of(plan.target, load::read_target),
      "the servers and their protocol: line, udp, rpc (Quintet); resp (Redis); memcache, "
      "memcache-udp; echo, "
      "echo-udp");
  flags.add("--clients", plan.clients, {1, load::clients_max}, "sockets, spread over the targets");
  flags.add("--depth", plan.depth, {1, load::depth_max},
            "requests a client sends at once; RPC: calls in flight");
  flags.add("--spin", plan.spin,
            "RPC: how long to look for the next answer before sleeping, at most; 0s: not at all");
  flags.add("--value", plan.mix.value_bytes, {1, value_bytes_max}, "bytes of each value");
  flags.add("--gets", plan.mix.gets_percent, {0, 100}, "percent of GETs; the rest are PUTs");
  flags.add("--keys", plan.mix.keys, {1, keys_max}, "different keys");
  flags.add_choice("--skew", settings.skew, {"even", "zipf"},
                   "how keys are chosen: all equally often, or a few much more often");
  flags.add_value("--seconds", "SECONDS", "5", host::reader_of(plan.seconds, read_seconds),
                  "how long to run");
  flags.add("--ops", settings.requests_max, "end after that many requests, if that is sooner");
  flags.add("--rate", plan.rate, {0, rate_max},
            "requests a second (open loop: latency counts from when a request was due); 0: as "
            "fast as they are answered");
  flags.add("--seed", plan.mix.seed, {}, "of the keys drawn");
  flags.add_switch("--ids", plan.mix.with_ids, "give each request a unique ID");
}

void declare_record(host::Flags& flags, Settings& settings) {
  Plan& plan = settings.plan;
  flags.topic("Recorded runs");
  flags.add("--history", plan.history,
            "record every operation for `quintet check`: unique values, separate keys; "
            "continues with the next target when a server dies (line, udp, rpc)",
            "FILE");
  flags.add("--deletes", plan.mix.deletes_percent, {0, 100}, "recorded: percent of DELETEs");
  flags.add("--swaps", plan.mix.swaps_percent, {0, 100}, "recorded: percent of CAS");
  flags.add("--readers", plan.readers, {0, load::clients_max},
            "recorded: how many clients only read, so that writes never delay them");
  flags.add("--attempt-timeout", plan.attempt_timeout,
            "recorded: after this time the operation is sent to the next target, until --timeout");
  flags.add_switch("--read-back", plan.read_back,
                   "recorded: at the end read every key from every target");
  flags.topic({});
  flags.add_choice("--progress", settings.progress, {"auto", "always", "never"},
                   "a line with the progress; auto: on a terminal");
}

void declare_rest(host::Flags& flags, Settings& settings) {
  flags.topic("Timeouts");
  flags.add("--timeout", settings.plan.timeout,
            "how long to wait for answers after the end; UDP: for each");
  flags.add("--retransmit-after", settings.plan.retransmit_after,
            "UDP: when to repeat a request without an answer; without IDs, the waits double");
  flags.topic("Load");
  flags.add_switch("--no-fill", settings.no_fill, "don't write every key once at the beginning");
  flags.add_switch("--fill-only", settings.fill_only, "only write every key once");
  flags.topic("Connections instead of load");
  flags.add("--idle", settings.idle, {0, connections_max},
            "instead: keep that many idle connections for --seconds");
  flags.add("--accepts", settings.accepts, {0, connections_max},
            "instead: open and close that many, --clients at a time, evenly over --seconds");
  flags.topic({});
  flags.add("--watch", settings.watched_pid, {0, INT32_MAX},
            "the server's process: report its memory and processor time");
  flags.show_first({"--target", "--clients", "--seconds", "--gets", "--keys", "--history"});
  client::add_client_access_flags(flags, settings.access);
  flags.finally([&settings] { return complete_settings(settings); });
  flags.finally([&settings] { return check_access(settings); });
}

int fail(const std::string& why) {
  std::fprintf(stderr, "quintet bench: %s\n", why.c_str());
  return exit_failed;
}

void add_memory(JsonObject& json, const Settings& settings, std::optional<std::uint64_t> before) {
  if (settings.watched_pid == 0) {
    return;
  }
  const auto after = load::resident_bytes(settings.watched_pid);
  json.add("resident_before_bytes", before.value_or(0));
  json.add("resident_after_bytes", after.value_or(0));
}

JsonObject report(const Plan& plan, const Outcome& outcome) {
  JsonObject json;
  json.add("target", to_text(plan.target));
  json.add("clients", plan.clients).add("depth", plan.depth).add("value", plan.mix.value_bytes);
  json.add("gets", plan.mix.gets_percent).add("keys", plan.mix.keys).add("rate", plan.rate);
  json.add("ids", plan.mix.with_ids);
  outcome.add_to(json);
  json.add("unanswered", outcome.unanswered);
  json.add("not_started", outcome.not_started).add("unsolicited", outcome.unsolicited);
  json.add("retransmissions", outcome.retransmissions).add("reconnects", outcome.reconnects);
  json.add("aborted", outcome.aborted).add("unavailable", outcome.unavailable);
  json.add("unknown", outcome.unknown).add("read_back", outcome.read_back);
  json.add("read_back_failed", outcome.read_back_failed);
  return std::move(json.add("generator_busy", outcome.busy));
}

/// One line for people, which is overwritten again and again.
void show_progress(const Outcome& outcome) {
  const auto milliseconds = [](load::Nanoseconds time) {
    return static_cast<double>(time.count()) * 1e-6;
  };
  const double rate = outcome.seconds > 0 ? static_cast<double>(outcome.ops) / outcome.seconds : 0;
  const std::string line =
      fmt::format("{:6.1f} s {:>10} operations {:>9.0f}/s  p50 {:.2f} ms  p99 {:.2f} ms  errors {}",
                  outcome.seconds, outcome.ops, rate, milliseconds(outcome.latency.quantile(0.5)),
                  milliseconds(outcome.latency.quantile(0.99)), outcome.errors);
  // A line that wraps can't be overwritten.
  const std::size_t columns = host::window_columns(STDERR_FILENO);
  const int width = static_cast<int>(columns == 0 ? 100 : columns - 1);
  std::fprintf(stderr, "\r%-*.*s", width, width, line.c_str());
}

int play(Settings& settings) {
  const bool shown = settings.progress == "always" ||
                     (settings.progress == "auto" && ::isatty(STDERR_FILENO) == 1);
  if (shown) {
    settings.plan.progress = show_progress;
  }
  const auto before = load::resident_bytes(settings.watched_pid);
  const auto connected = load::connect_load(settings.plan);
  if (!connected) {
    return fail(connected.error().message);
  }
  load::Load& load = **connected;
  Outcome outcome;
  if (!settings.no_fill) {
    outcome = load.fill();
    if (outcome.ops < settings.plan.mix.keys) {
      return fail(fmt::format("put only {} of {} keys: {}", outcome.ops, settings.plan.mix.keys,
                              outcome.first_error.value_or("interrupted")));
    }
  }
  const auto used_before = load::processor_time(settings.watched_pid);
  if (!settings.fill_only) {
    outcome = load.run();
  }
  if (shown) {
    std::fprintf(stderr, "\r%100s\r", "");
  }
  const auto used_after = load::processor_time(settings.watched_pid);
  if (outcome.first_error) {
    std::fprintf(stderr, "quintet bench: first error: %s\n", outcome.first_error->c_str());
  }
  JsonObject json = report(settings.plan, outcome);
  add_memory(json, settings, before);
  if (used_before && used_after && !settings.fill_only && outcome.ops > 0) {
    const double used = static_cast<double>((*used_after - *used_before).count()) * 1e-3;
    json.add("server_us_per_op", used / static_cast<double>(outcome.ops));
  }
  std::printf("%s\n", json.text().c_str());
  if (outcome.history_lost) {
    return fail(settings.plan.history + ": not all of the history could be written");
  }
  return outcome.ops > 0 ? 0 : fail("no operation succeeded");
}

int play_connections(const Settings& settings) {
  const auto before = load::resident_bytes(settings.watched_pid);
  const load::ConnectionPlan plan{.target = settings.plan.target,
                                  .connections = std::max(settings.idle, settings.accepts),
                                  .at_once = settings.plan.clients,
                                  .seconds = settings.plan.seconds,
                                  .timeout = settings.plan.timeout};
  JsonObject json;
  json.add("target", to_text(plan.target)).add("connections", plan.connections);
  const auto measured = [&] { add_memory(json, settings, before); };
  const auto outcome =
      settings.idle > 0 ? load::hold_connections(plan, measured) : load::churn_connections(plan);
  if (!outcome) {
    return fail(outcome.error().message);
  }
  if (settings.accepts > 0) {
    measured();
  }
  json.add("served", outcome->served).add("errors", outcome->errors).add("lost", outcome->lost);
  json.add("seconds", outcome->seconds);
  if (outcome->first_error) {
    std::fprintf(stderr, "quintet bench: first error: %s\n", outcome->first_error->c_str());
  }
  std::printf("%s\n", json.text().c_str());
  return outcome->served > 0 ? 0 : fail("no connection was served");
}

}  // namespace

std::string to_json(const Plan& plan, const Outcome& outcome) {
  return report(plan, outcome).text();
}

int bench_command(int argc, const char* const* argv) {
  Settings settings;
  host::Flags flags{"quintet bench", "Puts load on a server and prints what came of it as JSON."};
  declare_load(flags, settings);
  declare_record(flags, settings);
  declare_rest(flags, settings);
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  auto access = client::ClientAccess::read(settings.access);
  if (!access) {
    return fail(access.error().message);
  }
  settings.plan.access = std::move(*access);
  host::raise_descriptor_limit();
  sim::allow_after_interrupt(settings.plan.timeout);
  return settings.idle + settings.accepts > 0 ? play_connections(settings) : play(settings);
}

}  // namespace kv::tools
