#include "tools/cluster/faults/fault_proxy.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "common/core/check.h"
#include "tools/cluster/faults/fault_proxy_pipe.h"

namespace kv::cluster {
namespace {

/// A socket that has the port and does not listen, so the kernel refuses connections. Closed on
/// failure. SO_REUSEPORT lets the next such socket take the port over without a gap. A program that
/// asks for any free port never gets it.
host::Descriptor hold_port(std::uint16_t port) {
  host::Descriptor socket{::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  const int on = 1;
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const auto enable = [&](int level, int option) {
    return ::setsockopt(socket.number(), level, option, &on, sizeof on) == 0;
  };
  // The search for a free port must not share one, so the first socket gets the option last.
  const bool is_held =
      socket.open() && (port == 0 || enable(SOL_SOCKET, SO_REUSEPORT)) &&
      ::bind(socket.number(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
      enable(SOL_SOCKET, SO_REUSEPORT) && enable(IPPROTO_TCP, TCP_NODELAY);
  return is_held ? std::move(socket) : host::Descriptor{};
}

}  // namespace

Result<std::unique_ptr<FaultProxy>> FaultProxy::open(host::EventLoop& loop, std::uint32_t nodes,
                                                     std::uint64_t seed) {
  std::unique_ptr<FaultProxy> proxy{new FaultProxy{loop, seed}};
  for (std::uint32_t from = 1; from <= nodes; ++from) {
    for (std::uint32_t to = 1; to <= nodes; ++to) {
      if (from == to) {
        continue;
      }
      host::Descriptor socket = hold_port(0);
      if (!socket.open()) {
        return Error{std::string{"no port for the links' proxy: "} + std::strerror(errno)};
      }
      const std::uint16_t port = host::address_of(socket.number()).port();
      proxy->add_listener({{from}, {to}}, std::move(socket), port);
    }
  }
  return proxy;
}

FaultProxy::FaultProxy(host::EventLoop& loop, std::uint64_t seed) : loop_(loop), random_(seed) {}

FaultProxy::~FaultProxy() = default;

std::uint16_t FaultProxy::port(Link link) const {
  const auto found =
      std::ranges::find(listeners_, link, [](const auto& each) { return each->link; });
  check(found != listeners_.end());
  return (*found)->port;
}

/// A socket's path must be short, so it names the folder by a descriptor.
Result<> FaultProxy::listen_in(const std::string& folder, const std::string& name, Link link) {
  const host::Descriptor directory{::open(folder.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC)};
  const std::string path = "/proc/self/fd/" + std::to_string(directory.number()) + "/" + name;
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  ::unlink(address.sun_path);
  host::Descriptor socket{::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  if (::bind(socket.number(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
      ::listen(socket.number(), SOMAXCONN) != 0) {
    return Error{folder + "/" + name + ": " + std::strerror(errno)};
  }
  Listener& listener = add_listener(link, std::move(socket), 0);
  listener.event = loop_.watch<&Listener::take>(listener.socket, listener);
  return {};
}

FaultProxy::Listener& FaultProxy::add_listener(Link link, host::Descriptor socket,
                                               std::uint16_t port) {
  lines_[link];
  return *listeners_.emplace_back(
      std::make_unique<Listener>(Listener{this, link, std::move(socket), nullptr, port}));
}

/// Replicas give a leader up at once when its port refuses. A port that can't change now, for lack
/// of descriptors, is tried again at the next call. Until then it resets what it accepts.
void FaultProxy::adjust_ports() {
  for (const auto& listener : listeners_) {
    const Link link = listener->link;
    if (listener->port == 0) {
      continue;
    }
    const bool listens = targets_.contains(link.to) || lines_.at(link).silent > 0 ||
                         lines_.at({link.to, link.from}).silent > 0;
    if (listens && !listener->event && ::listen(listener->socket.number(), SOMAXCONN) == 0) {
      listener->event = loop_.watch<&Listener::take>(listener->socket, *listener);
    } else if (!listens && listener->event) {
      if (host::Descriptor refusing = hold_port(listener->port); refusing.open()) {
        listener->event.reset();
        listener->socket = std::move(refusing);
      }
    }
  }
}

void FaultProxy::set_target(NodeId node, const host::SocketAddress& address) {
  targets_[node] = address;
  adjust_ports();
}

void FaultProxy::clear_target(NodeId node) {
  targets_.erase(node);
  adjust_ports();
}

void FaultProxy::accept(const Listener& listener) {
  host::Descriptor near{
      ::accept4(listener.socket.number(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC)};
  // Clients give up on a cut connection after a while and open another one.
  std::erase_if(pipes_, [](const auto& pipe) { return pipe->abandoned(); });
  if (!near.open() || pipes_.size() >= connections_max) {
    return;
  }
  pipes_.push_back(std::make_unique<ProxyPipe>(*this, listener.link, std::move(near)));
  pipes_.back()->advance();
  sweep();
}

void FaultProxy::cut(Link link, Cut how) {
  Line& line = lines_.at(link);
  ++(how == Cut::silent ? line.silent : line.reset);
  refresh(link);
}

void FaultProxy::heal(Link link, Cut how) {
  Line& line = lines_.at(link);
  std::uint32_t& cuts = how == Cut::silent ? line.silent : line.reset;
  cuts -= cuts > 0 ? 1 : 0;
  refresh(link);
}

void FaultProxy::slow(Link link, Duration delay) {
  lines_.at(link).delay += delay;
}

void FaultProxy::hasten(Link link, Duration delay) {
  Line& line = lines_.at(link);
  line.delay -= std::min(delay, line.delay);
}

void FaultProxy::heal_all() {
  weather_ = calm;
  for (auto& [link, line] : lines_) {
    line = Line{};
  }
  adjust_ports();
  for (const auto& pipe : pipes_) {
    pipe->advance();
  }
  sweep();
}

bool FaultProxy::whole(Link link) const {
  const Line& line = lines_.at(link);
  return line.silent == 0 && line.reset == 0;
}

std::size_t FaultProxy::cut_links() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(lines_, [this](const auto& each) { return !whole(each.first); }));
}

void FaultProxy::refresh(Link link) {
  adjust_ports();
  for (const auto& pipe : pipes_) {
    if (pipe->uses(link)) {
      pipe->advance();
    }
  }
  sweep();
}

void FaultProxy::sweep() {
  std::erase_if(pipes_, [](const auto& pipe) { return pipe->over(); });
}

Duration FaultProxy::draw_delay(Link link) {
  Duration delay = lines_.at(link).delay + random_.between(weather_.delay.low, weather_.delay.high);
  if (weather_.loss.ppm > 0 && random_.below(1'000'000) < weather_.loss.ppm) {
    delay += resend_time;
  }
  if (weather_.late.ppm > 0 && random_.below(1'000'000) < weather_.late.ppm) {
    delay += random_.between(Duration{}, weather_.late_by);
  }
  return delay;
}

}  // namespace kv::cluster
