#include "common/store/service/deduplicator.h"

#include <utility>

#include "common/core/check.h"
#include "common/kv/request_hash.h"

namespace kv::sockets {
namespace {

/// True if an operation with this result may have changed something, or would have the same result
/// again.
bool is_final(Status status) {
  return status != Status::aborted && status != Status::unavailable;
}

std::shared_ptr<const Reply> full_reply_of(const Reply& reply) {
  return reply.value.empty() && reply.why.empty() && reply.revision == 0
             ? nullptr
             : std::make_shared<const Reply>(reply);
}

}  // namespace

Deduplicator::Deduplicator(Service& inner, Options options) : inner_(inner), options_(options) {
  check(options_.bytes_max >= bytes_least);
  check(options_.entries_max >= shards);
}

/// Commands without an ID take a short path of their own.
void Deduplicator::submit(const Command& command, Done done) {
  if (command.origin.client.empty()) [[likely]] {
    return inner_.submit(command, std::move(done));
  }
  submit_once(command, std::move(done));
}

[[gnu::noinline]] void Deduplicator::submit_once(const Command& command, Done done) {
  const Origin& origin = command.origin;
  Id id{.client = origin.client,
        .sequence = origin.sequence,
        .hash = hash_of(origin.client, options_.seed + origin.sequence)};
  Shard& shard = shard_of(id);
  Arrival arrival = admit(shard, std::move(id), request_hash(command), done);
  if (arrival.is_repetition && repetition_observer_) {
    repetition_observer_(origin);
  }
  if (arrival.first != nullptr) {
    Node* const node = arrival.first;
    inner_.submit(command, [this, node](const Reply& reply) { finish(*node, reply); });
  } else if (!arrival.waits) {
    done(arrival.full_reply ? *arrival.full_reply : Reply{.status = arrival.status});
  }
}

Deduplicator::Arrival Deduplicator::admit(Shard& shard, Id id, std::uint64_t request, Done& done) {
  const MutexLock lock{shard.mutex};
  if (const auto found = shard.entries.find(id); found != shard.entries.end()) {
    Arrival arrival = repeat(found->second, request, done);
    arrival.is_repetition =
        found->second.request == request && (found->second.answered || arrival.waits);
    return arrival;
  }
  if (shard.entries.size() >= options_.entries_max / shards) {
    if (shard.answered.empty()) {
      return {
          .full_reply = std::make_shared<const Reply>(Reply{
              .status = Status::unavailable, .why = "too many operations with IDs are under way"})};
    }
    drop_oldest(shard);
  }
  Node& node = *shard.entries.try_emplace(std::move(id)).first;
  node.second.request = request;
  node.second.waiting.push_back(std::move(done));
  return {.first = &node};
}

Deduplicator::Arrival Deduplicator::repeat(Entry& entry, std::uint64_t request, Done& done) const {
  if (entry.request != request) {
    return {.full_reply = std::make_shared<const Reply>(Reply{
                .status = Status::bad_request, .why = "this ID was used for another request"})};
  }
  if (entry.answered) {
    return {.status = entry.status, .full_reply = entry.full_reply};
  }
  if (entry.waiting.size() > options_.waiting_max) {
    return {.full_reply = std::make_shared<const Reply>(
                Reply{.status = Status::unknown,
                      .why = "this ID is under way, and too many repetitions of it wait"})};
  }
  entry.waiting.push_back(std::move(done));
  return {.waits = true};
}

void Deduplicator::finish(Node& node, const Reply& reply) {
  Shard& shard = shard_of(node.first);
  std::vector<Done> waiting;
  {
    const MutexLock lock{shard.mutex};
    check(!node.second.answered);
    waiting = std::exchange(node.second.waiting, {});
    if (is_final(reply.status)) {
      keep(shard, node, reply);
    } else {
      shard.entries.erase(shard.entries.find(node.first));
    }
  }
  for (const Done& done : waiting) {
    done(reply);
  }
}

void Deduplicator::keep(Shard& shard, Node& node, const Reply& reply) {
  Entry& entry = node.second;
  entry.answered = true;
  entry.status = reply.status;
  entry.full_reply = full_reply_of(reply);
  shard.answered.push_back(&node);
  shard.bytes += entry_bytes(node);
  while (shard.bytes > options_.bytes_max / shards) {
    drop_oldest(shard);
  }
}

void Deduplicator::drop_oldest(Shard& shard) {
  const Node* const oldest = shard.answered.front();
  shard.answered.pop_front();
  shard.bytes -= entry_bytes(*oldest);
  shard.entries.erase(shard.entries.find(oldest->first));
}

std::size_t Deduplicator::entry_bytes(const Node& node) {
  /// List links, bucket and malloc.
  constexpr std::size_t node_bytes = sizeof(Node) + 6 * sizeof(void*);
  constexpr std::size_t reply_bytes = sizeof(Reply) + 4 * sizeof(void*);
  const std::shared_ptr<const Reply>& full_reply = node.second.full_reply;
  return node_bytes + node.first.client.capacity() +
         (full_reply ? reply_bytes + full_reply->value.capacity() + full_reply->why.capacity() : 0);
}

std::size_t Deduplicator::entries() const {
  std::size_t sum = 0;
  for (const Shard& shard : shards_) {
    const MutexLock lock{shard.mutex};
    sum += shard.entries.size();
  }
  return sum;
}

std::size_t Deduplicator::bytes() const {
  std::size_t sum = 0;
  for (const Shard& shard : shards_) {
    const MutexLock lock{shard.mutex};
    sum += shard.bytes;
  }
  return sum;
}

}  // namespace kv::sockets
