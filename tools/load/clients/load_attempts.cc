#include "tools/load/clients/load_attempts.h"

#include <utility>

#include "common/wire/log_events.h"
#include "phase2_rpc/console/rpc_transport.h"

namespace kv::load {

RpcAttempts::RpcAttempts(const Plan& plan)
    : plan_(plan),
      loop_(std::make_shared<rpc::RpcLoop>(rpc::RpcLoop::Drive::caller)),
      connections_(plan.clients) {}

void RpcAttempts::connect(Connection& connection, std::size_t target) {
  const rpc::RpcClient::Options options{.servers = {plan_.target.endpoints[target]},
                                        .loop = loop_,
                                        .connect_timeout = plan_.attempt_timeout,
                                        .tls = plan_.access.security.tls,
                                        .waits_for_hello = true,
                                        .password = plan_.access.password};
  connection.is_counted = false;
  connection.stub =
      std::make_unique<rpc::RpcClient>(options, [&connection](Level, std::string_view fields) {
        connection.is_unreachable |=
            fields.starts_with(wire::event_field(wire::Event::rpc_unreachable));
      });
}

void RpcAttempts::start(std::uint32_t index, std::size_t target, const Command& command) {
  Connection& connection = connections_[index];
  if (!connection.stub) {
    connect(connection, target);
  }
  connection.verb = command.verb;
  connection.is_unreachable = false;
  rpc::Request request = rpc::request_of(command);
  request.safety = rpc::Safety::never;  // the run must know of each attempt that may be executed
  connection.stub->call(std::move(request), rpc::RpcClient::timeout_max,
                        [&connection](rpc::CallResult&& result) {
                          connection.may_have_run = result.executed != rpc::Executed::no;
                          connection.ended = std::move(result);
                        });
}

void RpcAttempts::wait(Nanoseconds longest) {
  loop_->run_some(std::chrono::duration_cast<Duration>(longest));
}

std::optional<client::CallResult> RpcAttempts::take(std::uint32_t index) {
  Connection& connection = connections_[index];
  if (connection.stub->connected() && !std::exchange(connection.is_counted, true)) {
    reconnects_ += std::exchange(connection.was_connected, true) ? 1 : 0;
  }
  const std::optional<rpc::CallResult> ended = std::exchange(connection.ended, std::nullopt);
  if (!ended) {
    if (!connection.is_unreachable) {
      return std::nullopt;
    }
    return client::not_sent("cannot connect: " +
                            connection.stub->last_failure().value_or(Error{}).message);
  }
  client::CallResult result = rpc::outcome_of(connection.verb, *ended);
  if (ended->code == rpc::Code::unavailable) {
    result.why = "lost: " + ended->why;
  }
  return result;
}

bool RpcAttempts::close(std::uint32_t index) {
  Connection& connection = connections_[index];
  connection.stub.reset();  // ends an open call
  connection.ended.reset();
  return connection.may_have_run;
}

std::uint64_t RpcAttempts::take_reconnects() {
  return std::exchange(reconnects_, 0);
}

}  // namespace kv::load
