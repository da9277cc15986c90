// The queue of a lock, as one waiter sees it. docs/RECIPES.md has the same queue in Python.
//
//   quintet-lock:HASH         the waiters' names in the order of arrival, each followed by a blank
//   quintet-lock:HASH:WAITER  a waiter's place. It renews this key while it waits
//   quintet-lock:HASH:first   a waiter that has reached the front: all before it have left
//
// HASH is the first 32 hex digits of the SHA-256 of the lock's name. WAITER is a random number, a
// dash, and the life of its place in milliseconds. All these keys expire.
//
// A waiter watches only the place before its own, and the first waiter watches the lock. The queue
// decides only who tries next. The lock's own key keeps two holders apart.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "common/core/time.h"
#include "tools/watch/store_calls.h"

namespace kv::tools {

/// A Reply is `ok`, or tells the failure of a call, unless a function says more.
class LockQueue {
 public:
  /// `store` must outlive it. A write keeps the place for `life`.
  LockQueue(StoreCalls& store, const std::string& lock_name, Duration life);

  const std::string& key() const { return key_; }
  bool has_place() const { return has_place_; }

  /// Tells it the position of a watch of key() that has just begun. That saves join() a try.
  void set_position(Revision revision);
  /// Reads the list. All its waiters are ahead then. `not_found`: there is no list.
  Reply read();
  /// Takes a place behind them, and behind all who have joined since. Call keep_place() next. After
  /// a failure without a place, read() and join again: that replaces a place that it can't know of.
  Reply join();

  /// The place of the nearest waiter ahead. Nothing: this one is the first.
  std::optional<std::string> predecessor() const;
  /// Call it when that key is gone. If the reply has a revision, this waiter is the first now, and
  /// the lock was held at that revision.
  Reply drop_predecessor();

  Instant renewal_due() const { return has_place_ ? renewed_at_ + life_ / 3 : never; }
  /// Puts back the waiters that join() has overwritten. Renews the place and the list, if that is
  /// due. has_place() tells if the place had expired.
  Reply keep_place(const StoreCalls::Interrupted& interrupted);

  /// The writes that give up the place, for the batch that takes the lock.
  std::vector<Write> writes_of_taking() const;
  /// Call it when that batch has succeeded.
  void on_taken();
  /// After a wait in vain, or after the lock's release. The last waiter erases the list. What it
  /// fails to erase expires.
  void leave();

 private:
  using Waiters = std::vector<std::string>;
  /// What the list held before a write without a guard.
  struct Overwritten {
    Waiters waiters;  // all that were in it up to `position`
    Position position;
  };

  std::string key_of(const std::string& waiter) const { return key_ + ":" + waiter; }
  void drop_ahead(Waiters::iterator from, Waiters::iterator to);
  Reply renew_if_due();
  Reply write_place(std::vector<Guard> guards);
  Reply add_overwritten(const StoreCalls::Interrupted& interrupted);
  Reply restore_overwritten(const StoreCalls::Interrupted& interrupted);
  Reply update_list(bool stays);

  StoreCalls& store_;
  const std::string key_;
  const Duration life_;
  std::string self_;  // empty: it has not joined
  Waiters ahead_;
  std::unordered_set<std::string> gone_;  // were ahead, or its own earlier name
  Revision list_revision_ = 0;            // when it last read or wrote the list
  Guard list_as_read_;
  std::optional<Overwritten> overwritten_;  // until these are in the list again
  Waiters ahead_at_join_;
  Revision joined_at_ = 0;
  Revision recent_ = 0;  // the list's history reaches back to it
  Instant recent_until_{};
  Instant renewed_at_{};
  bool has_place_ = false;
  bool has_key_ = false;  // the key of its place may exist
};

/// Rounds up. A negative span is 0.
std::uint64_t whole_ms(Duration span);
inline bool has_failed(const Reply& reply) {
  return reply.status > Status::conflict;
}

}  // namespace kv::tools
