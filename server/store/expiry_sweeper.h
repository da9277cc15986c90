// Erases expired items that nobody reads, and learns whether the store is full.
//
// The sweeper asks the store's index for a page of expired items, erases them, and repeats until
// none is left. Then it pauses. All replicas of a cluster do this; the second one finds nothing.
//
// In phase 3 writes erase no other keys, so many writers can add more than a page meanwhile. Then
// the sweeper erases all expired items at once, which locks the whole store.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>

#include "common/core/time.h"
#include "common/kv/service.h"
#include "common/os/net/event_loop.h"
#include "common/replica/members/members.h"

namespace kv {

/// Use it on its loop's thread. Create and start it before the loop runs. Destroy it after the loop
/// has ended and `items` has answered everything.
class ExpirySweeper {
 public:
  struct Pace {
    Duration pause = std::chrono::seconds{1};
    /// The sweeper leaves an expired item alone for this long. Each replica has another value, so
    /// that they don't all erase the same items at once.
    std::chrono::milliseconds overdue{};
    /// If set, it takes the place of `overdue`. Called on the loop's thread for each page.
    std::function<std::chrono::milliseconds()> overdue_now{};
    /// If it is set and returns true, the scan gets the watched_sweep_key.
    std::function<bool()> is_watched{};
  };

  /// Pace::overdue for a replica. One replica erases at once: the leader, or the first voter in a
  /// protocol without leaders. The others step in one after another, if that one falls behind.
  static std::chrono::milliseconds overdue_at(NodeId self, const MemberList& list,
                                              bool has_leaders);

  ExpirySweeper(host::EventLoop& loop, Service& items, Pace pace);

  void start() { alarm_.arm(pace_.pause); }
  void stop();
  /// Any thread may call this.
  bool is_store_full() const { return is_store_full_; }

 private:
  void ask_for_page();
  void erase(const Reply& page);

  Service& items_;
  const Pace pace_;
  std::uint64_t expiring_before_ = UINT64_MAX;  // at the last page, unless it has paused since
  bool stopped_ = false;
  std::atomic<bool> is_store_full_{false};
  host::Inbox<Reply> pages_;
  host::Inbox<Status> erasures_;
  host::Alarm alarm_;
};

}  // namespace kv
