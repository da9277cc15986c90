#include "server/store/store_service.h"

#include <chrono>
#include <thread>

namespace kv {

/// The wait follows the monotonic clock, so a wall clock that is set back holds up no write.
LocalEpoch epoch_of_now() {
  const std::uint64_t start_ms = host::wall_ms();
  const auto await_due = [start_ms, start = host::run_now()](Revision revision) {
    constexpr std::chrono::milliseconds tick{1};
    const Revision ticks = (revision - epoch_at(start_ms) + epoch_at(1) - 1) / epoch_at(1);
    const Duration passed = host::run_now() - start;
    std::this_thread::sleep_for(static_cast<std::int64_t>(ticks) * tick - passed);
    return epoch_at(start_ms + std::max(ticks, static_cast<std::uint64_t>(passed / tick)));
  };
  return {epoch_at(start_ms), await_due};
}

ChangeFeed* StoreService::feed() {
  if (!feed_) {
    feed_.emplace(history_bytes_);
  }
  begin();
  return &*feed_;
}

void StoreService::follow_guard() {
  if (guard_ != nullptr) {
    store_.set_memory_max(guard_->limit_at(store_.used_bytes()));
  }
}

void StoreService::begin() {
  follow_guard();
  if (feed_) {
    store_.take_changes(batches_);
    feed_->add(batches_);
  }
}

void ShardedStoreService::follow_guard() {
  if (guard_ != nullptr) {
    store_.set_memory_max(guard_->limit_at(store_.used_bytes()));
  }
}

LocalService::Alone ShardedStoreService::run_alone(const Work& work, const Reach& reach) {
  if (reach.only_key) {
    store_.with_store_of(*reach.only_key, [&work](Store& store) { store.run_alone(work); });
  } else if (reach.may_lock_all) {
    store_.run_alone(work);
  } else {
    return Alone::declined;
  }
  return Alone::done;
}

ChangeFeed* ShardedStoreService::feed() {
  std::call_once(has_feed_, [this] {
    const auto monotonic_ms = [] {
      return static_cast<std::uint64_t>((host::run_now() - Instant{}) /
                                        std::chrono::milliseconds{1});
    };
    store_.publish_on_demand(feed_, monotonic_ms);
  });
  return &feed_;
}

}  // namespace kv
