#include "server/front_door.h"

#include <system_error>
#include <utility>

#include "common/core/check.h"
#include "common/core/transformed.h"
#include "common/os/guest/forks.h"
#include "common/os/net/listen.h"
#include "common/os/process/limits/memory_limit.h"
#include "common/os/process/thread_name.h"
#include "common/os/process/version.h"
#include "common/wire/logfmt.h"
#include "server/dialects/command_connection.h"
#include "server/dialects/redis_info.h"
#include "server/http/common_metrics.h"
#include "server/http/http_server.h"
#include "server/http/status_pages.h"
#include "server/time_watch.h"

namespace kv::server {
namespace {

constexpr Duration dialect_timeout = std::chrono::milliseconds{200};
/// An answer of this size fits into one packet on every network.
constexpr std::size_t udp_answer_bytes_max_elsewhere = 1400;

std::string text_of(const host::SocketAddress& address) {
  return address.length == 0 ? "off" : host::to_text(address);
}

host::Deadlines::Timeouts timeouts_of(const FrontDoorOptions& options) {
  return {options.request_timeout, options.progress_timeout, options.idle_timeout,
          options.farewell_timeout, dialect_timeout};
}

}  // namespace

void FrontDoorOptions::take(const host::ServerFlags& flags) {
  tcp = flags.tcp;
  udp = flags.udp;
  http = flags.http;
  resp = flags.resp;
  announce = flags.announce;
  notices = flags.notices;
  memcache = flags.memcache;
  security = flags.security;
  tls_ports = flags.tls_ports;
  tcp_limits.read_ahead_bytes_max = flags.read_ahead_max.value;
  memory_max = flags.memory_max.value;
  has_journal = !flags.data.empty();
  syncs_journal = flags.sync == "always";
}

/// From start() until its thread ends, only that thread uses a worker.
struct FrontDoor::Worker {
  Worker(std::unique_ptr<host::EventLoop> loop, FrontDoor& door)
      : context(std::move(loop), door.service_, door.log_, timeouts_of(door.options_)),
        dialects(context, door.server_),
        connections(context, door.options_.tcp_limits, door.occupancy_,
                    door.access_.line_password()),
        certificate_check(*context.loop, [this, &door] { watch_certificate(door.access_); }),
        time_watch(*context.loop, door.log_, door.service_, door.options_.time_ahead_ms),
        stop_executing_alarm(*context.loop, [this] { connections.stop_executing(); }),
        drain_deadline(*context.loop, [this] {
          context.log.write(Level::warn, wire::event_field(wire::Event::drain_deadline));
          connections.end_all();
          context.loop->stop();
        }) {}
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;
  /// The jobs must end before the connections, which wait for them.
  ~Worker() { dialects.runner.abandon(); }

  /// Stops the loop when all clients have their answers, or at the deadline.
  void drain(Duration timeout) {
    stop_executing_alarm.arm(timeout / 2);
    drain_deadline.arm(timeout);
    const auto done = [this] { on_part_drained(); };
    parts_draining = 1 + udp.size() + (http ? 1 : 0);
    for (const auto& server : udp) {
      server->drain(done);
    }
    if (http) {
      http->drain(done);
    }
    connections.drain(done);
  }

  void watch_certificate(AccessPolicy& access) {
    if (access.check_certificate()) {
      certificate_check.arm(AccessPolicy::certificate_check_interval);
    }
  }

  void on_part_drained() {
    if (--parts_draining == 0) {
      context.loop->stop();
    }
  }

  sockets::LoopContext context;
  DialectContext dialects;
  sockets::TcpShare connections;
  std::vector<std::unique_ptr<sockets::UdpServer>> udp;  // one for each address
  std::unique_ptr<HttpServer> http;                      // only on the first loop
  host::Alarm certificate_check;                         // only on the first loop
  TimeWatch time_watch;                                  // only on the first loop
  host::Alarm stop_executing_alarm;
  host::Alarm drain_deadline;
  std::size_t parts_draining = 0;
};

Result<std::unique_ptr<FrontDoor>> FrontDoor::open(Service& service, host::Log& log,
                                                   FrontDoorOptions options) {
  std::unique_ptr<FrontDoor> door{new FrontDoor{service, log, std::move(options)}};
  if (const Result<> access = door->access_.open(door->server_); !access) {
    return access.error();
  }
  if (const Result<> workers = door->open_workers(); !workers) {
    return workers.error();
  }
  if (const Result<> ports = door->open_ports(); !ports) {
    return ports.error();
  }
  door->open_info();
  return door;
}

FrontDoor::FrontDoor(Service& service, host::Log& log, FrontDoorOptions options)
    : service_(service),
      log_(log),
      options_(std::move(options)),
      occupancy_(options_.connections_max) {
  check(options_.threads > 0);
  server_.version = host::version();
  server_.now = host::run_now;
  server_.health = [this] { return redis_health(); };
  server_.channels.share(service.subscribers());
  server_.channels.set_notices(options_.notices);
  server_.has_feed = options_.has_feed;
  server_.service_name = options_.service_name;
  server_.announced_host = options_.announce.host;
  server_.announced_port = options_.announce.port;
}

FrontDoor::~FrontDoor() {
  stop();
}

Result<> FrontDoor::open_workers() {
  for (std::size_t i = 0; i < options_.threads; ++i) {
    auto loop = host::EventLoop::open();
    if (!loop) {
      return loop.error();
    }
    workers_.push_back(std::make_unique<Worker>(std::move(*loop), *this));
    sockets::LoopContext& context = workers_.back()->context;
    context.next_name = options_.names_from == 0 ? 0 : options_.names_from + i;
    context.name_step = options_.threads;
  }
  sweeper_ =
      std::make_unique<ExpirySweeper>(*workers_.front()->context.loop, service_, options_.sweeps);
  return {};
}

Result<> FrontDoor::open_ports() {
  try {
    if (Result<> tcp = listen(options_.tcp, Protocol::line, tcp_); !tcp) {
      return tcp;
    }
    if (Result<> resp = listen(options_.resp, Protocol::resp, resp_); !resp) {
      return resp;
    }
    if (Result<> memcache = listen(options_.memcache, Protocol::memcache, memcache_); !memcache) {
      return memcache;
    }
    if (Result<> udp = open_udp(); !udp) {
      return udp;
    }
    return open_http();
  } catch (const std::system_error& refusal) {
    return Error{refusal.what(), refusal.code()};
  }
}

Result<> FrontDoor::listen(const host::Endpoint& where, Protocol protocol,
                           host::SocketAddress& address) {
  if (where.off) {
    return {};
  }
  auto sockets = host::listen_tcp_all(where, flag_of(protocol));
  if (!sockets) {
    return sockets.error();
  }
  address = host::address_of(sockets->front().number());
  boost::asio::ssl::context* const tls = access_.tls_for(protocol);
  const auto destinations = transformed(workers_, [protocol](const auto& worker) {
    return sockets::TcpServer::Destination{&worker->connections,
                                           connection_maker(protocol, worker->dialects)};
  });
  for (host::Descriptor& socket : *sockets) {
    if (Result<> may = access_.may_listen(protocol, host::address_of(socket.number())); !may) {
      return may;
    }
    host::close_on_fork(socket.number());
    listeners_.push_back(
        std::make_unique<sockets::TcpServer>(workers_.front()->context, std::move(socket),
                                             destinations, occupancy_, refusal_in(protocol), tls));
  }
  return {};
}

Result<> FrontDoor::open_udp() {
  if (options_.udp.off) {
    return {};
  }
  if (access_.closes_udp()) {
    return Error{"UDP can have neither a password nor TLS"};
  }
  auto bound = host::bind_udp(options_.udp, workers_.size());
  if (!bound) {
    return bound.error();
  }
  std::vector<host::Descriptor>& sockets = *bound;
  udp_ = host::address_of(sockets.front().number());
  for (std::size_t i = 0; i < sockets.size(); ++i) {
    host::close_on_fork(sockets[i].number());
    sockets::UdpLimits limits{.legacy = options_.udp_legacy,
                              .answer_bytes_max = options_.udp_answer_bytes_max};
    if (limits.answer_bytes_max == 0) {
      limits.answer_bytes_max = is_loopback(host::address_of(sockets[i].number()))
                                    ? sockets::datagram_bytes_max
                                    : udp_answer_bytes_max_elsewhere;
    }
    Worker& worker = *workers_[i % workers_.size()];
    worker.udp.push_back(
        std::make_unique<sockets::UdpServer>(worker.context, std::move(sockets[i]), i, limits));
  }
  return {};
}

Result<> FrontDoor::open_http() {
  if (options_.http.off) {
    return {};
  }
  HttpPages pages{.metrics = [this] { return to_prometheus(with_common_metrics(metrics())); },
                  .status = [this] { return to_json(metrics()); },
                  .why_unhealthy = [this] { return health().why; }};
  Worker& first = *workers_.front();
  auto http = HttpServer::listen(first.context.loop->base(), options_.http, std::move(pages), {},
                                 access_.tls_for_http());
  if (!http) {
    return http.error();
  }
  first.http = std::move(*http);
  http_address_ = first.http->address();
  return {};
}

void FrontDoor::open_info() {
  info_ = std::make_unique<RedisInfo>(
      RedisInfo::Options{.host = options_.resp.host,
                         .port = resp_.length == 0 ? std::uint16_t{0} : resp_.port(),
                         .connections_max = options_.connections_max,
                         .idle_timeout = options_.idle_timeout,
                         .memory_max = options_.memory_max,
                         .has_journal = options_.has_journal,
                         .syncs_journal = options_.syncs_journal,
                         .evicted = options_.evicted},
      loop_counters());
  server_.info = [this] { return info_->lines(); };
  server_.reset_info = [this] { info_->reset(); };
  server_.settings = info_->settings();
  server_.started_s = info_->started_s();
  set_sentinel_view({.id = info_->run_id()});
}

std::vector<const sockets::LoopCounters*> FrontDoor::loop_counters() const {
  return transformed(workers_, [](const auto& worker) -> const sockets::LoopCounters* {
    return &worker->context.counters;
  });
}

std::vector<Metric> FrontDoor::metrics() const {
  std::vector<Metric> metrics = sum_up(loop_counters());
  metrics.push_back({.kind = Metric::Kind::counter,
                     .name = "log_lines_dropped_total",
                     .help = "Log lines the disk was too slow for",
                     .value = static_cast<double>(log_.lines_dropped())});
  metrics.push_back(access_.certificate_metric());
  metrics.push_back(access_.reload_metric());
  metrics.push_back(workers_.front()->time_watch.metric());
  if (options_.more_figures) {
    options_.more_figures(metrics);
  }
  metrics.push_back(
      {Metric::Kind::gauge, "healthy", "Whether /healthz is 200", {}, healthy() ? 1.0 : 0.0});
  return metrics;
}

ServerHealth FrontDoor::health() const {
  ServerHealth health;
  if (options_.health) {
    health = options_.health();
  } else if (service_.local() == nullptr && !service_.healthy()) {
    health = {.why = "the store does not serve", .offer = ServerHealth::Offer::nothing};
  }
  if (!health.why && (service_.local() != nullptr ? !service_.healthy() : is_store_full())) {
    health.why = host::was_memory_short()
                     ? "the store is full: " + std::string{host::why_memory_is_short}
                     : "the store is full (--memory-max)";
  }
  // Open connections continue, so the offer stays. But the certificate may explain missing peers.
  if (const auto why = access_.why_unusable()) {
    health.why = "new TLS connections fail: " + *why + (health.why ? "; " + *health.why : "");
  }
  return health;
}

ServerHealth FrontDoor::redis_health() const {
  ServerHealth seen = health();
  const bool has_tls = !options_.resp.off && options_.tls_ports.resp;
  if (options_.health && has_tls && access_.why_unusable()) {
    seen.offer = ServerHealth::Offer::nothing;
  }
  return seen;
}

void FrontDoor::dismiss_clients() {
  last_id_at_dismissal_ = occupancy_.last_id;
  dismiss_up_to(last_id_at_dismissal_);
}

void FrontDoor::dismiss_earlier_clients() {
  dismiss_up_to(std::exchange(last_id_at_dismissal_, occupancy_.last_id.load()));
}

void FrontDoor::cut_off_clients() {
  const std::uint64_t last_id = occupancy_.last_id;
  for (const auto& worker : workers_) {
    worker->context.loop->post(
        [&worker, last_id] { cut_off_command_connections(worker->connections, last_id); });
  }
}

void FrontDoor::dismiss_up_to(std::uint64_t connection) {
  for (const auto& worker : workers_) {
    worker->context.loop->post(
        [&worker, connection] { dismiss_command_connections(worker->connections, connection); });
  }
}

std::string FrontDoor::ready_line() const {
  return "ready tcp=" + text_of(tcp_) + " udp=" + text_of(udp_) +
         " http=" + text_of(http_address_) + (resp_.length == 0 ? "" : " resp=" + text_of(resp_)) +
         (memcache_.length == 0 ? "" : " memcache=" + text_of(memcache_));
}

void FrontDoor::start() {
  check(threads_.empty());
  sweeper_->start();
  workers_.front()->time_watch.start();
  wire::LogFields line;
  line.add(wire::Event::listening).add("tcp", text_of(tcp_)).add("udp", text_of(udp_));
  line.add("http", text_of(http_address_)).add("resp", text_of(resp_));
  line.add("memcache", text_of(memcache_)).add("threads", workers_.size());
  line.add("read_ahead_max", options_.tcp_limits.read_ahead_bytes_max);
  line.add("memory_max", options_.memory_max);
  workers_.front()->context.log.write(Level::info, line.text());
  workers_.front()->watch_certificate(access_);
  for (const auto& worker : workers_) {
    threads_.emplace_back([&context = worker->context, number = threads_.size() + 1] {
      host::name_this_thread(("loop-" + std::to_string(number)).c_str());
      context.loop->run();
    });
  }
}

void FrontDoor::stop() {
  if (threads_.empty()) {
    return;
  }
  // The first loop closes the listeners, and then tells each loop to drain. Otherwise it could pass
  // a new socket to a loop that has ended, and that client would wait.
  workers_.front()->context.loop->post([this] {
    listeners_.clear();
    sweeper_->stop();
    const Duration timeout = options_.drain_timeout;
    for (const auto& worker : workers_) {
      worker->context.loop->post([&worker, timeout] { worker->drain(timeout); });
    }
  });
  for (std::thread& thread : threads_) {
    thread.join();
  }
  threads_.clear();
  for (const auto& worker : workers_) {
    worker->context.log.flush();  // so that the next line is the last one
  }
  workers_.front()->context.log.review_gap(/*is_stopping=*/true);
  workers_.front()->context.log.write(Level::info, wire::event_field(wire::Event::stopped));
}

}  // namespace kv::server
