// Executes each write with an ID once, however often its request arrives.
//
// It stands in front of a local Service, which ignores IDs. The first write with an ID goes
// through, and a retry gets the same status, reason and revision. A read is executed each time, and
// leaves nothing here. A replica needs no Deduplicator: it has sessions, which survive a crash.
//
// It remembers about the latest million writes, in 40 MiB, and never refuses a new ID. A retry that
// comes after its write was forgotten is executed again. At the highest rate of the front door,
// that takes less than a second; at normal rates it takes minutes.
//
// An ID is known by 100 bits of a hash with a random seed. So a new ID is mistaken for a remembered
// one with a probability of 2^-80: at ten million writes a second, once in three billion years.
// Even then the client gets an error, unless both requests are the same too.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/core/mutex.h"
#include "common/kv/command.h"
#include "common/kv/service.h"
#include "server/store/id_table.h"

namespace kv {

/// The class is as thread-safe as the inner service. IDs are divided into shards with one lock
/// each. A write runs without that lock, so only its own retries wait here for its result.
/// Other commands pass without a lock.
class Deduplicator final : public Service {
 public:
  static constexpr std::size_t shards = 16;  // each has an equal share of the entries

  struct Options {
    std::size_t entries_max = shards * IdTable::capacity_max;  // or a lower power of two
    /// This seeds the hash of IDs. Draw it at random, so that clients can't choose colliding IDs.
    std::uint64_t seed = 0;
  };

  explicit Deduplicator(Service& inner) : Deduplicator(inner, Options{}) {}
  /// `inner` must be local, and must outlive this.
  Deduplicator(Service& inner, Options options);

  /// `observer` is called for each request that is not executed because its ID is known, on that
  /// request's thread. Call this before the first command.
  void observe_repetitions(std::function<void(const Origin&)> observer) {
    repetition_observer_ = std::move(observer);
  }

  /// Executes every command. What happens to the ID of a write depends on its result:
  /// - ok, not_found, conflict, bad_request, unknown: remembered. A retry gets the same reply, but
  ///   without a value. Only a program has one, and no client's dialect gives a program an ID.
  /// - aborted, unavailable: certainly not executed, so a retry is executed.
  ///
  /// The reply is bad_request if the ID belonged to another write.
  bool try_now(const Command& command, ReplyView& reply) override {
    return needs_entry(command) ? write_once(command, reply) : inner_.try_now(command, reply);
  }
  void submit(const Command& command, Done done) override;

  void begin() override { inner_.begin(); }
  ChangeFeed* feed() override { return inner_.feed(); }
  bool is_local() const override { return true; }
  Store* near_store() override { return inner_.near_store(); }
  Shards* near_shards() override { return inner_.near_shards(); }
  Alone run_alone(const Work& work) override { return inner_.run_alone(work); }
  bool healthy() const override { return inner_.healthy(); }

  std::size_t entries() const;
  std::size_t bytes() const;

 private:
  /// A store gives only a few different reasons. Beyond this many, a retry gets none.
  static constexpr std::size_t reasons_max = 256;

  struct alignas(64) Shard {
    explicit Shard(std::size_t capacity) : table(capacity) {}

    mutable Mutex mutex;
    std::vector<IdHash> running QUINTET_GUARDED_BY(mutex);  // at most one for each thread
    std::condition_variable write_ended;
    IdTable table QUINTET_GUARDED_BY(mutex);
    /// The texts of WriteResult::reason. They never move, so a reply may point to them.
    std::deque<std::string> reasons QUINTET_GUARDED_BY(mutex) = {""};
  };

  class RunningWrite;

  static bool needs_entry(const Command& command) {
    return !command.origin.client.empty() && changes_something(command.verb);
  }
  bool write_once(const Command& command, ReplyView& reply);
  bool admit(Shard& shard, IdHash id, const Command& command, ReplyView& reply);
  static std::uint8_t number_of(Shard& shard, std::string_view why) QUINTET_REQUIRES(shard.mutex);

  Service& inner_;
  const std::uint64_t seed_;
  std::vector<std::unique_ptr<Shard>> shards_;
  std::function<void(const Origin&)> repetition_observer_;
};

}  // namespace kv
