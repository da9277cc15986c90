// One thread's loop on a completion queue of gRPC: calls of bytes, timers, and tasks of other
// threads.
#pragma once

#include <grpcpp/alarm.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <functional>
#include <string>
#include <unordered_set>

#include "common/core/bytes.h"
#include "common/core/time.h"

namespace kv::etcd {

/// Use it from the thread that runs it, except post().
class CallQueue {
 public:
  using OnReply = std::function<void(const grpc::Status&, ByteView reply)>;

  CallQueue() = default;
  CallQueue(const CallQueue&) = delete;
  CallQueue& operator=(const CallQueue&) = delete;
  ~CallQueue();

  /// Runs until `is_over` holds, and no call or timer is open.
  void run(const std::function<bool()>& is_over);

  /// With `needs_leader`, a member without a leader refuses it at once.
  void call(grpc::GenericStub& member, const std::string& method, const Bytes& request,
            Duration timeout, bool needs_leader, OnReply done);
  void after(Duration delay, std::function<void()> task);
  /// From any thread, while run() can't end.
  void post(std::function<void()> task);
  /// Ends all open calls soon.
  void cancel_calls();

 private:
  struct Pending;
  struct Call;
  struct Timer;

  grpc::CompletionQueue queue_;
  std::unordered_set<grpc::ClientContext*> calls_;
  std::size_t timers_ = 0;
};

}  // namespace kv::etcd
