#include "server/http/http_server.h"

#include <event2/event.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <list>
#include <utility>
#include <vector>

#include "common/core/check.h"
#include "common/os/clock.h"
#include "common/os/guest/forks.h"
#include "common/os/net/event_loop.h"
#include "common/os/net/listen.h"
#include "common/os/net/tcp_peer.h"
#include "common/os/process/descriptor.h"
#include "common/os/sockets/tls_pipe.h"

namespace kv::server {
namespace {

host::EventPointer new_event(event_base* base, int socket, short what, event_callback_fn call,
                             void* self) {
  host::EventPointer made{event_new(base, socket, what, call, self)};
  check(made != nullptr);  // it can only fail without memory
  return made;
}

void start_timer(const host::EventPointer& timer, Duration after) {
  const timeval time = host::timeval_of(after);
  check(event_add(timer.get(), &time) == 0);
}

}  // namespace

struct HttpServer::Door final : HttpServer {
  Door(event_base* loop, std::vector<host::Descriptor> sockets,
       std::shared_ptr<boost::asio::ssl::context> encryption, HttpPages what,
       const HttpLimits& bounds);

  host::SocketAddress address() const override {
    return host::address_of(listeners.front().number());
  }
  int connections() const override { return static_cast<int>(open.size()); }
  void drain(std::function<void()> done) override;

  bool start_accepting();
  void accept_one(int listener);
  void evict_if_full(bool needs_reserve);
  void close(const Connection& connection);
  void sweep();

  event_base* const base;
  const std::shared_ptr<boost::asio::ssl::context> tls;  // null: plain HTTP
  const HttpPages pages;
  const HttpLimits limits;
  std::vector<host::Descriptor> listeners;
  std::vector<host::EventPointer> accept_events;  // one for each listener
  std::list<Connection> open;                     // the oldest first
  host::EventPointer tick;
  std::function<void()> drained;
};

/// Reads one request, sends the answer and its FIN, and drops input until the client closes.
/// An earlier close could destroy the page (tcp_peer.h).
struct HttpServer::Connection {
  Connection(Door& owner, host::Descriptor accepted)
      : door{owner},
        socket{std::move(accepted)},
        tls{door.tls ? std::make_unique<host::TlsPipe>(*door.tls, host::TlsSide::server) : nullptr},
        readable{new_event(door.base, socket.number(), EV_READ | EV_PERSIST, on_event, this)},
        writable{new_event(door.base, socket.number(), EV_WRITE, on_event, this)},
        deadline{new_event(door.base, -1, 0, on_event, this)} {}
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection() { host::discard_unread(socket.number()); }

  static void on_event(evutil_socket_t, short what, void* self) {
    auto& connection = *static_cast<Connection*>(self);
    if ((what & EV_TIMEOUT) != 0 || !connection.receive() || !connection.send()) {
      connection.door.close(connection);
    }
  }

  /// Returns false if the socket has failed.
  bool receive() {
    std::array<char, std::size_t{16} * 1024> bytes;
    const ssize_t got = ::recv(socket.number(), bytes.data(), bytes.size(), 0);
    if (got < 0) {
      return errno == EAGAIN || errno == EINTR;
    }
    had_input = true;
    if (got == 0) {
      has_received_fin = true;
      event_del(readable.get());
      finish({});
    } else if (!finished) {
      take({bytes.data(), static_cast<std::size_t>(got)});
    }
    return true;
  }

  void take(ByteView bytes) {
    bool more_may_come = true;
    if (tls) {
      more_may_come = tls->decrypt(bytes, request).has_value() && !tls->input_ended();
      tls->take_output(output);
    } else {
      request += bytes;
    }
    const std::optional<Bytes> answer = answer_http(request, door.pages, door.limits);
    if (answer || !more_may_come) {
      finish(answer ? ByteView{*answer} : ByteView{});
    }
  }

  /// Appends the last output, unless that was done before.
  void finish(ByteView answer) {
    if (std::exchange(finished, true)) {
      return;
    }
    if (!tls) {
      output += answer;
    } else if (tls->encrypt(answer, output)) {
      tls->end_output(output);
    }
  }

  /// Returns false if the connection is over.
  bool send() {
    if (sent < output.size()) {
      const ssize_t taken =
          ::send(socket.number(), output.data() + sent, output.size() - sent, MSG_NOSIGNAL);
      if (taken < 0 && errno != EAGAIN) {
        return false;
      }
      sent += taken < 0 ? 0 : static_cast<std::size_t>(taken);
    }
    if (sent < output.size()) {
      return event_add(writable.get(), nullptr) == 0;
    }
    if (finished && !std::exchange(is_lingering, true)) {
      ::shutdown(socket.number(), SHUT_WR);
    }
    return !has_received_fin;
  }

  bool is_page_delivered() const { return is_lingering && host::is_delivered(socket.number()); }
  bool uses_reserve() const { return !host::is_for_clients(socket.number()); }

  Door& door;
  const host::Descriptor socket;
  const std::unique_ptr<host::TlsPipe> tls;  // null: plain HTTP
  const host::EventPointer readable;
  const host::EventPointer writable;
  const host::EventPointer deadline;
  Bytes request;
  Bytes output;
  std::size_t sent = 0;       // this many bytes of the output are sent
  bool finished = false;      // the output is complete
  bool is_lingering = false;  // the output and the FIN are sent
  bool has_received_fin = false;
  bool had_input = false;  // input came since the last sweep
};

HttpServer::Door::Door(event_base* loop, std::vector<host::Descriptor> sockets,
                       std::shared_ptr<boost::asio::ssl::context> encryption, HttpPages what,
                       const HttpLimits& bounds)
    : base{loop},
      tls{std::move(encryption)},
      pages{std::move(what)},
      limits{bounds},
      listeners{std::move(sockets)} {
  const auto on_accept = [](evutil_socket_t listener, short, void* self) {
    static_cast<Door*>(self)->accept_one(listener);
  };
  for (const host::Descriptor& listener : listeners) {
    host::close_on_fork(listener.number());
    accept_events.push_back(
        new_event(base, listener.number(), EV_READ | EV_PERSIST, on_accept, this));
  }
  const auto on_tick = [](evutil_socket_t, short, void* self) {
    static_cast<Door*>(self)->sweep();
  };
  tick = new_event(base, -1, EV_PERSIST, on_tick, this);
  start_timer(tick, limits.sweep_interval);
}

bool HttpServer::Door::start_accepting() {
  return std::ranges::all_of(accept_events, [](const host::EventPointer& accept_event) {
    return event_add(accept_event.get(), nullptr) == 0;
  });
}

void HttpServer::Door::accept_one(int listener) {
  host::Descriptor socket{::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC)};
  if (!socket.open()) {
    if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
      // accept() would fail again and again, so the listeners pause until the next sweep.
      for (const host::EventPointer& accept_event : accept_events) {
        event_del(accept_event.get());
      }
    }
    return;
  }
  evict_if_full(!host::is_for_clients(socket.number()));
  const Connection& connection = open.emplace_back(*this, std::move(socket));
  start_timer(connection.deadline, limits.connection_deadline);
  if (event_add(connection.readable.get(), nullptr) != 0) {
    close(connection);
  }
}

/// At a limit, closes a connection that has its page, or else the oldest.
void HttpServer::Door::evict_if_full(bool needs_reserve) {
  const bool scarce = needs_reserve &&
                      std::ranges::count_if(open, &Connection::uses_reserve) >= limits.reserved_max;
  if (!scarce && std::ssize(open) < limits.connections_max) {
    return;
  }
  const auto helps = [scarce](const Connection& one) { return !scarce || one.uses_reserve(); };
  auto found = std::ranges::find_if(
      open, [&helps](const Connection& one) { return helps(one) && one.is_page_delivered(); });
  found = found != open.end() ? found : std::ranges::find_if(open, helps);
  if (found != open.end()) {
    open.erase(found);
  }
}

void HttpServer::Door::close(const Connection& connection) {
  open.remove_if([&connection](const Connection& one) { return &one == &connection; });
}

void HttpServer::Door::sweep() {
  open.remove_if([](Connection& one) {
    return one.is_page_delivered() && !std::exchange(one.had_input, false);
  });
  start_accepting();  // if it fails, the next sweep tries again
  if (drained && open.empty()) {
    std::exchange(drained, nullptr)();
  }
}

void HttpServer::Door::drain(std::function<void()> done) {
  accept_events.clear();
  listeners.clear();
  open.remove_if([](Connection& one) {
    const bool works = one.receive();
    one.finish({});
    return !works || !one.send();
  });
  drained = std::move(done);
  start_timer(tick, host::stop_check_interval);
  sweep();
}

Result<std::unique_ptr<HttpServer>> HttpServer::listen(
    event_base* base, const host::Endpoint& endpoint, HttpPages pages, const HttpLimits& limits,
    std::shared_ptr<boost::asio::ssl::context> tls) {
  auto sockets = host::listen_tcp_all(endpoint, "http");
  if (!sockets) {
    return sockets.error();
  }
  auto door =
      std::make_unique<Door>(base, std::move(*sockets), std::move(tls), std::move(pages), limits);
  if (!door->start_accepting()) {
    return Error{std::string{"cannot watch the http port: "} + std::strerror(errno)};
  }
  return door;
}

}  // namespace kv::server
