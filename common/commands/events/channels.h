// Who subscribes to what at one server, and which keyspace notifications they get.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/mutex.h"
#include "common/kv/builtin/budget.h"
#include "common/kv/changes/notice.h"

namespace kv::commands {

enum class Subscription : bool { channel, pattern };

/// As in Redis, the empty channel fits only the empty pattern.
bool fits_channel(ByteView pattern, ByteView channel, Budget& budget);

/// Callable from any thread.
class Channels {
 public:
  void add(Subscription kind, ByteView name);
  void remove(Subscription kind, ByteView name);

  /// How many subscriptions a message to this channel reaches.
  std::size_t receivers(ByteView channel, Budget& budget) const;
  /// Without those that only have a pattern.
  std::size_t subscribers(ByteView channel) const;
  std::vector<Bytes> names(Subscription kind) const;

  NoticeChoice notices() const;
  void set_notices(NoticeChoice choice);

 private:
  using Counts = std::map<Bytes, std::size_t, std::less<>>;

  mutable Mutex mutex_;
  Counts channels_ QUINTET_GUARDED_BY(mutex_);
  Counts patterns_ QUINTET_GUARDED_BY(mutex_);
  NoticeChoice notices_ QUINTET_GUARDED_BY(mutex_);
};

}  // namespace kv::commands
