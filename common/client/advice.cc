#include "common/client/advice.h"

#include <fmt/format.h>

#include <array>

namespace kv::client {
namespace {

struct ProtocolWords {
  std::string_view name;
  std::string_view flag;  // in a server's flags and ready line, and in the client's name
  std::string_view default_port;
};

constexpr std::array protocol_words{ProtocolWords{"TCP", "tcp", "1111"},
                                    ProtocolWords{"UDP", "udp", "5555"},
                                    ProtocolWords{"RPC", "rpc", "7111"}};

const ProtocolWords& words_of(Protocol protocol) {
  return protocol_words.at(static_cast<std::size_t>(protocol));
}

/// Empty unless the port is the default of another protocol.
std::string mixed_up_port(Protocol protocol, std::string_view server) {
  const ProtocolWords& own = words_of(protocol);
  const std::string_view port = server.substr(server.rfind(':') + 1);
  for (const ProtocolWords& other : protocol_words) {
    if (other.default_port == port && other.name != own.name) {
      return fmt::format(". {} is the default port for {}_client: try {}", port, other.flag,
                         own.default_port);
    }
  }
  return {};
}

std::string where_the_port_is(Protocol protocol) {
  return fmt::format("the port ({}= in the server's ready line)", words_of(protocol).flag);
}

}  // namespace

std::string advice_no_listener(Protocol protocol, std::string_view server) {
  return fmt::format(
      "Nothing listens there for {}: check {}{}. If it is right, restart that replica (quintet ctl "
      "restart), or start a server (make run)",
      words_of(protocol).name, where_the_port_is(protocol), mixed_up_port(protocol, server));
}

std::string advice_no_route() {
  return "Check the address, the network and firewalls";
}

std::string advice_silent(Protocol protocol, std::string_view server) {
  return fmt::format(
      "{} is {}silent, perhaps paused (Ctrl-Z; fg or quintet ctl resume wakes it), or waiting for "
      "peers that are down or cut off. Otherwise check {}{}",
      server, protocol == Protocol::udp ? "" : "connected but ", where_the_port_is(protocol),
      mixed_up_port(protocol, server));
}

std::string advice_no_greeting(Protocol protocol, std::string_view server) {
  return fmt::format(
      "{} has not spoken {} yet: check {}{}. If it is right, the server is silent, perhaps paused "
      "(Ctrl-Z; fg or quintet ctl resume wakes it)",
      server, words_of(protocol).name, where_the_port_is(protocol),
      mixed_up_port(protocol, server));
}

std::string advice_wrong_port(Protocol protocol) {
  return "Check " + where_the_port_is(protocol);
}

}  // namespace kv::client
