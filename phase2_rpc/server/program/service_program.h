// The server program of phase 2, for any Service: an RPC port and its flags, beside the front door
// that all servers have (server/server.h).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "common/kv/server_health.h"
#include "common/kv/service.h"
#include "common/os/log.h"
#include "common/os/metric.h"
#include "common/os/process/server_flags.h"
#include "common/os/sockets/credentials.h"
#include "phase2_rpc/transport/spin.h"

namespace kv::rpc {

struct ServiceSettings {
  host::ServerFlags server;
  std::string handlers = "reading-thread";
  Duration spin = SpinPolicy::spin_default;
  std::uint64_t queue_max = 100'000;
  std::uint64_t connections_max = 10'000;
  Duration drain_timeout = std::chrono::seconds{5};
};

void add_service_flags(host::Flags& flags, ServiceSettings& settings);

/// The functions are called from any thread, while `service` lives.
struct Served {
  std::shared_ptr<Service> service;
  std::function<void(std::vector<host::Metric>&)> add_metrics;
  std::function<ServerHealth()> health{};  // empty: Service::healthy() decides
  bool has_feed = true;                    // whether Service::feed() gives one
  /// Answers all open commands within about that time, and from then on each new one at once.
  std::function<void(Duration)> stop = [](Duration) {};
  /// Gets a function that closes the connections of Redis's and memcached's clients, and drops
  /// their waiting requests. One other thread may call it, until an empty one replaces it.
  std::function<void(std::function<void()>)> set_dismissal = [](const std::function<void()>&) {};
  host::UpstreamTls upstream_tls{};
};

/// Serves until SIGTERM or SIGINT, then stops in order. Returns the exit status. The log outlives
/// the result of `open`.
int run_service(const std::string& program, const std::string& log_context,
                const ServiceSettings& settings,
                const std::function<Result<Served>(host::Log&, std::uint64_t seed)>& open);

}  // namespace kv::rpc
