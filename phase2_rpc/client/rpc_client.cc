// The client stub of Birrell and Nelson, "Implementing Remote Procedure Calls" (1984). This file
// follows one call from the caller to its result:
//
//   call()              the caller has marshalled the arguments, and the call gets a deadline
//   start()             the call is sent at once, or waits for a connection
//   try_send()          the attempt gets a call ID and leaves as a frame
//   on_attempt_ended()  the answer with that ID has come, or the attempt has failed
//   try_retry()         a failed call is sent again, if that is safe
//   on_timer()          overdue calls time out, and retries that are due leave
//
// The paper's protocol runs on datagrams, and retransmits lost packets itself. Here TCP does that,
// so the stub only repeats a call after a lost connection or a refusal.
#include "phase2_rpc/client/rpc_client.h"

#include <algorithm>
#include <future>
#include <optional>
#include <tuple>
#include <utility>

#include "common/core/check.h"
#include "common/os/clock.h"
#include "phase2_rpc/client/rpc_client_stub.h"

namespace kv::rpc {

// --- call and wait -------------------------------------------------------------------------------

/// The caller blocks until the result is there, as in a local procedure call.
CallResult RpcClient::call_and_wait(Request request, Duration timeout) {
  // The loop's thread receives the answers, so it would wait for itself.
  if (stub_->is_loop_thread()) {
    return failure(Code::failed_precondition, Executed::no, "a callback must not wait for a call");
  }
  if (loop_->drive() == Drive::caller) {
    return call_on_this_thread(std::move(request), timeout);
  }
  return call_soon(std::move(request), timeout).get();
}

std::future<CallResult> RpcClient::call_soon(Request request, Duration timeout,
                                             CallNumber& number) {
  auto promise = std::make_shared<std::promise<CallResult>>();
  auto future = promise->get_future();
  if (loop_->drive() == Drive::caller) {  // no other thread would fulfil the promise
    number = 0;
    promise->set_value(
        failure(Code::failed_precondition, Executed::no, "call_soon() needs Drive::own_thread"));
    return future;
  }
  number = call(std::move(request), timeout,
                [promise](CallResult&& result) { promise->set_value(std::move(result)); });
  return future;
}

/// One deadline covers the whole call, with all its retries.
CallNumber RpcClient::call(Request request, Duration timeout, Done done) {
  if (timeout <= Duration::zero()) {
    deliver_result(done, timeout_not_positive());
    return 0;
  }
  if (loop_->drive() == Drive::own_thread && loop_->is_left_in_parent()) {
    deliver_result(done,
                   failure(Code::failed_precondition, Executed::no,
                           "the client belongs to the parent process: make one after fork()"));
    return 0;
  }
  if (Request* const blank = request_in_callback()) {
    *blank = std::move(request);
    return call_in_callback(timeout, std::move(done));
  }
  return stub_->submit(host::run_now(), std::move(request), timeout, std::move(done));
}

CallNumber ClientStub::submit(Instant now, Request&& request, Duration timeout, Done&& done) {
  auto pending = std::make_unique<PendingCall>(*this, std::move(request));
  pending->begin(now, timeout, std::move(done), options_.back_off);
  return inbox_.submit(std::move(pending));  // the loop's thread passes it to start()
}

// --- send ----------------------------------------------------------------------------------------

void ClientStub::start(Instant now, std::unique_ptr<PendingCall> call) {
  check(!call->in_doubt);  // no server has seen the call yet
  count_new_call();
  if (connector_.takes_calls()) {
    send(now, std::move(call));
  } else if (const std::string& why = connector_.status().why_unusable; !why.empty()) {
    call->fail(Code::failed_precondition, why);
  } else if (waiting_.has_space_for(*call)) {
    // The paper binds to a server before the first call. This stub binds when a call needs it.
    waiting_.add(std::move(call));
    connector_.connect();
  } else {
    deliver_result(call->done, too_many_waiting());
  }
}

void ClientStub::send(Instant now, std::unique_ptr<PendingCall> call) {
  CallResult refusal;
  if (!try_send(now, call, refusal)) {
    check(refusal.executed == Executed::no);  // the request has not left this process
    on_attempt_ended(std::move(call), std::move(refusal), connector_.current().core());
  }
}

/// The connection's core gives the attempt a new call ID, notes the ID in its CallTable, and sends
/// it with the request. The server copies the ID into its answer. The table matches the two, so
/// many calls can share the connection, and their answers may come in any order.
bool ClientStub::try_send(Instant now, std::unique_ptr<PendingCall>& call, CallResult& refusal) {
  ClientCore& core = connector_.current().core();
  // The table calls this exactly once, so it owns the call. A unique_ptr here would allocate.
  const auto on_end = [sent = call.get(), &core](CallResult&& result) {
    sent->stub.on_attempt_ended(std::unique_ptr<PendingCall>{sent}, std::move(result), core);
  };
  const std::optional<CallId> id = core.start(now, call->outgoing(), on_end, refusal);
  if (id) {
    std::ignore = call.release();
  }
  return id.has_value();
}

// --- return the result, or retry -----------------------------------------------------------------

/// `result` is the server's answer, or says that the deadline passed or the connection was lost.
void ClientStub::on_attempt_ended(std::unique_ptr<PendingCall> call, CallResult&& result,
                                  const ClientCore& core) {
  if (connector_.is_closing()) {
    call->end_as_closing(result.executed);
    return;
  }
  if (try_retry(call, result, core.server_memory())) {
    return;
  }
  // Even if the server refused this attempt, an earlier attempt may have been executed.
  if (call->in_doubt) {
    result.executed = Executed::maybe;
  }
  deliver_result(call->done, std::move(result));
  inbox_.recycle(std::move(call));
}

/// A client can't tell a lost request from a lost answer. Take a call that adds 10 to a balance of
/// 100. The server stores 110, and the connection breaks before the answer arrives. A blind retry
/// would store 120. So the call carries an origin, the paper's caller and sequence number. The
/// server remembers the origin, and gives the retry the first answer.
bool ClientStub::try_retry(std::unique_ptr<PendingCall>& call, const CallResult& result,
                           const Bytes& server_memory) {
  // A retry must not execute the call twice, unless the method is idempotent.
  const bool server_remembers = call->request.has_origin && !server_memory.empty();
  if (!may_retry(result, call->request.safety, server_remembers)) {
    return false;
  }
  // The caller wants no answer after the deadline.
  const Instant now = host::run_now();
  if (now >= call->deadline) {
    return false;
  }
  // Unlimited retries would add load to a server that is overloaded already.
  if (!retry_budget_.take()) {
    return false;
  }
  ++retried_;
  if (result.executed == Executed::maybe) {
    ++retried_in_doubt_;
    call->record_doubt(server_memory);
  }
  call->retry_at = now + call->back_off.next(random_);
  waiting_.add(std::move(call));
  return true;
}

/// Sends the waiting calls that can leave now, and ends those whose deadline has passed.
void ClientStub::send_waiting(Instant now) {
  const auto is_due = [&](const PendingCall& call) {
    return call.deadline <= now || (connector_.takes(call) && call.retry_at <= now);
  };
  for (auto& call : waiting_.take_if(is_due)) {
    if (connector_.is_closing()) {  // an earlier call's callback has destroyed the client
      call->end_as_closing();
    } else if (call->deadline <= now) {
      call->fail(Code::deadline_exceeded, connector_.why_no_answer());
    } else if (call->needs_same_server() &&
               call->server_memory != connector_.current().core().server_memory()) {
      // A restarted server has forgotten the first attempt, and would execute the call again. The
      // paper detects a restart in the same way, by an identifier that changes with it.
      call->fail(Code::unavailable,
                 "the server that may have executed it is gone, and a retry could repeat it");
    } else {
      send(now, std::move(call));
    }
  }
}

// --- time out ------------------------------------------------------------------------------------

/// One timer serves all calls. It is set to the earliest deadline or retry.
void ClientStub::arm_timer() {
  Instant due = connector_.wake_at(!waiting_.empty());  // includes the calls in flight
  for (const auto& call : waiting_.calls()) {
    due = std::min(due, call->deadline);
    if (connector_.takes(*call)) {
      due = std::min(due, call->retry_at);
    }
  }
  if (due >= timer_due_ || connector_.is_closing()) {
    return;
  }
  timer_due_ = due;
  timer_.expires_at(host::steady_time_of(due));
  timer_.async_wait([self = shared_from_this()](error_code cancelled) {
    if (!cancelled) {
      self->on_timer();
    }
  });
}

void ClientStub::on_timer() {
  timer_due_ = never;
  const Instant now = host::run_now();
  connector_.tick(now);  // ends overdue calls in flight, and probes a silent server
  send_waiting(now);
  if (!waiting_.empty()) {
    connector_.connect();
  }
  connector_.flush();
  arm_timer();
}

}  // namespace kv::rpc
