// Who subscribes to what, and which keyspace notifications the subscribers of this server get.
#pragma once

#include <cstddef>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/mutex.h"
#include "common/kv/items/budget.h"
#include "common/kv/notice.h"
#include "common/store/changes/subscriber_counts.h"

namespace kv::dialects {

/// As in Redis, the empty channel fits only the empty pattern.
bool fits_channel(ByteView pattern, ByteView channel, commands::Budget& budget);

/// Callable from any thread.
class Channels {
 public:
  /// From now on it counts the subscribers of all replicas. Call it before any other thread comes.
  /// `counts` must outlive it; null changes nothing.
  void share(SubscriberCounts* counts) { counts_ = counts != nullptr ? counts : counts_; }
  SubscriberCounts& counts() const { return *counts_; }

  void add(Subscription kind, ByteView name) { counts_->add(kind, name); }
  void remove(Subscription kind, ByteView name) { counts_->remove(kind, name); }

  /// How many subscriptions a message to this channel reaches.
  std::size_t receivers(ByteView channel, commands::Budget& budget) const;
  /// Without those that only have a pattern.
  std::size_t subscribers(ByteView channel) const { return counts_->subscribers(channel); }
  std::vector<Bytes> names(Subscription kind) const { return counts_->names(kind); }

  NoticeChoice notices() const;
  void set_notices(NoticeChoice choice);

 private:
  SubscriberCounts unshared_;
  SubscriberCounts* counts_ = &unshared_;
  mutable Mutex mutex_;
  NoticeChoice notices_ QUINTET_GUARDED_BY(mutex_);
};

}  // namespace kv::dialects
