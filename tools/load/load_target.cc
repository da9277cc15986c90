#include "tools/load/load_target.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "common/os/flags.h"

namespace kv::load {
namespace {

struct Scheme {
  std::string_view name;
  Dialect dialect;
  Transport transport;
};

constexpr std::array schemes = {
    Scheme{"line", Dialect::line, Transport::tcp},
    Scheme{"udp", Dialect::line, Transport::udp},
    Scheme{"rpc", Dialect::line, Transport::rpc},
    Scheme{"resp", Dialect::resp, Transport::tcp},
    Scheme{"memcache", Dialect::memcache, Transport::tcp},
    Scheme{"memcache-udp", Dialect::memcache, Transport::udp},
    Scheme{"echo", Dialect::echo, Transport::tcp},
    Scheme{"echo-udp", Dialect::echo, Transport::udp},
};

}  // namespace

Result<Target> read_target(std::string_view text) {
  const std::size_t slashes = text.find("://");
  const std::string_view name = text.substr(0, std::min(slashes, text.size()));
  const auto* const scheme = std::ranges::find(schemes, name, &Scheme::name);
  if (slashes == std::string_view::npos || scheme == schemes.end()) {
    return Error{fmt::format("write SCHEME://HOST:PORT[,HOST:PORT...], where SCHEME is one of {}",
                             joined(transformed(schemes, &Scheme::name), ", "))};
  }
  // A repeated --target names its scheme each time.
  std::string addresses{text.substr(slashes + 3)};
  const std::string again = fmt::format(",{}://", name);
  for (std::size_t at = addresses.find(again); at != std::string::npos;
       at = addresses.find(again)) {
    addresses.replace(at, again.size(), ",");
  }
  if (addresses.contains("://")) {
    return Error{fmt::format("all targets of a run must have the same scheme, here {}", name)};
  }
  auto endpoints = host::read_endpoints(addresses);
  if (!endpoints) {
    return endpoints.error();
  }
  return Target{scheme->dialect, scheme->transport, std::move(*endpoints)};
}

std::string to_text(const Target& target) {
  const auto* const scheme = std::ranges::find_if(schemes, [&](const Scheme& candidate) {
    return candidate.dialect == target.dialect && candidate.transport == target.transport;
  });
  std::string text{scheme == schemes.end() ? "?" : scheme->name};
  std::string_view separator = "://";
  for (const host::Endpoint& endpoint : target.endpoints) {
    text.append(separator).append(host::to_text(endpoint));
    separator = ",";
  }
  return text;
}

}  // namespace kv::load
