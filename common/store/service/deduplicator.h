// Executes each operation with an ID once, however often its request arrives.
//
// It stands in front of a Service that ignores IDs, such as a plain store. The first request with
// an ID goes through, and its answer is kept. A retry gets the same answer, and waits if the first
// request is still running. Don't use it in front of a replica: a replica has sessions, which do
// the same and survive a crash.
//
// The table is limited and drops the oldest answers first. A retry that comes after its answer was
// dropped is executed again. At the highest rate of the front door, answers stay for about a
// second; at normal rates for minutes.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "common/core/mutex.h"
#include "common/kv/command.h"
#include "common/kv/service.h"

namespace kv::sockets {

/// The class is thread-safe, and the inner service may answer on any thread. IDs are divided into
/// shards with one lock each. No lock is held while the inner service or a Done runs. Commands
/// without an ID pass without a lock.
class Deduplicator final : public Service {
 public:
  static constexpr std::size_t shards = 16;  // each has an equal share of the limits below

  struct Options {
    std::size_t entries_max = 1024 * 1024;
    std::size_t bytes_max = 128 * 1024 * 1024;  // as entry_bytes() counts; at least bytes_least
    std::size_t waiting_max = 8;                // retries of one ID while it is running
    /// This seeds the hash of IDs. Draw it at random, so that clients can't choose colliding IDs.
    std::uint64_t seed = 0;
  };
  /// With this budget, the longest answer fits into each shard.
  static constexpr std::size_t bytes_least = shards * 2 * value_bytes_max;

  explicit Deduplicator(Service& inner) : Deduplicator(inner, Options{}) {}
  /// `inner` must outlive this. This must outlive all answers of `inner`.
  Deduplicator(Service& inner, Options options);

  /// `observer` is called for each request that is not executed because its ID is known, on that
  /// request's thread. Call this before the first command.
  void observe_repetitions(std::function<void(const Origin&)> observer) {
    repetition_observer_ = std::move(observer);
  }

  /// What happens to an ID depends on its result:
  /// - ok, not_found, conflict, bad_request: kept. A retry gets the same answer.
  /// - aborted, unavailable: certainly not executed, so forgotten. A retry is executed.
  /// - unknown: kept, because it may have been executed, and a second execution would be wrong. To
  ///   be certain, a client reads the key and then uses a new ID.
  ///
  /// The class also gives answers of its own: bad_request if the ID belonged to another request;
  /// unknown if too many retries wait already; unavailable if all entries of a shard are running.
  void submit(const Command& command, Done done) override;

  /// This override makes the normal path one call shorter.
  void gather(const Command& command, Done done) override { submit(command, std::move(done)); }
  bool try_now(const Command& command, ReplyView& reply) override {
    return command.origin.client.empty() && inner_.try_now(command, reply);
  }
  void begin() override { inner_.begin(); }
  ChangeFeed* feed() override { return inner_.feed(); }
  bool is_local() const override { return inner_.is_local(); }
  Store* near_store() override { return inner_.near_store(); }
  Shards* near_shards() override { return inner_.near_shards(); }
  Alone run_alone(const Work& work) override { return inner_.run_alone(work); }
  Order order() const override { return inner_.order(); }
  FeatureLevel store_level() const override { return inner_.store_level(); }
  bool gives_views() const override { return inner_.gives_views(); }

  bool healthy() const override { return inner_.healthy(); }

  std::size_t entries() const;
  std::size_t bytes() const;

 private:
  struct Id {
    std::string client;
    std::uint64_t sequence = 0;
    std::uint64_t hash = 0;  // of both parts
    bool operator==(const Id&) const = default;
  };
  struct IdHash {
    std::size_t operator()(const Id& id) const noexcept { return id.hash; }
  };
  struct Entry {
    std::uint64_t request = 0;  // a hash of the request
    bool answered = false;
    Status status = Status::ok;
    std::shared_ptr<const Reply> full_reply;  // the complete reply, unless a status is enough
    std::vector<Done> waiting;  // until it is answered: the first request and its retries
  };
  using Entries = std::unordered_map<Id, Entry, IdHash>;
  using Node = Entries::value_type;  // its address never changes

  struct alignas(64) Shard {
    mutable Mutex mutex;
    /// The running and the answered operations.
    Entries entries QUINTET_GUARDED_BY(mutex);
    /// The answered ones, oldest first.
    std::deque<const Node*> answered QUINTET_GUARDED_BY(mutex);
    std::size_t bytes QUINTET_GUARDED_BY(mutex) = 0;  // of the answered ones
  };
  struct Arrival {
    Node* first = nullptr;                    // not null: execute it
    bool waits = false;                       // answer it when the first one ends
    Status status = Status::ok;               // otherwise answer now with this status …
    std::shared_ptr<const Reply> full_reply;  // … or this reply
    bool is_repetition = false;
  };

  void submit_once(const Command& command, Done done);
  Shard& shard_of(const Id& id) { return shards_[id.hash % shards]; }
  Arrival admit(Shard& shard, Id id, std::uint64_t request, Done& done);
  Arrival repeat(Entry& entry, std::uint64_t request, Done& done) const;
  void finish(Node& node, const Reply& reply);
  void keep(Shard& shard, Node& node, const Reply& reply) QUINTET_REQUIRES(shard.mutex);
  static void drop_oldest(Shard& shard) QUINTET_REQUIRES(shard.mutex);
  static std::size_t entry_bytes(const Node& node);

  Service& inner_;
  const Options options_;
  std::array<Shard, shards> shards_;
  std::function<void(const Origin&)> repetition_observer_;
};

// Its name in release 0.2.0.
using OnceService = Deduplicator;

}  // namespace kv::sockets
