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

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/commands/command_table.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/host/log.h"
#include "common/host/metric.h"
#include "common/host/process/server_flags.h"
#include "common/host/sockets/address.h"
#include "common/kv/server_health.h"
#include "common/kv/service.h"
#include "common/service/expiry_sweeper.h"
#include "phase1_sockets/access_policy.h"
#include "phase1_sockets/tcp_server.h"
#include "phase1_sockets/udp_server.h"

namespace kv::sockets {

class HttpServer;
class RedisInfo;

struct FrontDoorOptions {
  host::Endpoint tcp = host::endpoint_off;
  host::Endpoint udp = host::endpoint_off;
  host::Endpoint http = host::endpoint_off;
  host::Endpoint resp = host::endpoint_off;      // for Redis's clients
  host::Endpoint memcache = host::endpoint_off;  // for memcached's
  std::string password;                          // of Redis's and memcached's clients; empty: none
  /// Redis's and memcached's clients come from other machines with a password, with TLS, or if
  /// `insecure` lets them.
  host::Security security;
  host::TlsPorts tls_ports;
  std::size_t threads = 1;
  std::size_t connections_max = 10'000;
  TcpLimits tcp_limits;
  bool udp_legacy = false;
  std::size_t udp_answer_bytes_max = 0;  // 0: datagram_bytes_max on loopback, else 1400
  /// From the first byte to the complete request.
  Duration request_patience = std::chrono::seconds{30};
  Duration progress_patience = std::chrono::seconds{30};
  Duration idle_patience{};  // zero: no limit
  Duration farewell_patience = std::chrono::seconds{2};
  Duration drain_patience = std::chrono::seconds{5};
  /// Not 0: requests without an ID get a name for the logs, `op=.NUMBER`, from this number on. So
  /// logs of other nodes can refer to them. Other servers and other runs use different numbers. The
  /// names have no other effect.
  std::uint64_t names_from = 0;
  ExpirySweeper::Pace sweeps;
  /// Adds the service's numbers to /metrics and /status. Called on loop 0's thread.
  std::function<void(std::vector<host::Metric>&)> more_figures;
  /// If set, they take the place of `password` and of the files in `security`.
  std::shared_ptr<host::Credentials> credentials;
  std::vector<std::string> open_port_warnings;  // for start()
  /// Receives the warnings about access that the log gets too. Called from any thread.
  std::function<void(const std::string& line)> on_warning;
  /// Called from any thread. Empty: Service::healthy() decides.
  std::function<ServerHealth()> health{};
  bool has_feed = true;  // whether Service::feed() gives one
  /// For Sentinel's discovery: the name that clients ask for, and ServerFlags::announce.
  std::string service_name = "quintet";
  host::Endpoint announce = host::endpoint_off;
  NoticeChoice notices{};

  // What INFO and CONFIG GET say about the service. These fields have no other effect.
  std::uint64_t memory_max = 0;  // 0: no limit
  bool has_journal = false;
  bool syncs_journal = true;
  /// How many items it has evicted; empty if it never evicts. Called from any thread, also while
  /// the store is locked.
  std::function<std::uint64_t()> evicted{};

  /// The ports, how they are protected, and what the flags say about the service.
  void take(const host::ServerFlags& flags);
};

/// Use it from the thread that created it.
class FrontDoor {
 public:
  /// Binds every port at all addresses of its name, but does not serve yet. Fails if one can't be
  /// bound. `items` and `log` must outlive the door.
  static Result<std::unique_ptr<FrontDoor>> open(Service& items, host::Log& log,
                                                 FrontDoorOptions options);
  /// The form of earlier releases: null, with the reason in `why`.
  static std::unique_ptr<FrontDoor> open(Service& items, host::Log& log, FrontDoorOptions options,
                                         std::string& why) {
    return open(items, log, std::move(options)).value_or_why(why);
  }
  FrontDoor(const FrontDoor&) = delete;
  FrontDoor& operator=(const FrontDoor&) = delete;
  /// Stops. By then every submitted request must have been answered (check). So first call stop(),
  /// and then stop a service that answers late.
  ~FrontDoor();

  /// The first address of a port's name, with its real port. Length 0 if it is off.
  const host::SocketAddress& tcp() const { return tcp_; }
  const host::SocketAddress& udp() const { return udp_; }
  const host::SocketAddress& http() const { return http_address_; }
  const host::SocketAddress& resp() const { return resp_; }
  const host::SocketAddress& memcache() const { return memcache_; }
  /// As `ready tcp=127.0.0.1:1111 udp=127.0.0.1:5555 http=off`, and ` resp=…` and ` memcache=…` if
  /// they are open.
  std::string ready_line() const;

  /// The content of /metrics and /status. From any thread, if `more_figures` allows it.
  std::vector<host::Metric> metrics() const;
  std::vector<host::Metric> figures() const { return metrics(); }  // its name in release 0.2.0

  /// Whether the store refused to grow when it was last asked. From any thread.
  bool is_store_full() const { return sweeper_->is_store_full(); }
  /// Whether a write would succeed now. From any thread.
  bool healthy() const { return why_unhealthy().empty(); }
  /// From any thread.
  ServerHealth health() const;
  /// Why no write would succeed, in one line. Empty if one would. From any thread.
  std::string why_unhealthy() const { return health().why; }

  // For one thread that watches FrontDoorOptions::health, between start() and stop().

  /// As ServerHealth::is_out. Meanwhile Redis's PING gets the reason.
  void set_out(bool is_out) { server_.is_out = is_out; }
  /// Answers the complete requests of Redis's and memcached's clients, and closes their TCP
  /// connections. Then their libraries look for another server. Subscribers of Sentinel's channels
  /// stay.
  void dismiss_clients();
  /// The same, but only for clients that were connected at the last dismissal.
  void dismiss_earlier_clients();
  /// As dismiss_clients(), but it drops the requests that have not begun, and no subscriber stays.
  void cut_off_clients();
  /// For Sentinel's discovery. As health(), but a replica offers nothing while an unusable
  /// certificate keeps new clients from its Redis port.
  ServerHealth redis_health() const;
  const host::Endpoint& announced() const { return options_.announce; }
  void set_sentinel_view(SentinelView view) { server_.sentinels.set_view(std::move(view)); }
  void publish_switch(MasterSwitch change) { server_.sentinels.publish(std::move(change)); }

  /// See AccessPolicy::reload(). From any thread.
  Result<> reload() { return access_.reload(); }

  /// Starts the threads. Throws std::system_error if the system refuses one.
  void start();
  /// Accepts no new connections, answers the complete requests that have arrived, and ends the
  /// threads when the clients have the answers. Takes drain_patience at most. Requests that have
  /// not begun after half of that time are dropped.
  void stop();

 private:
  struct Worker;  // a loop with its connections and its UDP sockets

  FrontDoor(Service& items, host::Log& log, FrontDoorOptions options);
  Result<> open_workers();
  Result<> open_ports();
  Result<> open_memcache();
  Result<> open_memcache_udp();
  Result<> open_udp();
  Result<> open_http();
  /// Leaves where it is in `address`. A port that is off is no error.
  Result<> listen(const host::Endpoint& where, Protocol protocol, host::SocketAddress& address);
  void open_info();
  std::vector<const LoopCounters*> loop_counters() const;
  void dismiss_up_to(std::uint64_t connection);

  Service& items_;
  host::Log& log_;
  const FrontDoorOptions options_;
  Occupancy occupancy_;
  commands::Server server_;
  std::unique_ptr<RedisInfo> info_;
  AccessPolicy access_{{.password = options_.password,
                        .security = options_.security,
                        .tls_ports = options_.tls_ports,
                        .credentials = options_.credentials,
                        .open_port_warnings = options_.open_port_warnings,
                        .on_warning = options_.on_warning},
                       log_};
  std::vector<std::unique_ptr<Worker>> workers_;
  std::vector<std::unique_ptr<TcpServer>> listeners_;
  std::unique_ptr<ExpirySweeper> sweeper_;
  host::SocketAddress tcp_;
  host::SocketAddress udp_;
  host::SocketAddress http_address_;
  host::SocketAddress resp_;
  host::SocketAddress memcache_;
  std::vector<std::thread> threads_;
  std::uint64_t last_id_at_dismissal_ = 0;
};

}  // namespace kv::sockets
