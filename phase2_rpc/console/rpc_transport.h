// The console's transport over RPC.
#pragma once

#include <memory>
#include <string>

#include "common/client/transport.h"
#include "phase2_rpc/client/rpc_client.h"

namespace kv::rpc {

/// Converts a command to a call of the store's methods, or a ping to server.health, with its
/// origin.
Request request_of(const Command& command);

/// Converts a call's result for the console.
client::CallResult outcome_of(Verb verb, const CallResult& result);

class RpcTransport final : public client::Transport {
 public:
  /// `servers` is the name for people. Call check_usable() before use. The transport runs the
  /// client's loop itself, whatever `options` say. `stop`: see end_signal.h.
  RpcTransport(const RpcClient::Options& options, std::string servers, client::EventSink& events,
               int stop = -1);

  client::CallResult call(const Command& command, Duration timeout) override;
  client::CallResult try_call(const Command& command, Duration timeout) override;
  std::string memory() const override { return client_.server_memory(); }
  std::string server() const override { return "rpc " + servers_; }
  Result<> check_usable() const {
    return client_.why_unusable().empty() ? Result<>{} : Error{client_.why_unusable()};
  }

 private:
  client::CallResult perform(const Command& command, Duration timeout, Duration start_timeout);
  CallResult await(Request request, Duration timeout, Duration start_timeout);
  bool is_refused() const;
  std::string advice() const;

  client::EventSink& events_;
  int stop_;
  bool unreachable_ = false;  // a connection could not be made during this call
  std::shared_ptr<RpcLoop> loop_;
  RpcClient client_;
  std::string servers_;
};

}  // namespace kv::rpc
