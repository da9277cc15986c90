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

std::string where_the_port_is(Protocol protocol) {
  return fmt::format("the port ({}= in the server's ready line)", words_of(protocol).flag);
}

/// Names the right port if this one is the default of another protocol.
std::string port_to_check(Protocol protocol, std::string_view server) {
  const ProtocolWords& own = words_of(protocol);
  const std::string_view port = server.substr(server.rfind(':') + 1);
  for (const ProtocolWords& other : protocol_words) {
    if (other.default_port == port && other.name != own.name) {
      return fmt::format("the port ({} is for {}_client: try {})", port, other.flag,
                         own.default_port);
    }
  }
  return where_the_port_is(protocol);
}

/// A client can't tell which phase runs.
std::string_view phase_without(Protocol protocol) {
  return protocol == Protocol::rpc ? ". Phase 1 has no RPC; in later phases," : ":";
}

}  // namespace

std::string advice_no_listener(Protocol protocol, std::string_view server) {
  return fmt::format(
      "Nothing listens there for {}{} check {}, or start a server (make run, quintet ctl restart)",
      words_of(protocol).name, phase_without(protocol), port_to_check(protocol, server));
}

std::string advice_no_route() {
  return "Check the address, the network and firewalls";
}

std::string advice_silent(Protocol protocol, std::string_view server) {
  // A port that has accepted a connection is rarely the wrong one.
  return fmt::format(
      "{} is busy or silent, perhaps paused (fg, quintet ctl resume), or in phases 3-5 awaits "
      "replicas (quintet ctl status){}",
      server, protocol == Protocol::udp ? ". Or check " + port_to_check(protocol, server) : "");
}

std::string advice_no_greeting(Protocol protocol, std::string_view server) {
  return fmt::format(
      "{} has not spoken {} yet{} check {}. Or it is silent, perhaps paused (fg, quintet ctl "
      "resume)",
      server, words_of(protocol).name, phase_without(protocol), port_to_check(protocol, server));
}

std::string advice_wrong_port(Protocol protocol) {
  return "Check " + where_the_port_is(protocol);
}

}  // namespace kv::client
