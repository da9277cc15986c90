// The event loop of RPC clients. It has a thread, or runs on its caller's.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "common/core/time.h"
#include "phase2_rpc/transport/spin.h"

namespace boost::asio {
class io_context;
}

namespace kv::rpc {

class LoopRunner;

/// An event loop that several clients may share. It must outlive them.
class RpcLoop {
 public:
  enum class Drive : std::uint8_t {
    own_thread,  // calls from any thread
    caller,      // only call_and_wait() and run_until(), from one thread at a time
  };

  /// `spin` is the longest time that the loop polls before it sleeps; see spin.h.
  explicit RpcLoop(Drive drive, Duration spin = SpinPolicy::spin_default);
  RpcLoop(const RpcLoop&) = delete;
  RpcLoop& operator=(const RpcLoop&) = delete;
  /// In one of the loop's callbacks it returns at once, and the loop ends after that callback.
  ~RpcLoop();

  Drive drive() const;
  /// Throws std::logic_error, which names `function`, unless the drive is Drive::caller.
  void require_caller_drive(const char* function) const;
  /// Whether this is a forked child that has never run the loop itself.
  bool is_left_in_parent() const;

  // If a callback throws, these two finish their event and then throw its exception.

  /// Drive::caller: runs until `until()` is true, which is checked after each event.
  void run_until(const std::function<bool()>& until);
  /// Drive::caller: waits up to `longest` for an event, and handles all that are ready.
  void run_some(Duration longest);

  boost::asio::io_context& io();
  LoopRunner& runner();

 private:
  struct Impl;
  const std::shared_ptr<Impl> impl_;  // the thread that runs the loop owns it too
};

}  // namespace kv::rpc
