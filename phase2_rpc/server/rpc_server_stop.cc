// The end of an RpcServer. Its loops end themselves when the last connection closes, or at the
// deadline. So a stop needs no thread that waits for it, and a handler may ask for one.
#include <algorithm>

#include <boost/asio/post.hpp>

#include "common/core/bounded_time.h"
#include "phase2_rpc/server/rpc_server_impl.h"

namespace kv::rpc {

/// Runs on the loop that accepts, so every other loop gets its last connection before the go-away.
void RpcServer::Impl::stop_accepting() {
  if (!accepts) {
    return;
  }
  for (Listener& listener : listeners) {
    accept_waiting(listener);           // their calls are refused; a reset would leave them unknown
    boost::system::error_code ignored;  // it is closed in any case
    listener.acceptor.close(ignored);
    listener.retry_timer.cancel();
  }
  for (auto& context : contexts) {
    asio::post(context->loop, [&context = *context] {
      context.each([](ServerConnection& connection) { connection.go_away(); });
    });
  }
  accepts = false;
  if (connections == 0) {
    close_loops();
  }
}

/// Runs on the loop that accepts, after stop_accepting().
void RpcServer::Impl::close_at(std::chrono::steady_clock::time_point deadline) {
  LoopContext& context = *contexts.front();
  if (context.closed || deadline >= context.stop_timer.expiry()) {
    return;
  }
  context.stop_timer.expires_at(deadline);
  context.stop_timer.async_wait([this](boost::system::error_code cancelled) {
    if (!cancelled) {
      close_loops();
    }
  });
}

/// Makes each loop close its connections. Then it is out of work, and its thread ends.
void RpcServer::Impl::close_loops() {
  for (auto& context : contexts) {
    asio::post(context->loop, [this, &context = *context] { close_all(context); });
  }
}

void RpcServer::Impl::close_all(LoopContext& context) {
  context.closed = true;
  context.each([](ServerConnection& connection) { connection.close({}); });
  context.timer.cancel();
  context.stop_timer.cancel();
}

void RpcServer::Impl::join() {
  for (auto& context : contexts) {
    context->thread.finish();
    context->shared.gate->shut();
  }
}

RpcServer::Impl::LoopContext* RpcServer::Impl::context_of_this_thread() const {
  const auto found = std::ranges::find_if(contexts, [](const auto& context) {
    return context->loop.get_executor().running_in_this_thread();
  });
  return found == contexts.end() ? nullptr : found->get();
}

/// Whether this thread runs one of our loops, or works elsewhere on one of our calls.
bool RpcServer::Impl::is_in_callback() const {
  const auto* const path =
      dynamic_cast<const AnswerGate::Path*>(Dispatcher::path_served_by_this_thread());
  const auto has_path = [path](const auto& context) {
    return path != nullptr && path->leads_through(*context->shared.gate);
  };
  return context_of_this_thread() != nullptr || std::ranges::any_of(contexts, has_path);
}

void RpcServer::dismiss_clients() {
  for (auto& context : impl_->contexts) {
    asio::post(context->loop, [&context = *context] {
      context.shared.clients_dismissed = true;
      context.each([](ServerConnection& connection) {
        if (connection.is_of_a_client()) {
          connection.go_away();
        }
      });
    });
  }
}

void RpcServer::begin_stop() {
  if (impl_->has_started_here()) {
    asio::post(impl_->contexts.front()->loop, [&impl = *impl_] { impl.stop_accepting(); });
  }
}

void RpcServer::stop(Duration timeout) {
  Impl& impl = *impl_;
  if (!impl.has_started_here()) {
    return;
  }
  const bool may_wait = !impl.is_in_callback();
  const auto deadline = std::chrono::steady_clock::now() + bounded(timeout);
  asio::post(impl.contexts.front()->loop, [&impl, deadline] {
    impl.stop_accepting();
    impl.close_at(deadline);
  });
  if (may_wait) {
    const MutexLock lock{impl.mutex};
    impl.join();
  }
}

RpcServer::~RpcServer() {
  Impl& impl = *impl_;
  if (!impl.has_started_here()) {
    return;
  }
  stop(Duration::zero());
  if (Impl::LoopContext* const own = impl.context_of_this_thread()) {
    // This loop continues after the destructor, so it must start no further callback. It may be the
    // loop that accepts, so the others can't wait for it to close them.
    impl.abandoned = true;
    own->closed = true;
    own->each([](ServerConnection& connection) { connection.go_away(); });
    impl.close_loops();
  }
  const MutexLock lock{impl.mutex};
  impl.join();
}

}  // namespace kv::rpc
