#include "common/os/sockets/announced_address.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>
#include <string>

namespace kv::host {
namespace {

bool is_wildcard_host(const std::string& host) {
  SocketAddress address;
  auto* const v4 = reinterpret_cast<sockaddr_in*>(&address.storage);
  auto* const v6 = reinterpret_cast<sockaddr_in6*>(&address.storage);
  if (::inet_pton(AF_INET, host.c_str(), &v4->sin_addr) == 1) {
    v4->sin_family = AF_INET;
  } else if (::inet_pton(AF_INET6, host.c_str(), &v6->sin6_addr) == 1) {
    v6->sin6_family = AF_INET6;
  } else {
    return false;
  }
  return is_wildcard(address);
}

bool may_be_in_host(char letter) {
  return (letter >= '0' && letter <= '9') || (letter >= 'a' && letter <= 'z') ||
         (letter >= 'A' && letter <= 'Z') || std::string_view{".-_:%"}.contains(letter);
}

}  // namespace

Result<Endpoint> read_announced_address(std::string_view text) {
  const bool has_port = text.contains(':') && !text.ends_with(']');
  auto endpoint = read_endpoint(std::string{text} + (has_port ? "" : ":0"));
  if (!endpoint) {
    return endpoint;
  }
  if (!std::ranges::all_of(endpoint->host, may_be_in_host) ||
      endpoint->host.find_first_not_of("0123456789") == std::string::npos) {
    return Error{"'" + std::string{text} + "' should be HOST or HOST:PORT"};
  }
  if (is_wildcard_host(endpoint->host) || (has_port && endpoint->port == 0)) {
    return Error{"no client can connect to " + std::string{text}};
  }
  return endpoint;
}

}  // namespace kv::host
