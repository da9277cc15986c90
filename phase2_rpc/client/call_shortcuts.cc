// Three cheaper ways to make a call: on the caller's own thread, from a callback, and one-way.
#include <optional>
#include <stdexcept>
#include <tuple>
#include <utility>

#include "common/os/clock.h"
#include "phase2_rpc/client/rpc_client_stub.h"

namespace kv::rpc {

// --- on the caller's thread, without a thread switch ---------------------------------------------

CallResult RpcClient::call_on_this_thread(Request&& request, Duration timeout) {
  // The callback of another call may destroy this client meanwhile.
  const std::shared_ptr<RpcLoop> loop = loop_;
  const std::shared_ptr<ClientStub> stub = stub_;
  Instant now = host::run_now();
  if (stub->connector().was_unwatched(now)) {
    loop->io().poll();  // the connection may have ended, or a ping may need an answer
    now = host::run_now();
  }
  if (timeout <= Duration::zero()) {
    return timeout_not_positive();
  }
  std::optional<CallResult> ended;
  stub->inbox().suppress_wakeup();
  stub->submit(now, std::move(request), timeout,
               [&](CallResult&& result) { ended = std::move(result); });
  stub->drain_inbox();
  while (!ended) {  // not run_until(): another call's exception must not end this wait
    loop->runner().run_one();
  }
  return std::move(*ended);
}

void RpcClient::drive(const std::function<bool()>& until) {
  if (stub_->is_loop_thread()) {
    throw std::logic_error{"a callback must not call drive()"};
  }
  loop_->run_until(until);
}

// --- from a callback, without a lock or an allocation --------------------------------------------

Request* RpcClient::request_in_callback() {
  return stub_->inbox().request_in_callback(*stub_);
}

CallNumber RpcClient::call_in_callback(Duration timeout, Done done) {
  if (timeout <= Duration::zero()) {
    deliver_result(done, timeout_not_positive());
    return 0;
  }
  const Instant now = host::run_now();
  std::unique_ptr<PendingCall> pending = stub_->inbox().take_filled();
  pending->begin(now, timeout, std::move(done), stub_->options().back_off);
  const CallNumber number = pending->number;
  return stub_->try_start_directly(now, pending) ? number
                                                 : stub_->inbox().submit(std::move(pending));
}

bool ClientStub::try_start_directly(Instant now, std::unique_ptr<PendingCall>& call) {
  if (!connector_.takes_calls()) {
    return false;
  }
  ClientConnection& connection = connector_.current();
  connection.write_early();
  CallResult refusal;  // the call goes through the inbox instead, and start() reports a refusal
  if (!try_send(now, call, refusal)) {
    return false;
  }
  connection.count_unsent_call();
  count_new_call();
  return true;
}

// --- one-way, without an answer ------------------------------------------------------------------

bool RpcClient::notify(Request request) {
  auto pending = std::make_unique<PendingCall>(*stub_, std::move(request));
  pending->one_way = true;
  return stub_->inbox().submit(std::move(pending)) != 0;
}

void ClientStub::start_one_way(Instant now, const PendingCall& call) {
  if (connector_.is_closing()) {
    return;
  }
  count_new_call();
  if (connector_.takes_calls()) {
    CallResult refusal;  // a one-way call may be lost, so the caller is not told
    std::ignore = connector_.current().core().notify(now, call.outgoing(), refusal);
  } else {
    connector_.connect();  // this call is dropped, but the next one may find a connection
  }
}

}  // namespace kv::rpc
