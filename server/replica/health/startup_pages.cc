#include "server/replica/health/startup_pages.h"

#include <utility>

#include "common/os/process/thread_name.h"

namespace kv::server {

StartupPages::StartupPages(const host::ServerFlags& server, const host::Credentials& credentials) {
  if (server.http.off || server.http.port == 0) {
    return;
  }
  auto loop = host::EventLoop::open();
  if (!loop) {
    return;
  }
  loop_ = std::move(*loop);
  HttpPages pages;
  pages.why_unhealthy = [] {
    return "this replica is starting: it loads its snapshot and replays its journal";
  };
  auto http = HttpServer::listen(loop_->base(), server.http, std::move(pages), {},
                                 server.tls_ports.http ? credentials.server_tls() : nullptr);
  if (!http) {
    return;
  }
  http_ = std::move(*http);
  thread_ = std::thread{[this] {
    host::name_this_thread("startup pages");
    loop_->run();
  }};
}

StartupPages::~StartupPages() {
  if (thread_.joinable()) {
    loop_->post([this] { loop_->stop(); });
    thread_.join();
  }
}

}  // namespace kv::server
