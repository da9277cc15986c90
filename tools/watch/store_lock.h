// A lock in the store: a key that expires, with a value that only its holder has.
//
// It is the same as Redis's SET NX PX, so both kinds of holders exclude each other. Those that wait
// here take it in the order of their arrival: see lock_queue.h.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/core/time.h"
#include "tools/watch/store_calls.h"

namespace kv::tools {

class LockQueue;

class StoreLock {
 public:
  using Interrupted = StoreCalls::Interrupted;

  /// `store` must outlive it. `holder` is unique. A write keeps the lock for `life`, and so the
  /// place in the queue.
  StoreLock(StoreCalls& store, std::string name, std::string holder, Duration life);
  StoreLock(StoreLock&&) noexcept;
  ~StoreLock();

  /// Waits in the queue and for the lock. Replies ok, with the fencing token as its revision. Else
  /// it leaves the queue, and replies bad_request, or why it has no lock by `until` or at the
  /// interruption. It tells `on_trouble` when the servers begin to fail.
  Reply take(Instant until, const std::function<void(const std::string& why)>& on_trouble = {},
             const Interrupted& interrupted = {});
  /// `conflict`: the lock is lost. `unavailable`: try again.
  Reply renew(Duration timeout, const Interrupted& interrupted = {});
  /// Tries for a moment. `conflict`: the lock was lost before. After other failures it expires.
  Reply release();

  /// When the last successful write was sent. The lock lasts for `life` from then on.
  Instant written_at() const { return written_at_; }

 private:
  Reply try_to_take(Instant until, const Interrupted& interrupted);
  Reply watch_once_a_connection(const Interrupted& interrupted);
  std::optional<Reply> take_or_join(Instant until);
  std::optional<Reply> advance(Instant until, const Interrupted& interrupted);
  Reply await_erasure(const std::string& key, Revision after, Instant until,
                      const Interrupted& interrupted);
  std::optional<Reply> claim(std::vector<Guard> guards);
  Reply confirm(Reply taken);
  Reply write(rpc::Batch batch, Duration timeout, const Interrupted& interrupted);
  Reply erase();

  StoreCalls& store_;
  const std::string name_;
  const std::string holder_;
  const Duration life_;
  std::unique_ptr<LockQueue> queue_;
  Instant written_at_{};
  std::uint64_t connections_at_watch_ = 0;
  bool may_hold_ = false;  // the answer to a claim was lost
};

}  // namespace kv::tools
