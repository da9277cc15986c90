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

namespace kv::sockets {

/// Serves one event loop. It needs no lock, and reuses one Reply.
class StoreService final : public Service {
 public:
  /// Gives the store its clock and its memory limit. 0 means no limit.
  explicit StoreService(Store& store, std::uint64_t memory_max = 0,
                        std::uint64_t history_bytes = history_bytes_default)
      : store_(store), memory_max_(memory_max), history_bytes_(history_bytes) {
    store.set_clock(host::wall_ms);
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
  /// Returns null if there is a memory limit, because the store does not refuse direct writes.
  Store* near_store() override { return memory_max_ == 0 ? &store_ : nullptr; }
  /// If there is a memory limit, call this only on the loop's thread.
  bool healthy() const override { return memory_max_ == 0 || store_.used_bytes() < memory_max_; }

 private:
  Store& store_;
  const std::uint64_t memory_max_;
  const std::uint64_t history_bytes_;
  Reply reply_;
  std::optional<ChangeFeed> feed_;
  std::vector<ChangeBatch> batches_;
};

/// Serves any number of event loops.
class ShardedStoreService final : public Service {
 public:
  explicit ShardedStoreService(ShardedStore& store, std::uint64_t memory_max = 0,
                               std::uint64_t history_bytes = history_bytes_default)
      : store_(store), memory_max_(memory_max), feed_(history_bytes) {
    store.set_clock(host::wall_ms);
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
  void begin() override { free_long_reply(); }
  ChangeFeed* feed() override;
  /// As StoreService::near_store().
  Shards* near_shards() override { return memory_max_ == 0 ? &store_ : nullptr; }
  bool healthy() const override { return memory_max_ == 0 || store_.used_bytes() < memory_max_; }

 private:
  /// What an idle thread keeps of its last reply.
  static constexpr std::size_t kept_bytes_max = 16 * 1024;

  static Reply& reply_of_thread() {
    static thread_local Reply reply;  // its strings keep their capacity
    return reply;
  }
  static void free_long_reply() {
    if (Bytes& value = reply_of_thread().value; value.capacity() > kept_bytes_max) {
      free_bytes(value);
    }
  }
  const Reply& apply(const Command& command) {
    Reply& reply = reply_of_thread();
    store_.apply(command, reply);
    return reply;
  }

  ShardedStore& store_;
  const std::uint64_t memory_max_;
  ChangeFeed feed_;
  std::once_flag has_feed_;
};

}  // namespace kv::sockets
