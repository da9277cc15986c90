// The store as a Service. This is the whole back end of phase 1; event loops call it directly.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

#include "common/kv/local_service.h"
#include "common/os/clock.h"
#include "common/store/changes/change_feed.h"
#include "common/store/sharded_store.h"
#include "common/store/store.h"
#include "server/store/local_time.h"
#include "server/store/memory_guard.h"

namespace kv {

/// The epoch of a store that starts now.
LocalEpoch epoch_of_now();

/// Serves one event loop. It needs no lock.
class StoreService final : public LocalService {
 public:
  /// Gives the store its clock and its memory limit. 0 means no limit. A `guard` adjusts that
  /// limit, and must outlive this.
  explicit StoreService(Store& store, std::uint64_t memory_max = 0,
                        std::uint64_t history_bytes = history_bytes_default,
                        host::MemoryGuard* guard = nullptr)
      : store_(store), guard_(guard), history_bytes_(history_bytes) {
    store.set_clock(local_time);
    store.begin_at(epoch_of_now());
    store.set_memory_max(memory_max);
  }

  ReplyView execute(const Command& command) override { return store_.apply(command); }
  std::size_t execute_plain(std::span<const PlainRequest> requests,
                            PlainAnswers& answers) override {
    follow_guard();
    return store_.try_plain(requests, answers);
  }
  bool wants_pipelines() const override { return true; }
  Alone run_alone(const Work& work, const Reach& /*reach*/) override {
    store_.run_alone(work);
    return Alone::done;
  }
  /// Passes the changes of this iteration of the event loop to the feed.
  void begin() override;
  ChangeFeed* feed() override;
  /// If there is a memory limit, call this only on the loop's thread.
  bool healthy() const override { return !store_.is_full(); }

 private:
  void follow_guard();

  Store& store_;
  host::MemoryGuard* const guard_;
  const std::uint64_t history_bytes_;
  std::optional<ChangeFeed> feed_;
  std::vector<ChangeBatch> batches_;
};

/// Serves any number of event loops.
class ShardedStoreService final : public LocalService {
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
  ReplyView execute(const Command& command) override { return apply(command); }
  std::size_t execute_plain(std::span<const PlainRequest> requests,
                            PlainAnswers& answers) override {
    follow_guard();
    return store_.try_plain(requests, answers);
  }
  std::size_t try_requests(ByteView requests, Bytes& answers) override {
    return store_.try_requests(requests, answers);
  }
  Alone run_alone(const Work& work, const Reach& reach) override;
  void begin() override {
    free_long_reply();
    follow_guard();
  }
  ChangeFeed* feed() override;
  bool healthy() const override { return !store_.is_full(); }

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
  void follow_guard();
  const Reply& apply(const Command& command) {
    follow_guard();  // the threads of RPC rarely call begin()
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
