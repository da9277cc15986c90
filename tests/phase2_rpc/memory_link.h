// Connects a client core and a dispatcher in memory: an RPC connection without sockets or threads.
#pragma once

#include <memory>

#include "phase2_rpc/client/client_core.h"
#include "phase2_rpc/server/dispatcher.h"
#include "phase2_rpc/server/server_core.h"

namespace kv::rpc {

/// Use it from one thread. Handlers that answer later must use the same thread. Answers after the
/// link's end are dropped.
class MemoryLink {
 public:
  MemoryLink(Dispatcher& dispatcher, Instant now, const ClientCore::Options& client = {},
             const ServerCore::Options& server = {})
      : client_(client, now), end_(std::make_shared<ServerEnd>(dispatcher, now, server)) {}

  ClientCore& client() { return client_; }
  ServerCore& server() { return end_->core; }

  /// Passes bytes in both directions until there are none. False if a side refused the other's
  /// bytes.
  bool exchange(Instant now) {
    while (client_.has_output() || end_->core.has_output()) {
      Bytes to_server;
      client_.swap_output(to_server);
      if (!to_server.empty() && !end_->core.feed(now, to_server)) {
        return false;
      }
      Bytes to_client;
      end_->core.swap_output(to_client);
      if (!to_client.empty() && !client_.feed(now, to_client)) {
        return false;
      }
    }
    return true;
  }

 private:
  struct ServerEnd;
  class RespondTo final : public Dispatcher::RespondTo {
   public:
    RespondTo(ServerEnd& end, CallId id) : end_(end), id_(id) {}
    void at_once(const CallResult& result) const override { end_.answer(id_, result); }
    std::shared_ptr<ReturnPath> later() const override { return end_.shared_from_this(); }
    const Caller& caller() const override { return end_.caller; }

   private:
    ServerEnd& end_;
    CallId id_;
  };

  struct ServerEnd final : ServerCore::Calls, ReturnPath, std::enable_shared_from_this<ServerEnd> {
    ServerEnd(Dispatcher& its_dispatcher, Instant now, const ServerCore::Options& options)
        : dispatcher(its_dispatcher), core(options, *this, now) {}
    void on_call(const IncomingCall& call) override {
      dispatcher.dispatch(call, RespondTo{*this, call.id});
    }
    void on_cancel(CallId) override {}
    void answer(CallId id, const CallResult& result) override {
      core.answer(id, result.code, result.executed,
                  result.code == Code::ok ? result.body : result.why);
    }

    Dispatcher& dispatcher;
    ServerCore core;
    Caller caller{.address = "memory", .connection = 1};
  };

  ClientCore client_;
  std::shared_ptr<ServerEnd> end_;
};

}  // namespace kv::rpc
