#include "server/store/deduplicator.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/core/check.h"
#include "common/kv/request_hash.h"

namespace kv {
namespace {

/// True if an operation with this result may have changed something, or would have the same result
/// again.
bool is_final(Status status) {
  return status != Status::aborted && status != Status::unavailable;
}

/// The sequence is hashed as data. As a part of the seed, it could cancel a difference in a name.
XXH128_hash_t wide_hash_of(const Origin& origin, std::uint64_t seed) {
  const XXH128_hash_t name =
      XXH3_128bits_withSeed(origin.client.data(), origin.client.size(), seed);
  const std::array<std::uint64_t, 3> id{name.low64, name.high64, origin.sequence};
  return XXH3_128bits_withSeed(id.data(), sizeof id, seed);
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

Deduplicator::Deduplicator(Service& inner, Options options) : inner_(inner), seed_(options.seed) {
  check(inner.is_local());
  while (shards_.size() < shards) {
    shards_.push_back(std::make_unique<Shard>(options.entries_max / shards));
  }
}

void Deduplicator::submit(const Command& command, Done done) {
  if (!needs_entry(command)) {
    return inner_.submit(command, std::move(done));
  }
  ReplyView reply;
  write_once(command, reply);
  done(Reply::copy_of(reply));
}

/// Always returns true, as try_now() does.
[[gnu::noinline, gnu::flatten]] bool Deduplicator::write_once(const Command& command,
                                                              ReplyView& reply) {
  const XXH128_hash_t hash = wide_hash_of(command.origin, seed_);
  Shard& shard = *shards_[(hash.high64 >> 32) % shards];
  const IdHash id{.low = hash.low64, .high = static_cast<std::uint32_t>(hash.high64)};
  const bool is_repetition = admit(shard, id, command, reply);
  if (is_repetition && repetition_observer_) {
    repetition_observer_(command.origin);
  }
  return true;
}

/// Executes the write unless its ID is known. Returns true if it is a repetition.
bool Deduplicator::admit(Shard& shard, IdHash id, const Command& command, ReplyView& reply) {
  const std::uint64_t request = request_hash(command);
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
    check(inner_.try_now(command, reply));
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
