#include "common/os/process/port_argument.h"

#include <memory>
#include <string>
#include <utility>

#include "common/core/check.h"

namespace kv::host {
namespace {

Error conflict_with(const std::string& flag) {
  return {"PORT: the port is given twice: leave out this argument, or " + flag};
}

Result<> use_for_sockets(const Flags& flags, const Endpoint& port, ServerFlags& target) {
  if (target.tcp.off && target.udp.off) {
    return Error{"PORT: this argument sets the port of TCP and UDP, but both are off"};
  }
  for (const auto& [flag, endpoint] : {std::pair{"--tcp", &target.tcp}, {"--udp", &target.udp}}) {
    if (endpoint->off) {
      continue;
    }
    if (flags.was_given(flag) && *endpoint != port) {
      return conflict_with(flag);
    }
    *endpoint = port;
  }
  return {};
}

Result<> use_for_rpc(const Flags& flags, const Endpoint& port, ServerFlags& target) {
  if (flags.was_given("--rpc") && target.rpc != port) {
    return conflict_with("--rpc");
  }
  target.rpc = port;
  target.tcp.port = flags.was_given("--tcp") ? target.tcp.port : 0;
  target.udp.port = flags.was_given("--udp") ? target.udp.port : 0;
  return {};
}

}  // namespace

void add_port_argument(Flags& flags, Phase phase, ServerFlags& target) {
  check(phase <= Phase::rpc);
  const auto port = std::make_shared<Endpoint>(endpoint_off);
  flags.add_optional(
      "PORT",
      [port](std::string_view text) {
        return text == "off" ? Error{"'off' is not a port: give a number from 0 to 65535"}
                             : assign(*port, read_endpoint(text));
      },
      phase == Phase::sockets
          ? "serves TCP and UDP on this port; also HOST:PORT"
          : "serves RPC on this port; also HOST:PORT. TCP and UDP then default to free ports");
  const auto use = phase == Phase::sockets ? use_for_sockets : use_for_rpc;
  flags.finally([&flags, &target, port, use] {
    target.has_port_argument = !port->off;
    return port->off ? Result<>{} : use(flags, *port, target);
  });
}

}  // namespace kv::host
