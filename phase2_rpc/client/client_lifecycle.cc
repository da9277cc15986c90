// The life of an RpcClient: it is created, reports its state, takes calls and cancellations from
// its inbox, and closes.
#include <algorithm>
#include <future>
#include <iterator>
#include <utility>

#include <boost/asio/post.hpp>

#include "common/core/check.h"
#include "common/os/clock.h"
#include "phase2_rpc/client/rpc_client_stub.h"

namespace kv::rpc {

// --- creating ------------------------------------------------------------------------------------

RpcClient::RpcClient(const Options& options, Notice notice)
    : loop_(options.loop ? options.loop : std::make_shared<RpcLoop>(options.drive, options.spin)),
      stub_(std::make_shared<ClientStub>(options, *loop_, std::move(notice))) {}

ClientStub::ClientStub(RpcClient::Options options, RpcLoop& loop, RpcClient::Notice notice)
    : options_(std::move(options)),
      loop_(loop.io()),
      random_(options_.seed),
      waiting_(options_.core),
      timer_(loop_),
      connector_(*this, options_, loop, random_, std::move(notice)),
      inbox_(options_.core.calls_in_flight_max, waiting_,
             [this] { asio::post(loop_, [self = shared_from_this()] { self->drain_inbox(); }); }) {
  options_.loop.reset();  // the loop's operations own the stub, so the stub must not own the loop
}

// --- reporting -----------------------------------------------------------------------------------

const std::string& RpcClient::why_unusable() const {
  return stub_->connector().status().why_unusable;
}

bool RpcClient::connected() const {
  return stub_->connector().status().connected;
}

const Bytes& RpcClient::server_memory() const {
  loop_->require_caller_drive("server_memory()");  // no other thread changes the string
  return stub_->connector().status().server_memory;
}

const std::optional<Error>& RpcClient::last_failure() const {
  loop_->require_caller_drive("last_failure()");  // no other thread changes it
  return stub_->connector().status().last_failure;
}

ClientCountsAll RpcClient::counts() const {
  return stub_->counts();
}

ClientCountsAll ClientStub::counts() const {
  return {.started = started_,
          .retried = retried_,
          .connected = connector_.status().hellos,
          .answers_unasked = connector_.status().answers_unasked,
          .retried_in_doubt = retried_in_doubt_};
}

// --- taking up calls -----------------------------------------------------------------------------

bool ClientStub::drain_inbox() {
  CallInbox::Calls arrived;
  std::vector<CallNumber> cancelled;
  inbox_.take(arrived, cancelled);
  if (arrived.empty() && cancelled.empty()) {
    return false;
  }
  if (!cancelled.empty()) {
    cancel(cancelled, arrived);
  }
  const Instant now = host::run_now();
  connector_.detect_hang_up(now);
  for (auto& next : arrived) {
    std::unique_ptr<PendingCall> call = std::move(next);
    if (call->one_way) {
      start_one_way(now, *call);
    } else if (connector_.is_closing()) {
      call->end_as_closing();
    } else {
      start(now, std::move(call));
    }
  }
  connector_.flush();
  arm_timer();
  return true;
}

// --- cancelling ----------------------------------------------------------------------------------

void RpcClient::cancel(CallNumber number) {
  stub_->inbox().cancel(number);
}

void ClientStub::cancel(std::vector<CallNumber>& numbers, CallInbox::Calls& arrived) {
  std::ranges::sort(numbers);
  const auto is_cancelled = [&](const PendingCall& call) {
    return std::ranges::binary_search(numbers, call.number);
  };
  // Remove all unsent calls before the first callback runs, because a callback may start calls.
  const auto first = std::stable_partition(arrived.begin(), arrived.end(),
                                           [&](const auto& call) { return !is_cancelled(*call); });
  WaitingCalls::List unsent(std::make_move_iterator(first), std::make_move_iterator(arrived.end()));
  arrived.erase(first, arrived.end());
  unsent.splice(unsent.end(), waiting_.take_if(is_cancelled));
  for (const auto& call : unsent) {
    call->fail(Code::cancelled, "the caller gave up");
  }
  connector_.cancel_calls(numbers);
}

// --- closing -------------------------------------------------------------------------------------

RpcClient::~RpcClient() {
  if (loop_->is_left_in_parent()) {
    return;
  }
  if (loop_->drive() == Drive::caller || stub_->is_loop_thread()) {
    stub_->close();
    return;
  }
  std::promise<void> closed;
  asio::post(loop_->io(), [&] {
    stub_->close();
    closed.set_value();
  });
  closed.get_future().wait();
}

void ClientStub::close() {
  connector_.close();
  for (const auto& call : waiting_.take_if([](const PendingCall&) { return true; })) {
    call->end_as_closing();
  }
  while (drain_inbox()) {  // the callbacks may have started calls, which must end too
  }
  check(waiting_.empty());  // a closing client neither starts nor retries a call
  timer_.cancel();
}

}  // namespace kv::rpc
