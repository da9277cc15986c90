#include "server/store/deduplicator.h"

#include <algorithm>
#include <array>
#include <utility>

#include <boost/container/static_vector.hpp>

#include "common/core/hash.h"
#include "common/kv/request_hash.h"

namespace kv {
namespace {

/// True if an operation with this result may have changed something, or would have the same result
/// again.
bool is_final(Status status) {
  return status != Status::aborted && status != Status::unavailable;
}

/// So many consecutive numbers of a client share a shard, and one cache line of its buckets.
constexpr std::uint32_t neighbours = 16;

/// Hashes IDs. The ID of a neighbour of the last one takes almost no work. The last client's name
/// must stay valid.
class IdHasher {
 public:
  explicit IdHasher(std::uint64_t seed) : seed_(seed) {}

  IdHash operator()(ByteView client, std::uint64_t sequence) {
    if (sequence / neighbours != group_ || client != client_) {
      hash_group(client, sequence / neighbours);
    }
    const auto place = static_cast<std::uint32_t>(sequence % neighbours);
    return {.tag = hash_.tag ^ place, .bucket = hash_.bucket ^ place};
  }

 private:
  /// The number is hashed as data. As a part of the seed, it could cancel a difference in a name.
  [[gnu::noinline, gnu::flatten]] void hash_group(ByteView client, std::uint64_t group) {
    const XXH128_hash_t name = XXH3_128bits_withSeed(client.data(), client.size(), seed_);
    const std::array<std::uint64_t, 3> id{name.low64, name.high64, group};
    const XXH128_hash_t hash = XXH3_128bits_withSeed(id.data(), sizeof id, seed_);
    // The upper bits choose the shard. A client's groups take turns, so its IDs fill them evenly.
    hash_ = {.tag = hash.low64,
             .bucket = static_cast<std::uint32_t>((name.high64 + group) * IdTable::capacity_max +
                                                  hash.high64 % IdTable::capacity_max)};
    client_ = client;
    group_ = group;
  }

  const std::uint64_t seed_;
  ByteView client_;
  std::uint64_t group_ = UINT64_MAX;  // no ID is in this one
  IdHash hash_;
};

[[gnu::flatten]] std::uint32_t hash_of_put(ByteView key, ByteView value) {
  return static_cast<std::uint32_t>(hash_of(key, hash_of(value)));
}

/// Tells a retry from another write with the same ID. A put has the same hash on both ways.
std::uint32_t hash_of_write(const Command& command) {
  return command.verb == Verb::put && command.lives_ms == 0
             ? hash_of_put(command.key, command.value)
             : static_cast<std::uint32_t>(request_hash(command));
}

}  // namespace

/// Lists an ID as running, and releases its shard's lock. The destructor takes the lock again, also
/// if the write throws.
class Deduplicator::RunningWrite {
 public:
  RunningWrite(Shard& shard, MutexLock& lock, IdHash id) : shard_(shard), lock_(lock), id_(id) {
    shard_.running.push_back(id_);
    lock_.unlock();
  }
  RunningWrite(const RunningWrite&) = delete;
  RunningWrite& operator=(const RunningWrite&) = delete;
  ~RunningWrite() {
    lock_.lock();
    std::erase(shard_.running, id_);
    shard_.write_ended.notify_all();
  }

 private:
  Shard& shard_;
  MutexLock& lock_;
  const IdHash id_;
};

/// Lets a put with an ID pass only if the ID is new, and remembers it as `ok`.
///
/// The store calls this under the lock of the put's key, and writes before it releases that lock.
/// So a client whose retry gets `ok` meanwhile can't read the old value. Nobody takes these two
/// locks in the other order.
class Deduplicator::NewIds final : public PlainAnswers {
 public:
  /// Hashes the puts before any lock is taken, and loads their buckets into the CPU's caches. That
  /// reads nothing which a lock guards.
  NewIds(Deduplicator& deduplicator, std::span<const PlainRequest> requests,
         PlainAnswers& answers) QUINTET_LOCKS_UNCHECKED : deduplicator_(deduplicator),
                                                          answers_(answers) {
    IdHasher hasher{deduplicator.seed_};
    for (const PlainRequest& request : requests) {
      if (needs_entry(request)) {
        const IdHash id = hasher(request.client, request.sequence);
        __builtin_prefetch(deduplicator.shard_of(id).table.bucket_of(id));
        puts_.push_back({id, hash_of_put(request.key, request.value)});
      }
    }
  }

  static bool needs_entry(const PlainRequest& request) {
    return !request.client.empty() && !request.gets;
  }

  bool add(const PlainRequest& request, const std::optional<ByteView>& found,
           std::uint32_t flags) override {
    return needs_entry(request) ? add_put(request) : answers_.add(request, found, flags);
  }

 private:
  struct Put {
    IdHash id;
    std::uint32_t request;
  };

  /// Clang can't follow a lock that depends on a condition.
  [[gnu::noinline]] bool add_put(const PlainRequest& put) QUINTET_LOCKS_UNCHECKED {
    const auto [id, request] = puts_[next_++];
    Shard& shard = deduplicator_.shard_of(id);
    using Lock = std::unique_lock<std::mutex>;
    const Lock lock = deduplicator_.is_shared_ ? Lock{shard.mutex} : Lock{};
    if (WriteResult first; shard.table.find(id, first) ||
                           (!shard.running.empty() && std::ranges::contains(shard.running, id)) ||
                           !answers_.add(put, std::nullopt, 0)) {
      return false;
    }
    shard.table.add(id, {.request = request});
    return true;
  }

  Deduplicator& deduplicator_;
  PlainAnswers& answers_;
  boost::container::static_vector<Put, plain_requests_max> puts_;
  std::size_t next_ = 0;
};

Deduplicator::Deduplicator(LocalService& inner, Options options)
    : inner_(inner), seed_(options.seed), is_shared_(options.is_shared) {
  while (shards_.size() < shards) {
    shards_.push_back(std::make_unique<Shard>(options.entries_max / shards));
  }
}

void Deduplicator::submit(const Command& command, Done done) {
  if (!needs_entry(command)) {
    return inner_.submit(command, std::move(done));
  }
  done(Reply::copy_of(write_once(command)));
}

std::size_t Deduplicator::execute_plain(std::span<const PlainRequest> requests,
                                        PlainAnswers& answers) {
  if (std::ranges::none_of(requests, [](const auto& each) { return NewIds::needs_entry(each); })) {
    return inner_.execute_plain(requests, answers);
  }
  NewIds new_ids{*this, requests, answers};
  return inner_.execute_plain(requests, new_ids);
}

[[gnu::noinline, gnu::flatten]] ReplyView Deduplicator::write_once(const Command& command) {
  const IdHash id = IdHasher{seed_}(command.origin.client, command.origin.sequence);
  ReplyView reply;
  const bool is_repetition = admit(shard_of(id), id, command, reply);
  if (is_repetition && repetition_observer_) {
    repetition_observer_(command.origin);
  }
  return reply;
}

/// Executes the write unless its ID is known. Returns true if it is a repetition.
bool Deduplicator::admit(Shard& shard, IdHash id, const Command& command, ReplyView& reply) {
  const std::uint32_t request = hash_of_write(command);
  MutexLock lock{shard.mutex};
  while (std::ranges::contains(shard.running, id)) {
    shard.write_ended.wait(lock);
  }
  if (WriteResult first; shard.table.find(id, first)) {
    if (first.request != request) {
      reply = {.status = Status::bad_request, .why = "this ID was used for another request"};
      return false;
    }
    reply = {.status = first.status, .revision = first.revision};
    reply.why = shard.reasons[first.reason];
    decode_reason(reply);  // the table stores only the sentence
    return true;
  }
  {
    const RunningWrite running{shard, lock, id};
    reply = inner_.execute(command);
  }
  if (is_final(reply.status)) {
    shard.table.add(id, {request, reply.revision, reply.status, number_of(shard, reply.why)});
  }
  return false;
}

std::uint8_t Deduplicator::number_of(Shard& shard, std::string_view why) {
  if (why.empty()) [[likely]] {
    return 0;
  }
  const auto number =
      static_cast<std::size_t>(std::ranges::find(shard.reasons, why) - shard.reasons.begin());
  if (number == reasons_max) {
    return 0;
  }
  if (number == shard.reasons.size()) {
    shard.reasons.emplace_back(why);
  }
  return static_cast<std::uint8_t>(number);
}

std::size_t Deduplicator::entries() const {
  std::size_t sum = 0;
  for (const auto& shard : shards_) {
    const MutexLock lock{shard->mutex};
    sum += shard->table.size();
  }
  return sum;
}

std::size_t Deduplicator::bytes() const {
  std::size_t sum = 0;
  for (const auto& shard : shards_) {
    const MutexLock lock{shard->mutex};
    sum += shard->table.memory_bytes();
  }
  return sum;
}

}  // namespace kv
