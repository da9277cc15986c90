// The inside of an RpcClient. The stub decides what happens to a call, and other objects move it:
//
//   RpcClient ─> CallInbox ─> ClientStub ─> Connector ─> ClientConnection ─> the socket
//   any thread   changes      waits and     dials and    ├ ClientCore: frames, CallTable, KeepAlive
//                threads      retries       reconnects   └ SocketStream: TLS
//
// A call has one owner at a time: the inbox, the stub's waiting calls, or a connection's CallTable.
// The owner that ends the call runs its callback, so the callback runs exactly once.
//
// Only for files that include Asio.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "phase2_rpc/client/call_inbox.h"
#include "phase2_rpc/client/connector.h"
#include "phase2_rpc/client/pending_call.h"
#include "phase2_rpc/client/rpc_client.h"

namespace kv::rpc {

/// Only the loop's thread uses the stub, except where a comment allows more. A shared loop may
/// outlive the RpcClient, so every operation on the loop holds a shared_ptr to the stub.
class ClientStub : public std::enable_shared_from_this<ClientStub> {
 public:
  ClientStub(RpcClient::Options options, RpcLoop& loop, RpcClient::Notice notice);

  // The life of a call (rpc_client.cc):

  /// Any thread may call this. `timeout` must be positive.
  CallNumber submit(Instant now, Request&& request, Duration timeout, Done&& done);
  void start(Instant now, std::unique_ptr<PendingCall> call);
  void send_waiting(Instant now);
  /// Call this after every event that may have added a deadline.
  void arm_timer();

  // Shortcuts (call_shortcuts.cc):

  /// Sends a call from a callback. Returns false, and leaves `call` alone, if it can't leave now.
  bool try_start_directly(Instant now, std::unique_ptr<PendingCall>& call);
  void start_one_way(Instant now, const PendingCall& call);

  // Taking up, cancelling and closing (client_lifecycle.cc):

  /// Starts and cancels the calls that have arrived. Returns false if the inbox was empty.
  bool drain_inbox();
  /// Closes the connections, and ends all calls as cancelled.
  void close();

  // Any thread may call these. The inbox and the connector state their own rules.

  Connector& connector() { return connector_; }
  CallInbox& inbox() { return inbox_; }
  const RpcClient::Options& options() const { return options_; }
  bool is_loop_thread() const { return loop_.get_executor().running_in_this_thread(); }
  ClientCountsAll counts() const;

 private:
  void send(Instant now, std::unique_ptr<PendingCall> call);
  /// These two take `call` if they return true.
  bool try_send(Instant now, std::unique_ptr<PendingCall>& call, CallResult& refusal);
  bool try_retry(std::unique_ptr<PendingCall>& call, const CallResult& result,
                 const Bytes& server_memory);
  void on_attempt_ended(std::unique_ptr<PendingCall> call, CallResult&& result,
                        const ClientCore& core);
  void on_timer();
  /// Cancels the calls with these numbers, also those in `arrived`, which have not started yet.
  void cancel(std::vector<CallNumber>& numbers, CallInbox::Calls& arrived);
  void count_new_call() {
    ++started_;
    retry_budget_.called();
  }

  RpcClient::Options options_;
  asio::io_context& loop_;
  Random random_;
  WaitingCalls waiting_;
  RetryBudget retry_budget_;
  asio::steady_timer timer_;
  Instant timer_due_ = never;
  Connector connector_;
  CallInbox inbox_;
  std::atomic<std::uint64_t> started_{0};
  std::atomic<std::uint64_t> retried_{0};
  std::atomic<std::uint64_t> retried_in_doubt_{0};
};

}  // namespace kv::rpc
