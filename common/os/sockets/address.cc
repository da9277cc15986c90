#include "common/os/sockets/address.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <charconv>
#include <cstring>
#include <memory>
#include <system_error>
#include <thread>
#include <utility>

#include "common/core/check.h"
#include "common/core/mutex.h"
#include "common/os/clock.h"
#include "common/os/process/blocked_signals.h"
#include "common/os/process/descriptor.h"

namespace kv::host {
namespace {

constexpr std::size_t host_bytes_max = 255;  // the longest DNS name

Result<Endpoint> endpoint_of(std::string_view host, std::string_view port) {
  unsigned value = 0;
  const char* end = port.data() + port.size();
  const auto result = std::from_chars(port.data(), end, value);
  if (port.empty() || result.ptr != end || result.ec == std::errc::invalid_argument) {
    return Error{"'" + std::string{port} + "' is not a port: give a number from 0 to 65535"};
  }
  if (result.ec != std::errc{} || value > 65535) {
    return Error{"port " + std::string{port} + " is out of range, 0 to 65535"};
  }
  return Endpoint{
      .host = std::string{host}, .port = static_cast<std::uint16_t>(value), .off = false};
}

/// Splits `[IPv6]:PORT`, `HOST:PORT` or `PORT`.
Result<> split(std::string_view text, std::string_view& host, std::string_view& port) {
  if (text.starts_with('[')) {
    const auto close = text.find("]:");
    if (close == std::string_view::npos) {
      return Error{"'" + std::string{text} + "' should be [IPv6]:PORT"};
    }
    host = text.substr(1, close - 1);
    port = text.substr(close + 2);
  } else if (const auto colon = text.find(':'); colon == std::string_view::npos) {
    port = text;
    return {};
  } else {
    host = text.substr(0, colon);
    port = text.substr(colon + 1);
    if (port.contains(':')) {
      return Error{"'" + std::string{text} + "' is ambiguous: write IPv6 as [ADDRESS]:PORT"};
    }
  }
  if (host.empty()) {
    return Error{"'" + std::string{text} + "' has no host before the port"};
  }
  if (host.size() > host_bytes_max) {
    return Error{"the host has more than " + std::to_string(host_bytes_max) + " bytes"};
  }
  return {};
}

/// "%eth0". A link-local address can't be reached without it. Empty for other addresses.
std::string zone_of(const sockaddr_in6& address) {
  if (address.sin6_scope_id == 0) {
    return {};
  }
  char name[IF_NAMESIZE];
  const bool named = if_indextoname(address.sin6_scope_id, name) != nullptr;
  return "%" + (named ? std::string{name} : std::to_string(address.sin6_scope_id));
}

/// A ready line may show a wildcard. As a destination it means this machine, as in the kernel.
void replace_wildcard_by_loopback(SocketAddress& address) {
  if (!is_wildcard(address)) {
    return;
  }
  if (address.family() == AF_INET) {
    reinterpret_cast<sockaddr_in*>(&address.storage)->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return;
  }
  in6_addr& host = reinterpret_cast<sockaddr_in6*>(&address.storage)->sin6_addr;
  host.s6_addr32[3] = htonl(IN6_IS_ADDR_V4MAPPED(&host) ? INADDR_LOOPBACK : 1);
}

std::string why_unresolved(const Endpoint& endpoint, const std::string& reason) {
  return "cannot resolve host '" + endpoint.host + "': " + reason;
}

}  // namespace

Result<Endpoint> read_endpoint(std::string_view text) {
  if (text == "off") {
    return endpoint_off;
  }
  std::string_view host = "127.0.0.1";
  std::string_view port;
  const Result<> parted = split(text, host, port);
  return parted ? endpoint_of(host, port) : parted.error();
}

std::string to_text(const Endpoint& endpoint) {
  if (endpoint.off) {
    return "off";
  }
  const bool brackets = endpoint.host.contains(':');
  return (brackets ? "[" + endpoint.host + "]" : endpoint.host) + ":" +
         std::to_string(endpoint.port);
}

std::uint16_t SocketAddress::port() const {
  if (family() == AF_INET6) {
    return ntohs(reinterpret_cast<const sockaddr_in6*>(&storage)->sin6_port);
  }
  return ntohs(reinterpret_cast<const sockaddr_in*>(&storage)->sin_port);
}

std::string to_text(const SocketAddress& address) {
  char text[INET6_ADDRSTRLEN] = "?";
  if (address.family() == AF_INET6) {
    const auto* in6 = reinterpret_cast<const sockaddr_in6*>(&address.storage);
    inet_ntop(AF_INET6, &in6->sin6_addr, text, sizeof text);
    return "[" + std::string{text} + zone_of(*in6) + "]:" + std::to_string(address.port());
  }
  const auto* in = reinterpret_cast<const sockaddr_in*>(&address.storage);
  inet_ntop(AF_INET, &in->sin_addr, text, sizeof text);
  return std::string{text} + ":" + std::to_string(address.port());
}

bool is_loopback(const SocketAddress& address) {
  if (address.family() == AF_INET) {
    const auto* const v4 = reinterpret_cast<const sockaddr_in*>(address.get());
    return ntohl(v4->sin_addr.s_addr) >> 24 == 127;
  }
  const auto* const v6 = reinterpret_cast<const sockaddr_in6*>(address.get());
  return IN6_IS_ADDR_LOOPBACK(&v6->sin6_addr) ||
         (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr) && v6->sin6_addr.s6_addr[12] == 127);
}

bool is_wildcard(const SocketAddress& address) {
  if (address.family() == AF_INET) {
    const auto* const v4 = reinterpret_cast<const sockaddr_in*>(address.get());
    return v4->sin_addr.s_addr == INADDR_ANY;
  }
  const auto* const v6 = reinterpret_cast<const sockaddr_in6*>(address.get());
  return IN6_IS_ADDR_UNSPECIFIED(&v6->sin6_addr) ||
         (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr) && v6->sin6_addr.s6_addr32[3] == INADDR_ANY);
}

Result<std::vector<SocketAddress>> resolve(const Endpoint& endpoint, int socket_type,
                                           Purpose purpose) {
  check(!endpoint.off);
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = socket_type;
  hints.ai_flags = AI_NUMERICSERV | (purpose == Purpose::listen ? AI_PASSIVE : 0);
  addrinfo* list = nullptr;
  const int error =
      getaddrinfo(endpoint.host.c_str(), std::to_string(endpoint.port).c_str(), &hints, &list);
  if (error != 0) {
    return Error{
        why_unresolved(endpoint, error == EAI_SYSTEM ? std::strerror(errno) : gai_strerror(error))};
  }
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner{list, freeaddrinfo};
  std::vector<SocketAddress> addresses;
  for (const addrinfo* entry = list; entry != nullptr; entry = entry->ai_next) {
    SocketAddress address;
    check(entry->ai_addrlen <= sizeof address.storage);
    std::memcpy(&address.storage, entry->ai_addr, entry->ai_addrlen);
    address.length = entry->ai_addrlen;
    if (purpose == Purpose::connect) {
      replace_wildcard_by_loopback(address);
    }
    addresses.push_back(address);
  }
  return addresses;
}

void resolve_apart(const Endpoint& endpoint, int socket_type, AddressesFound found) {
  const BlockedSignals blocked;  // signals are for the caller's threads
  const auto shared = std::make_shared<AddressesFound>(std::move(found));
  try {
    std::thread{[endpoint, socket_type, shared] {
      if (auto addresses = resolve(endpoint, socket_type, Purpose::connect)) {
        (*shared)(std::move(*addresses), {});
      } else {
        (*shared)({}, addresses.error().message);
      }
    }}.detach();
  } catch (const std::system_error& error) {
    (*shared)({}, why_unresolved(endpoint, "no thread for it: " + error.code().message()));
  }
}

struct AddressSearch::Found {
  Descriptor done{eventfd(0, EFD_CLOEXEC)};  // readable when the result is there
  Mutex mutex;
  std::vector<SocketAddress> addresses QUINTET_GUARDED_BY(mutex);
  std::string why QUINTET_GUARDED_BY(mutex);
};

AddressSearch::AddressSearch(const Endpoint& endpoint, int socket_type)
    : found_(std::make_shared<Found>()),
      why_(why_unresolved(endpoint, "no name server has answered in time")) {
  if (!found_->done.open()) {
    why_ = why_unresolved(endpoint, "too many open files");
    return;
  }
  resolve_apart(endpoint, socket_type,
                [found = found_](std::vector<SocketAddress> addresses, std::string why) {
                  const MutexLock lock{found->mutex};
                  found->addresses = std::move(addresses);
                  found->why = std::move(why);
                  check(eventfd_write(found->done.number(), 1) == 0);
                });
}

bool AddressSearch::wait(Instant deadline, int stop) {
  while (found_->done.open()) {
    pollfd entries[] = {{.fd = found_->done.number(), .events = POLLIN, .revents = 0},
                        {.fd = stop, .events = POLLIN, .revents = 0}};
    const Duration left = std::max(deadline - run_now(), Duration::zero());
    const timespec timeout = timespec_of(left);
    const int count = ppoll(entries, 2, &timeout, nullptr);
    if (entries[0].revents != 0) {
      const MutexLock lock{found_->mutex};
      addresses_ = found_->addresses;
      why_ = found_->why;
      return true;
    }
    if (count > 0 || left == Duration::zero()) {
      return false;
    }
  }
  return true;
}

SocketAddress address_of(int socket) {
  SocketAddress address;
  socklen_t length = sizeof address.storage;
  if (getsockname(socket, reinterpret_cast<sockaddr*>(&address.storage), &length) == 0) {
    address.length = length;
  }
  return address;
}

}  // namespace kv::host
