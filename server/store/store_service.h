// The store as a Service. This is the whole back end of phase 1; event loops call it directly.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

#include "common/kv/service.h"
#include "common/os/clock.h"
#include "common/store/changes/change_feed.h"
#include "common/store/sharded_store.h"
#include "common/store/store.h"
#include "server/store/local_time.h"
#include "server/store/memory_guard.h"

namespace kv {

/// The epoch of a store that starts now.
LocalEpoch epoch_of_now();

/// Serves one event loop. It needs no lock, and reuses one Reply.
class StoreService final : public Service {
 public:
  /// Gives the store its clock and its memory limit. 0 means no limit. A `guard` adjusts that
  /// limit in begin(), and must outlive this.
  explicit StoreService(Store& store, std::uint64_t memory_max = 0,
                        std::uint64_t history_bytes = history_bytes_default,
                        host::MemoryGuard* guard = nullptr)
      : store_(store), guard_(guard), history_bytes_(history_bytes) {
    store.set_clock(local_time);
    store.begin_at(epoch_of_now());
    store.set_memory_max(memory_max);
  }

  void submit(const Command& command, Done done) override {
    store_.apply(command, reply_);
    done(reply_);
  }
  bool try_now(const Command& command, ReplyView& reply) override {
    reply = store_.apply(command);
    return true;
  }
  bool is_local() const override { return true; }
  Alone run_alone(const Work& work) override {
    store_.run_alone(work);
    return Alone::done;
  }
  /// Passes the changes of this iteration of the event loop to the feed.
  void begin() override;
  ChangeFeed* feed() override;
  Store* near_store() override { return &store_; }
  /// If there is a memory limit, call this only on the loop's thread.
  bool healthy() const override { return !store_.is_full(); }

 private:
  Store& store_;
  host::MemoryGuard* const guard_;
  const std::uint64_t history_bytes_;
  Reply reply_;
  std::optional<ChangeFeed> feed_;
  std::vector<ChangeBatch> batches_;
};

/// Serves any number of event loops.
class ShardedStoreService final : public Service {
 public:
  explicit ShardedStoreService(ShardedStore& store, std::uint64_t memory_max = 0,
                               std::uint64_t history_bytes = history_bytes_default,
                               host::MemoryGuard* guard = nullptr)
      : store_(store), guard_(guard), feed_(history_bytes) {
    store.set_clock(local_time);
    store.begin_at(epoch_of_now(), feed_);
    store.set_memory_max(memory_max);
  }

  void submit(const Command& command, Done done) override {
    done(apply(command));
    free_long_reply();
  }
  bool try_now(const Command& command, ReplyView& reply) override {
    reply = apply(command);
    return true;
  }
  bool is_local() const override { return true; }
  Alone run_alone(const Work& work) override {
    store_.run_alone(work);
    return Alone::done;
  }
  void begin() override {
    free_long_reply();
    follow_guard();
  }
  ChangeFeed* feed() override;
  Shards* near_shards() override { return &store_; }
  bool healthy() const override { return !store_.is_full(); }

 private:
  /// What an idle thread keeps of its last reply.
  static constexpr std::size_t kept_bytes_max = 16 * 1024;
  static constexpr std::size_t long_value_bytes = 256;

  static Reply& reply_of_thread() {
    static thread_local Reply reply;  // its strings keep their capacity
    return reply;
  }
  static void free_long_reply() {
    if (Bytes& value = reply_of_thread().value; value.capacity() > kept_bytes_max) {
      free_bytes(value);
    }
  }
  void follow_guard();
  const Reply& apply(const Command& command) {
    // The threads of RPC rarely call begin(). Short values without IDs take no more than they
    // count.
    if (command.value.size() >= long_value_bytes || !command.origin.client.empty()) {
      follow_guard();
    }
    Reply& reply = reply_of_thread();
    store_.apply(command, reply);
    return reply;
  }

  ShardedStore& store_;
  host::MemoryGuard* const guard_;
  ChangeFeed feed_;
  std::once_flag has_feed_;
};

}  // namespace kv
