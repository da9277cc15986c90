// Serves --http while a replica loads its data, so that no supervisor restarts the replica
// meanwhile. /livez answers 200, and /healthz, /metrics and /status answer 503.
#pragma once

#include <memory>
#include <thread>

#include "common/os/net/event_loop.h"
#include "common/os/process/server_flags.h"
#include "common/os/sockets/credentials.h"
#include "server/http/http_server.h"

namespace kv::server {

/// The pages are served on a separate thread. Destroy this object before the front door (the
/// server's client ports) opens the same port.
class StartupPages {
 public:
  /// Does nothing if the kernel picks the port, because nobody knows that port before the `ready`
  /// line. Also does nothing if the port can't be opened: the server reports that later, when it
  /// opens its client ports.
  StartupPages(const host::ServerFlags& server, const host::Credentials& credentials);
  StartupPages(const StartupPages&) = delete;
  StartupPages& operator=(const StartupPages&) = delete;
  ~StartupPages();

 private:
  std::unique_ptr<host::EventLoop> loop_;
  std::unique_ptr<HttpServer> http_;
  std::thread thread_;
};

}  // namespace kv::server
