#include "common/client/program/client_arguments.h"

#include <algorithm>
#include <cstdint>
#include <memory>

#include "common/core/joined.h"
#include "common/core/transformed.h"

namespace kv::client {
namespace {

constexpr const char* server_forms = "write HOST PORT, HOST:PORT or HOST:PORT,HOST:PORT";

std::vector<std::string> split_at_commas(std::string_view text) {
  std::vector<std::string> parts;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(',', begin), text.size());
    parts.emplace_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  return parts;
}

/// A bare IPv6 address has two colons at least.
bool has_port(std::string_view server) {
  return server.contains("]:") || std::ranges::count(server, ':') == 1;
}

/// A number alone is a port of this machine.
bool lacks_port(std::string_view server) {
  return server.ends_with(']') ||
         (!server.contains(':') &&
          server.find_first_not_of("0123456789 ") != std::string_view::npos);
}

Result<> add_each_port(const std::string& name, std::string_view ports,
                       std::vector<host::Endpoint>& servers) {
  if (name.empty() || name == "[]") {
    return Error{std::string{"a host is empty: "} + server_forms};
  }
  const std::string bracketed = name.starts_with('[') ? name : "[" + name + "]";
  for (const std::string& port : split_at_commas(ports)) {
    const auto number = host::read_number(port, {.least = 1, .most = UINT16_MAX});
    if (!number) {
      return Error{"PORT: " + number.error().message};
    }
    const auto server = host::read_endpoint(bracketed + ":" + std::to_string(*number));
    if (!server) {
      return server.error();
    }
    servers.push_back(*server);
  }
  return {};
}

}  // namespace

Result<std::vector<host::Endpoint>> read_servers(std::string_view hosts, std::string_view port) {
  const std::vector<std::string> names = split_at_commas(hosts);
  if (port.empty()) {
    const auto bare = std::ranges::find_if(names, lacks_port);
    return bare == names.end() ? host::read_endpoints(hosts)
                               : Error{"'" + *bare + "' has no port: " + server_forms};
  }
  if (std::ranges::any_of(names, has_port)) {
    return Error{"argument '" + std::string{port} + "' is one too many: " + server_forms};
  }
  std::vector<host::Endpoint> read;
  for (const std::string& name : names) {
    if (const Result<> added = add_each_port(name, port, read); !added) {
      return added.error();
    }
  }
  return read;
}

void add_server_arguments(host::Flags& flags, std::vector<host::Endpoint>& servers) {
  struct Typed {
    std::string hosts;
    std::vector<std::string> rest;
  };
  const auto typed = std::make_shared<Typed>();
  flags.add_positional("HOST", typed->hosts,
                       "a name or address, or HOST:PORT[,HOST:PORT…] in the order to try them");
  flags.add_rest("PORT", typed->rest, "the server's port, if HOST has none");
  flags.finally([typed, &servers]() -> Result<> {
    if (typed->rest.size() > 1) {
      return Error{"argument '" + typed->rest[1] + "' is one too many: " + server_forms};
    }
    return host::assign(servers,
                        read_servers(typed->hosts, typed->rest.empty() ? "" : typed->rest[0]));
  });
}

std::string names_of(const std::vector<host::Endpoint>& servers) {
  return joined(transformed(servers, [](const auto& server) { return to_text(server); }), ",");
}

}  // namespace kv::client
