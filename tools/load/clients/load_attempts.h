// The RPC side of a recorded run: each client's connection, with one attempt under way. The run
// decides when and where to repeat an operation, so an attempt ends at its first failure.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "common/client/transport.h"
#include "phase2_rpc/client/rpc_client.h"
#include "tools/load/load_plan.h"

namespace kv::load {

/// For one thread. Clients are numbered from 0.
class RpcAttempts {
 public:
  /// `plan` must outlive this.
  explicit RpcAttempts(const Plan& plan);
  explicit RpcAttempts(Plan&&) = delete;

  /// Connects to the plan's endpoint number `target`, unless the client has a connection.
  void start(std::uint32_t index, std::size_t target, const Command& command);

  /// Waits up to `longest` for an event, and handles all that are ready.
  void wait(Nanoseconds longest);

  /// The outcome of the client's attempt, once, if it has ended.
  std::optional<client::CallResult> take(std::uint32_t index);

  /// Closes the connection. True if the client's last attempt may have been executed.
  bool close(std::uint32_t index);

  /// Connections that a client made after its first one, since the last call.
  std::uint64_t take_reconnects();

 private:
  struct Connection {
    Verb verb = Verb::get;
    std::optional<rpc::CallResult> ended;
    bool is_unreachable = false;
    bool may_have_run = false;
    bool was_connected = false;
    bool is_counted = false;
    std::unique_ptr<rpc::RpcClient> stub;  // the last member, since its callbacks use the others
  };

  void connect(Connection& connection, std::size_t target);

  const Plan& plan_;
  const std::shared_ptr<rpc::RpcLoop> loop_;
  std::vector<Connection> connections_;
  std::uint64_t reconnects_ = 0;
};

}  // namespace kv::load
