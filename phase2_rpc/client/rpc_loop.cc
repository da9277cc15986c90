#include "phase2_rpc/client/rpc_loop.h"

#include <stdexcept>
#include <string>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>

#include "common/core/bounded_time.h"
#include "phase2_rpc/callbacks.h"
#include "phase2_rpc/transport/loop_runner.h"
#include "phase2_rpc/transport/owned_thread.h"

namespace kv::rpc {

struct RpcLoop::Impl {
  Impl(Drive its_drive, Duration its_spin)
      : drive(its_drive), io(1), runner(io, its_spin), work(boost::asio::make_work_guard(io)) {}

  const Drive drive;
  boost::asio::io_context io;
  LoopRunner runner;
  // Keeps the loop running while there is nothing to do.
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work;
  OwnedThread thread;
  host::CreatorProcess creator;       // with Drive::caller, the last one that has run the loop
  std::shared_ptr<Impl> forked_self;  // so that a child never closes its parent's connections
  bool abandoned = false;             // the RpcLoop is destroyed
};

RpcLoop::RpcLoop(Drive drive, Duration spin) : impl_(std::make_shared<Impl>(drive, spin)) {
  if (drive == Drive::own_thread) {
    impl_->thread.start([impl = impl_] { impl->runner.run(); });
  }
}

RpcLoop::~RpcLoop() {
  if (is_left_in_parent()) {
    impl_->forked_self = impl_;
  } else {
    impl_->abandoned = true;
    impl_->io.stop();
    impl_->thread.finish();
  }
}

RpcLoop::Drive RpcLoop::drive() const {
  return impl_->drive;
}

void RpcLoop::require_caller_drive(const char* function) const {
  if (impl_->drive != Drive::caller) {
    throw std::logic_error{std::string{function} + " needs Drive::caller"};
  }
}

bool RpcLoop::is_left_in_parent() const {
  return !impl_->creator.is_this();
}

void RpcLoop::run_until(const std::function<bool()>& until) {
  require_caller_drive("running an RPC loop");
  const std::shared_ptr<Impl> impl = impl_;  // a callback may destroy this object
  impl->creator = {};
  ExceptionRelay relay;
  while (!impl->abandoned && !until()) {
    impl->runner.run_one();
    relay.rethrow_if_any();
  }
  relay.rethrow_if_any();  // until() may have run callbacks too
}

void RpcLoop::run_some(Duration longest) {
  require_caller_drive("running an RPC loop");
  const std::shared_ptr<Impl> impl = impl_;  // a callback may destroy this object
  impl->creator = {};
  ExceptionRelay relay;
  impl->io.run_one_for(bounded(longest));
  impl->io.poll();
  relay.rethrow_if_any();
}

boost::asio::io_context& RpcLoop::io() {
  return impl_->io;
}

LoopRunner& RpcLoop::runner() {
  if (impl_->drive == Drive::caller) {
    impl_->creator = {};
  }
  return impl_->runner;
}

}  // namespace kv::rpc
