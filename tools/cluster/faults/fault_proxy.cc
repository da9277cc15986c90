#include "tools/cluster/faults/fault_proxy.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "common/core/check.h"
#include "phase1_sockets/listen.h"
#include "tools/cluster/faults/fault_proxy_pipe.h"

namespace kv::cluster {

Result<std::unique_ptr<FaultProxy>> FaultProxy::open(sockets::EventLoop& loop, std::uint32_t nodes,
                                                     std::uint64_t seed) {
  std::unique_ptr<FaultProxy> proxy{new FaultProxy{loop, seed}};
  for (std::uint32_t from = 1; from <= nodes; ++from) {
    for (std::uint32_t to = 1; to <= nodes; ++to) {
      if (from == to) {
        continue;
      }
      auto socket = sockets::listen_tcp({.host = "127.0.0.1", .port = 0});
      if (!socket) {
        return socket.error();
      }
      proxy->add_listener({{from}, {to}}, std::move(*socket));
    }
  }
  return proxy;
}

FaultProxy::FaultProxy(sockets::EventLoop& loop, std::uint64_t seed) : loop_(loop), random_(seed) {}

FaultProxy::~FaultProxy() = default;

std::uint16_t FaultProxy::port(Link link) const {
  const auto found =
      std::ranges::find(listeners_, link, [](const auto& each) { return each->link; });
  check(found != listeners_.end());
  return host::address_of((*found)->socket.number()).port();
}

/// A socket's path must be short, so it names the folder by a descriptor.
Result<> FaultProxy::listen_in(const std::string& folder, const std::string& name, Link link) {
  const host::Descriptor place{::open(folder.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC)};
  const std::string path = "/proc/self/fd/" + std::to_string(place.number()) + "/" + name;
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  ::unlink(address.sun_path);
  host::Descriptor socket{::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  if (::bind(socket.number(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
      ::listen(socket.number(), SOMAXCONN) != 0) {
    return Error{folder + "/" + name + ": " + std::strerror(errno)};
  }
  add_listener(link, std::move(socket));
  return {};
}

void FaultProxy::add_listener(Link link, host::Descriptor socket) {
  auto listener = std::make_unique<Listener>(Listener{this, link, std::move(socket), nullptr});
  listener->event = loop_.watch<&Listener::take>(listener->socket, *listener);
  lines_[link];
  listeners_.push_back(std::move(listener));
}

void FaultProxy::set_target(NodeId node, const host::SocketAddress& address) {
  targets_[node] = address;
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
