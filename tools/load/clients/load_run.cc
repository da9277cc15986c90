#include "tools/load/clients/load_run.h"

#include <utility>

#include "tools/load/clients/load_rpc.h"
#include "tools/load/clients/load_tcp.h"
#include "tools/load/clients/load_udp.h"
#include "tools/load/load_record.h"

namespace kv::load {
namespace {

template <typename Kind, typename... Arguments>
Result<std::unique_ptr<Load>> make_connected(Arguments&&... arguments) {
  auto load = std::make_unique<Kind>(std::forward<Arguments>(arguments)...);
  if (const Result<> connected = load->connect_all(); !connected) {
    return connected.error();
  }
  return load;
}

Result<> may_send_password(const Plan& plan) {
  if (plan.access.password.empty()) {
    return {};
  }
  for (const host::Endpoint& server : plan.target.endpoints) {
    const auto addresses = host::resolve(server, SOCK_STREAM, host::Purpose::connect);
    if (!addresses) {
      return addresses.error();
    }
    for (const host::SocketAddress& address : *addresses) {
      if (Result<> allowed = plan.access.may_reach(address); !allowed) {
        return allowed;
      }
    }
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<Load>> connect_load(const Plan& plan) {
  if (const Result<> allowed = may_send_password(plan); !allowed) {
    return allowed.error();
  }
  if (plan.target.transport == Transport::rpc && plan.history.empty()) {
    return make_connected<RpcLoad>(plan);
  }
  auto addresses = resolve_all(plan.target);
  if (!addresses) {
    return addresses.error();
  }
  Descriptor epoll = make_epoll();
  if (!epoll.open()) {
    return Error{errno_text("cannot make an epoll instance")};
  }
  if (!plan.history.empty()) {
    return make_connected<RecordLoad>(plan, std::move(epoll), std::move(*addresses));
  }
  if (plan.target.transport == Transport::tcp) {
    return make_connected<TcpLoad>(plan, std::move(epoll), std::move(*addresses));
  }
  return make_connected<UdpLoad>(plan, std::move(epoll), std::move(*addresses));
}

}  // namespace kv::load
