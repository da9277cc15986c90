// The front door serves clients over TCP and UDP, in the line protocol, the legacy one, Redis's and
// memcached's, and passes their commands to a Service. It is the same in all phases.
//
//   loop 0          loop 1 … N-1      (each is an event loop on its own thread)
//   ├ listener ───▶ gives new connections to the loops in turn
//   ├ connections   ├ connections       each stays with one loop
//   ├ UDP socket    ├ UDP socket        one port; the kernel divides the clients
//   ├ HTTP
//   └ expiry
//
// The service may answer inside submit(), or later from any thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/core/result.h"
#include "common/core/time.h"
#include "common/dialects/command_table.h"
#include "common/kv/server_health.h"
#include "common/kv/service.h"
#include "common/os/log.h"
#include "common/os/metric.h"
#include "common/os/process/server_flags.h"
#include "common/os/sockets/address.h"
#include "phase1_sockets/tcp_server.h"
#include "phase1_sockets/udp_server.h"
#include "server/access/access_policy.h"
#include "server/store/expiry_sweeper.h"

namespace kv::server {

class HttpServer;
class RedisInfo;

struct FrontDoorOptions {
  host::Endpoint tcp = host::endpoint_off;
  host::Endpoint udp = host::endpoint_off;
  host::Endpoint http = host::endpoint_off;
  host::Endpoint resp = host::endpoint_off;      // for Redis's clients
  host::Endpoint memcache = host::endpoint_off;  // for memcached's
  /// Redis's and memcached's clients come from other machines with a password, with TLS, or if
  /// `insecure` lets them.
  host::Security security;
  host::TlsPorts tls_ports;
  std::size_t threads = 1;
  std::size_t connections_max = 10'000;
  sockets::TcpLimits tcp_limits;
  bool udp_legacy = false;
  std::size_t udp_answer_bytes_max = 0;  // 0: datagram_bytes_max on loopback, else 1400
  /// common/os/net/deadlines.h describes the first four of these timeouts,
  /// and stop() the last.
  Duration request_timeout = std::chrono::seconds{30};
  Duration progress_timeout = std::chrono::seconds{30};
  Duration idle_timeout{};  // zero: no limit
  Duration farewell_timeout = std::chrono::seconds{2};
  Duration drain_timeout = std::chrono::seconds{5};
  /// Unless this is 0, requests without an ID get a name for the logs, `op=.NUMBER`, from this
  /// number on. So logs of other nodes can refer to them. Other servers and other runs use
  /// different numbers. The names have no other effect.
  std::uint64_t names_from = 0;
  ExpirySweeper::Pace sweeps;
  /// How far the time of a replicated store is ahead of the clocks. Any thread may call it.
  std::function<std::uint64_t()> time_ahead_ms{};
  /// Adds the service's numbers to /metrics and /status. Loop 0's thread calls it.
  std::function<void(std::vector<host::Metric>&)> more_figures;
  /// The password and the certificates. If they have no TLS, that of `security` applies. If both
  /// have TLS, they must agree, or open() fails.
  std::shared_ptr<host::Credentials> credentials;
  /// Receives the warnings about access that the log gets too. Any thread may call it.
  std::function<void(const std::string& line)> on_warning;
  /// Any thread may call it. If it is empty, Service::healthy() decides.
  std::function<ServerHealth()> health{};
  bool has_feed = true;  // whether Service::feed() gives one
  /// Sentinel's discovery uses these: the name that clients ask for, and ServerFlags::announce.
  std::string service_name = "quintet";
  host::Endpoint announce = host::endpoint_off;
  NoticeChoice notices{};

  // What INFO and CONFIG GET say about the service. These fields have no other effect.
  std::uint64_t memory_max = 0;  // 0: no limit
  bool has_journal = false;
  bool syncs_journal = true;
  /// Counts the evicted entries. It is empty if the service never evicts. Any thread may call it,
  /// also while the store is locked.
  std::function<std::uint64_t()> evicted{};

  /// Copies the ports, their protection and limits, and the description of the service.
  void take(const host::ServerFlags& flags);
};

/// Use it from the thread that created it.
class FrontDoor {
 public:
  /// Binds every port at all addresses of its name, but does not serve yet. Fails if one can't be
  /// bound. `service` and `log` must outlive the door.
  static Result<std::unique_ptr<FrontDoor>> open(Service& service, host::Log& log,
                                                 FrontDoorOptions options);
  FrontDoor(const FrontDoor&) = delete;
  FrontDoor& operator=(const FrontDoor&) = delete;
  /// Stops the door. By then the service must have answered every submitted request. So first call
  /// stop(), and then stop a service that answers late.
  ~FrontDoor();

  /// Each returns the port's first address, with the real port. Its length is 0 if the port is off.
  const host::SocketAddress& tcp() const { return tcp_; }
  const host::SocketAddress& udp() const { return udp_; }
  const host::SocketAddress& http() const { return http_address_; }
  const host::SocketAddress& resp() const { return resp_; }
  const host::SocketAddress& memcache() const { return memcache_; }
  /// Returns a line such as `ready tcp=127.0.0.1:1111 udp=127.0.0.1:5555 http=off`. It adds
  /// ` resp=…` and ` memcache=…` if those ports are open.
  std::string ready_line() const;

  /// Returns the content of /metrics and /status. Any thread may call it if `more_figures` allows.
  std::vector<host::Metric> metrics() const;

  // Any thread may call these three.

  /// Returns true if the store refused to grow when it was last asked.
  bool is_store_full() const { return sweeper_->is_store_full(); }
  /// Returns true if a write would succeed now.
  bool healthy() const { return !health().why; }
  ServerHealth health() const;

  // One thread that watches FrontDoorOptions::health calls these, between start() and stop().

  /// Sets what ServerHealth::is_out means. While it is true, Redis's PING gets the reason.
  void set_out(bool is_out) { server_.is_out = is_out; }
  /// Answers the complete requests of Redis's and memcached's clients, and closes their TCP
  /// connections. Then their libraries look for another server. Subscribers of Sentinel's channels
  /// stay.
  void dismiss_clients();
  /// Dismisses only the clients that were connected at the last dismissal.
  void dismiss_earlier_clients();
  /// Dismisses all clients, even subscribers, and drops the requests that have not begun.
  void cut_off_clients();
  /// Returns health() for Sentinel's discovery. A replica offers nothing while an unusable
  /// certificate keeps new clients from its Redis port.
  ServerHealth redis_health() const;
  const host::Endpoint& announced() const { return options_.announce; }
  void set_sentinel_view(SentinelView view) { server_.sentinels.set_view(std::move(view)); }
  void publish_switch(MasterSwitch change) { server_.sentinels.publish(std::move(change)); }

  /// See AccessPolicy::reload(). Any thread may call it.
  Result<> reload() { return access_.reload(); }

  /// Starts the threads. Throws std::system_error if the system refuses one.
  void start();
  /// Accepts no new connections, answers the complete requests that have arrived, and ends the
  /// threads when the clients have the answers. It takes drain_timeout at most. After half of that
  /// time it drops the requests that have not begun.
  void stop();

 private:
  struct Worker;  // a loop with its connections and its UDP sockets

  FrontDoor(Service& service, host::Log& log, FrontDoorOptions options);
  Result<> open_workers();
  Result<> open_ports();
  Result<> open_udp();
  Result<> open_http();
  /// Stores the bound address in `address`. A port that is off is no error.
  Result<> listen(const host::Endpoint& where, Protocol protocol, host::SocketAddress& address);
  void open_info();
  std::vector<const sockets::LoopCounters*> loop_counters() const;
  void dismiss_up_to(std::uint64_t connection);

  Service& service_;
  host::Log& log_;
  const FrontDoorOptions options_;
  sockets::Occupancy occupancy_;
  dialects::Server server_;
  std::unique_ptr<RedisInfo> info_;
  AccessPolicy access_{{.security = options_.security,
                        .tls_ports = options_.tls_ports,
                        .credentials = options_.credentials,
                        .on_warning = options_.on_warning},
                       log_};
  std::vector<std::unique_ptr<Worker>> workers_;
  std::vector<std::unique_ptr<sockets::TcpServer>> listeners_;
  std::unique_ptr<ExpirySweeper> sweeper_;
  host::SocketAddress tcp_;
  host::SocketAddress udp_;
  host::SocketAddress http_address_;
  host::SocketAddress resp_;
  host::SocketAddress memcache_;
  std::vector<std::thread> threads_;
  std::uint64_t last_id_at_dismissal_ = 0;
};

}  // namespace kv::server
