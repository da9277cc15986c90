#include "common/store/service/store_service.h"

#include "common/store/backup/restored_state.h"

namespace kv::sockets {

// A store without replicas begins again at each start. So with its history, its revisions jump to
// the time of day. The positions of an earlier start are among those that it skips.

ChangeFeed* StoreService::feed() {
  if (!feed_) {
    const Revision epoch = epoch_at(host::wall_ms());
    feed_.emplace(history_bytes_).skip(store_.revision(), epoch);
    store_.see_revision(epoch);
  }
  begin();
  return &*feed_;
}

void StoreService::begin() {
  if (feed_) {
    store_.take_changes(batches_);
    feed_->add(batches_);
  }
}

ChangeFeed* ShardedStoreService::feed() {
  std::call_once(has_feed_, [this] {
    const auto monotonic_ms = [] {
      return static_cast<std::uint64_t>((host::run_now() - Instant{}) /
                                        std::chrono::milliseconds{1});
    };
    store_.publish_on_demand(feed_, monotonic_ms, [] { return epoch_at(host::wall_ms()); });
  });
  return &feed_;
}

}  // namespace kv::sockets
