#include "phase2_rpc/server/program/service_program.h"

#include <memory>
#include <optional>
#include <utility>

#include "common/os/clock.h"
#include "common/os/process/server_process.h"
#include "common/os/process/start_failure.h"
#include "common/os/process/version.h"
#include "common/wire/logfmt.h"
#include "phase2_rpc/server/access_log.h"
#include "phase2_rpc/server/kv_skeleton.h"
#include "phase2_rpc/server/rpc_metrics.h"
#include "phase2_rpc/server/rpc_server.h"
#include "phase2_rpc/server/server_methods.h"
#include "phase2_rpc/server/work_pool.h"
#include "server/server.h"

namespace kv::rpc {
namespace {

/// Phase 2 adds an RPC port to what all servers share.
class RpcParts final : public server::Server::Parts {
 public:
  RpcParts(server::Server& shared, const ServiceSettings& settings, Served served,
           std::uint64_t seed)
      : shared_(shared), settings_(settings), served_(std::move(served)), seed_(seed) {}

  void add_credential_files(host::CredentialFiles& files) override {
    files.upstream = served_.upstream_tls;
  }

  Result<Service*> open_service() override {
    Service& service = *served_.service;
    const bool logs_steps = shared_.log().wants(Level::debug);
    rpc_.emplace(RpcServer::Options{.listen = settings_.server.rpc,
                                    .threads = settings_.server.threads,
                                    .spin = settings_.spin,
                                    .connections_max = settings_.connections_max,
                                    .insecure = settings_.server.security.insecure,
                                    .credentials = shared_.credentials()},
                 dispatcher_, std::bind_front(&AccessLog::write, &access_));
    serve_service(dispatcher_, service,
                  settings_.handlers == "pool" ? Where::pool : Where::reading_thread,
                  logs_steps ? &access_ : nullptr);
    serve_watches(dispatcher_, watches_);
    serve_server_methods(dispatcher_, [&service] { return service.healthy(); });
    access_.attach(dispatcher_);
    wire::LogFields line;
    line.add(wire::Event::started).add("version", host::version());
    line.add("threads", settings_.server.threads).add("handlers", settings_.handlers);
    access_.write(Level::info,
                  line.add("seed", seed_).add("steps", logs_steps ? "yes" : "no").text());
    return &service;
  }

  server::FrontDoorOptions door_options() override {
    return {.threads = settings_.server.threads,
            .connections_max = settings_.connections_max,
            .drain_timeout = settings_.drain_timeout,
            .more_figures =
                [this](std::vector<host::Metric>& metrics) {
                  served_.add_metrics(metrics);
                  append_metrics(dispatcher_, *rpc_, metrics);
                },
            .health = served_.health,
            .has_feed = served_.has_feed};
  }

  Result<> start() override {
    const bool is_off = settings_.server.rpc.off;
    if (Result<> bound = is_off ? Result<>{} : rpc_->bind(); !bound) {
      return bound;
    }
    if (Result<> descriptors = host::ensure_descriptors(0); !descriptors) {
      return descriptors;
    }
    if (std::string why = is_off ? "" : rpc_->start(); !why.empty()) {
      return Error{std::move(why)};
    }
    return {};
  }

  void on_started() override {
    wire::LogFields line;
    line.add(wire::Event::listening).add("rpc", address());
    access_.write(Level::info, line.add("tls", settings_.server.security.tls.kind()).text());
    served_.set_dismissal([this] { shared_.door().cut_off_clients(); });
  }

  std::string ready_fields() const override { return " rpc=" + address(); }

  void begin_stop() override {
    served_.set_dismissal({});
    stop_deadline_ = host::run_now() + settings_.drain_timeout;
    if (rpc_) {
      rpc_->begin_stop();
    }
    watches_.stop();
  }

  void finish_stop() override {
    served_.stop(stop_deadline_ - host::run_now());
    if (rpc_) {
      rpc_->stop(stop_deadline_ - host::run_now());
    }
  }

 private:
  std::string address() const {
    return settings_.server.rpc.off ? "off" : host::to_text(rpc_->address());
  }

  server::Server& shared_;
  const ServiceSettings& settings_;
  const Served served_;
  const std::uint64_t seed_;
  Instant stop_deadline_;  // for the door, the service and the RPC port together
  // The parts that an RPC call passes through, in reverse order.
  AccessLog access_{shared_.log()};
  Dispatcher dispatcher_{[] { return host::run_now(); },
                         [this](WorkPool::Work work) { return pool_.offer(std::move(work)); }};
  WorkPool pool_{settings_.server.threads, settings_.queue_max};
  std::optional<RpcServer> rpc_;
  OpenWatches watches_{*served_.service};
};

}  // namespace

void add_service_flags(host::Flags& flags, ServiceSettings& settings) {
  host::add_server_flags(flags, host::Phase::rpc, settings.server);
  flags.add_choice("--handlers", settings.handlers, {"reading-thread", "pool"},
                   "where the store's methods run: at once, or on --threads threads of a pool");
  flags.show_first({"--handlers"});
  flags.topic("Limits and timeouts");
  flags.add("--spin", settings.spin,
            "how long, at most, an RPC thread polls for its next call before it sleeps, where that "
            "pays: quicker, at the price of processor time; 0s: not at all");
  flags.add("--queue-max", settings.queue_max, {.least = 1},
            "calls that may wait for the pool; more are refused");
  flags.add("--connections-max", settings.connections_max, {.least = 1},
            "connections at once, of TCP and of RPC; more are refused");
  flags.add("--drain-timeout", settings.drain_timeout,
            "after SIGTERM: to answer what has arrived and send it");
  flags.topic({});
}

int run_service(const std::string& program, const std::string& log_context,
                const ServiceSettings& settings,
                const std::function<Result<Served>(host::Log&, std::uint64_t seed)>& open) {
  const auto make_parts =
      [&](server::Server& server) -> Result<std::unique_ptr<server::Server::Parts>> {
    const std::uint64_t seed = host::seed_or_drawn(settings.server.seed);
    Result<Served> served = open(server.log(), seed);
    if (!served) {
      return served.error();
    }
    return std::make_unique<RpcParts>(server, settings, std::move(*served), seed);
  };
  return server::run_server(program, settings.drain_timeout,
                            {settings.server, log_context, make_parts});
}

}  // namespace kv::rpc
