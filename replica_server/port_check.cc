#include "replica_server/port_check.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/kv/failure_reason.h"
#include "common/os/net/listen.h"
#include "replica_server/flag_mistakes.h"

namespace kv::rpc {

Result<> check_ports(const host::ServerFlags& server, RpcServer& rpc) {
  std::optional<Error> first;
  std::vector<std::string> taken;  // all of them, so that one correction is enough
  const auto note_failure = [&](const std::string& flag, const Error& error) {
    if (!first) {
      first = error;
    }
    if (reason_in(error.message) == FailureReason::address_is_taken) {
      taken.push_back(flag);
    }
  };
  if (std::string why = server.rpc.off ? "" : rpc.bind(); !why.empty()) {
    if (reason_in(why) == FailureReason::address_is_foreign) {
      why += ". --rpc must be an address of this machine: check it, and --node";
    }
    note_failure("--rpc", Error{std::move(why)});
  }
  for (const auto& [name, place] : {std::pair{"tcp", server.tcp},
                                    {"http", server.http},
                                    {"resp", server.resp},
                                    {"memcache", server.memcache}}) {
    if (place.off) {
      continue;
    }
    if (const auto socket = sockets::listen_tcp(place, name); !socket) {
      note_failure(std::string{"--"} + name, socket.error());
    }
  }
  if (!server.udp.off) {
    if (const auto bound = sockets::bind_udp(server.udp, 1); !bound) {
      note_failure("--udp", bound.error());
    }
  }
  if (!first) {
    return {};
  }
  if (!taken.empty()) {
    first->message += ". " + advice_for_ports(server, taken);
  }
  return *first;
}

}  // namespace kv::rpc
