// A lock in the store: a key that expires, with a value that only its holder has.
//
// It is the same as Redis's SET NX PX, so both kinds of holders exclude each other.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "common/core/result.h"
#include "common/core/time.h"
#include "tools/watch/store_calls.h"

namespace kv::tools {

class StoreLock {
 public:
  /// `store` must outlive it. `holder` is unique. A write keeps the lock for `life`.
  StoreLock(StoreCalls& store, std::string name, std::string holder, Duration life)
      : store_(store), name_(std::move(name)), holder_(std::move(holder)), life_(life) {}

  /// Waits for the lock with a watch. Replies ok, bad_request, or why it has none by `until`.
  /// It tells `on_trouble` when the servers begin to fail.
  Reply take(Instant until, const std::function<void(const std::string& why)>& on_trouble = {});
  /// `conflict`: the lock is lost. `unavailable`: try again.
  Reply renew(Duration timeout) { return write({.key = name_, .value = holder_}, timeout); }
  /// Tries for a moment. `conflict`: the lock was lost before. After other failures it expires.
  Reply release();

  /// When the last successful write was sent. The lock lasts for `life` from then on.
  Instant written_at() const { return written_at_; }

 private:
  Reply try_to_take(Instant until);
  Reply write(Guard guard, Duration timeout);
  Reply await_release(Revision after, Instant until);

  StoreCalls& store_;
  const std::string name_;
  const std::string holder_;
  const Duration life_;
  Instant written_at_{};
  /// Phase 2's revisions, and so the tokens, rise across its restarts only after a watch.
  bool has_watched_ = false;
};

}  // namespace kv::tools
