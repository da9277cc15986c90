// The store for several threads: keys are divided among several dozen stores, each with its own
// lock.
//
// Callable from any thread. Each command takes effect at one instant between call and return.
// Watchers need one order of all changes. So while a feed gets them, commands run one at a time.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "common/core/mutex.h"
#include "common/kv/command.h"
#include "common/store/changes/change_feed.h"
#include "common/store/store.h"

namespace kv {

class ShardedStore {
 public:
  static constexpr std::size_t shards_max = 256;
  /// For any number of threads. A script or a scan takes every lock, so each further shard would
  /// slow it down. And ThreadSanitizer ends a thread that holds more than 64 locks.
  static constexpr std::size_t shards_default = 32;

  /// 1 to shards_max shards.
  explicit ShardedStore(std::size_t shards = shards_default,
                        std::uint64_t hash_seed = Store::default_hash_seed);

  // As in Store. Call it before the first command.
  void set_clock(const Store::Clock& clock);
  /// One limit may also replace another one later.
  void set_memory_max(std::uint64_t bytes) {
    if (memory_max_ != bytes) {  // a write would take the cache line from all other threads
      memory_max_ = bytes;
    }
  }

  struct LockTaken {
    std::size_t shard = 0;  // from 0
    std::size_t shards = 0;
    bool is_ordered = false;  // the command also takes the one lock that orders all changes
    bool has_waited = false;  // another thread held this lock
  };
  using LockObserver = std::function<void(const LockTaken&)>;
  /// `observer` is called under each shard's lock that a command takes, on the command's thread.
  /// Call this before the first command.
  void observe_locks(LockObserver observer) { lock_observer_ = std::move(observer); }

  /// As Store::apply. A command locks all shards that it needs, so it is atomic too.
  void apply(const Command& command, Reply& reply);
  /// See LocalService::execute_plain(). It ignores IDs, and holds one shard's lock at a time.
  std::size_t try_plain(std::span<const PlainRequest> requests, PlainAnswers& answers);
  /// See LocalService::try_requests().
  std::size_t try_requests(ByteView requests, Bytes& answers);
  /// Calls `work` with the store that has this stored key, under its lock. `work` may use no other
  /// key. Store::is_full() counts all shards meanwhile.
  void with_store_of(ByteView key, const std::function<void(Store&)>& work);
  /// See LocalService::run_alone(). It locks all shards, so that `work` sees one moment.
  void run_alone(const std::function<void(Items&, const Basis&, Changes&)>& work);

  /// As Store::begin_at(). `feed` learns that the lower revisions are another store's.
  void begin_at(const LocalEpoch& epoch, ChangeFeed& feed);
  /// From now on `feed` gets the changes while it needs them (ChangeFeed::run_on_demand()). Call it
  /// once. It locks no shard.
  void publish_on_demand(ChangeFeed& feed, std::function<std::uint64_t()> monotonic_ms);

  // Totals over all shards. The shards are read one after another.
  std::size_t size() const;
  std::size_t memory_bytes() const;
  /// Counted only if there is a limit.
  std::uint64_t used_bytes() const { return used_bytes_; }
  bool is_full() const { return memory_max_ != 0 && used_bytes_ >= memory_max_; }

 private:
  static constexpr std::size_t cache_line_bytes = 64;

  struct alignas(cache_line_bytes) Shard {  // no two locks share a cache line
    mutable Mutex mutex;
    Store store QUINTET_GUARDED_BY(mutex);

    explicit Shard(std::uint64_t hash_seed) : store{hash_seed} {}
  };

  struct Target {
    std::size_t shard = 0;
    HashedKey key;  // only for prefetch(); it may be empty
  };

  class ShardSet;
  class Locked;
  class InOrder;

  HashedKey hashed(ByteView key) const;
  std::size_t number_of(const HashedKey& key) const;
  std::size_t number_of(ByteView key) const;
  std::optional<Target> target_of(const Request& request) const;
  ShardSet all_shards() const;
  ShardSet shards_of(const Command& command) const;
  std::size_t try_requests_on_several_keys(ByteView requests, Bytes& answers);
  void prefetch(std::span<const Target> targets);
  void prefetch_pages(std::size_t number, ByteView requests);
  bool is_worth_prefetching(const Store& shard) const;
  bool lock_or_wait(Mutex& mutex) const QUINTET_ACQUIRES(mutex);
  void report_lock(std::size_t number, bool has_waited) const;
  template <typename Work>
  [[gnu::always_inline]] inline void apply_in(std::size_t number, const Work& work,
                                              bool may_write = true);
  template <typename Work>
  void count_bytes_of(const Work& work, Store& store);
  std::size_t own_bytes() const;
  void follow_demand();
  void switch_publishing(ChangeFeed& feed);
  void begin_publishing(ChangeFeed& feed, const Locked& locked);

  std::uint64_t hash_seed_;
  std::atomic<std::uint64_t> memory_max_{0};
  std::vector<std::unique_ptr<Shard>> shards_;
  LockObserver lock_observer_;

  std::atomic<ChangeFeed*> demand_{nullptr};

  ChangeFeed* feed_ = nullptr;  // set under the locks of all shards
  Mutex order_;                 // taken after those; it guards the rest
  std::shared_ptr<ChangeRecorder> recorder_;
  Revision revision_ = oldest_revision;
  std::vector<ChangeBatch> batches_;

  /// All writers change it, so it shares no cache line with the members that readers need.
  alignas(cache_line_bytes) std::atomic<std::uint64_t> used_bytes_{0};
};

}  // namespace kv
