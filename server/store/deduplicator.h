// Executes each write with an ID once, however often its request arrives.
//
// It stands in front of a LocalService, which ignores IDs. The first write with an ID goes
// through, and a retry gets the same status, reason and revision. A read is executed each time, and
// leaves nothing here. A replica needs no Deduplicator: it has sessions, which survive a crash.
//
// It remembers about the latest million writes, in 20 to 28 MiB, and never refuses a new ID. A
// retry that comes after its write was forgotten is executed again. At the highest rate of the
// front door, that takes less than a second; at normal rates it takes minutes.
//
// An ID is known by 84 bits of a hash with a random seed. So a new ID is mistaken for a remembered
// one with a probability of 2^-64: at ten million writes a second, once in 58,000 years.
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
#include "common/kv/local_service.h"
#include "server/store/id_table.h"

namespace kv {

/// The class is as thread-safe as the inner service. IDs are divided into shards with one lock
/// each. A write runs without that lock, so only its own retries wait here for its result.
/// Other commands pass without a lock.
class Deduplicator final : public LocalService {
 public:
  static constexpr std::size_t shards = 16;  // each has an equal share of the entries

  struct Options {
    std::size_t entries_max = shards * IdTable::capacity_max;  // or a lower power of two
    /// This seeds the hash of IDs. Draw it at random, so that clients can't choose colliding IDs.
    std::uint64_t seed = 0;
    bool is_shared = true;  // false: only one thread uses this, so the short way takes no lock
  };

  explicit Deduplicator(LocalService& inner) : Deduplicator(inner, Options{}) {}
  /// `inner` must outlive this.
  Deduplicator(LocalService& inner, Options options);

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
  ReplyView execute(const Command& command) override {
    return needs_entry(command) ? write_once(command) : inner_.execute(command);
  }
  void submit(const Command& command, Done done) override;
  /// Remembers the ID of each put. It stops before an ID that it knows, which execute() handles.
  std::size_t execute_plain(std::span<const PlainRequest> requests, PlainAnswers& answers) override;

  void begin() override { inner_.begin(); }
  ChangeFeed* feed() override { return inner_.feed(); }
  bool wants_pipelines() const override { return inner_.wants_pipelines(); }
  std::size_t try_requests(ByteView requests, Bytes& answers) override {
    return inner_.try_requests(requests, answers);
  }
  Alone run_alone(const Work& work, const Reach& reach) override {
    return inner_.run_alone(work, reach);
  }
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

  class NewIds;
  class RunningWrite;

  static bool needs_entry(const Command& command) {
    return !command.origin.client.empty() && changes_something(command.verb);
  }
  Shard& shard_of(IdHash id) const { return *shards_[id.bucket / IdTable::capacity_max % shards]; }
  ReplyView write_once(const Command& command);
  bool admit(Shard& shard, IdHash id, const Command& command, ReplyView& reply);
  static std::uint8_t number_of(Shard& shard, std::string_view why) QUINTET_REQUIRES(shard.mutex);

  LocalService& inner_;
  const std::uint64_t seed_;
  const bool is_shared_;
  std::vector<std::unique_ptr<Shard>> shards_;
  std::function<void(const Origin&)> repetition_observer_;
};

}  // namespace kv
