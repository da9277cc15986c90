// The HTTP pages for operators: /metrics (Prometheus), /status (JSON), /healthz and /livez.
//
// We don't use libevent's evhttp. It can't be drained at a shutdown. It also closes connections
// that have unread input, and the reset that follows can destroy the answer.
//
// This server is small: it has only GET and HEAD, and each connection closes after its answer. A
// connection has one deadline from accept to close, so slow clients can't hold it. At the limit, a
// new connection replaces the oldest one, so silent clients can't block others. It also has
// reserved descriptors that clients of other ports don't get.
#pragma once

#include <functional>
#include <memory>

#include "common/core/result.h"
#include "common/os/sockets/address.h"
#include "common/os/sockets/tls.h"
#include "server/http/http_answer.h"

struct event_base;

namespace kv::server {

/// Use it on its loop's thread. Its destruction closes the listeners and all connections.
class HttpServer {
 public:
  /// Fails if the endpoint can't be used. The endpoint must not be off.
  /// `tls` comes from host::open_tls(). It is null for plain HTTP.
  static Result<std::unique_ptr<HttpServer>> listen(
      event_base* base, const host::Endpoint& endpoint, HttpPages pages,
      const HttpLimits& limits = {}, std::shared_ptr<boost::asio::ssl::context> tls = {});

  HttpServer() = default;
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;
  virtual ~HttpServer() = default;

  /// Returns its first address. Don't call it after drain().
  virtual host::SocketAddress address() const = 0;
  virtual int connections() const = 0;
  /// Stops accepting, answers what has arrived, and calls `done` when every client has its page.
  virtual void drain(std::function<void()> done) = 0;

 private:
  struct Connection;
  struct Door;
};

}  // namespace kv::server
