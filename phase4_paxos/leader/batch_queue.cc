#include "phase4_paxos/leader/batch_queue.h"

#include "common/core/varint.h"

namespace kv::paxos {

void BatchQueue::add(NodeId from, ByteView batch) {
  ByteView commands = batch;
  const auto id = read_batch_id(commands);
  if (id && bytes_ + batch.size() <= bytes_max_ && is_new(*id)) {
    push(from, batch, commands);
  }
}

void BatchQueue::add_again(ByteView value, NodeId self) {
  if (value.empty() || !read_time(value)) {
    return;
  }
  while (const auto batch = read_string(value)) {
    ByteView commands = *batch;
    if (const auto id = read_batch_id(commands); id && id->node == self) {
      push(self, *batch, commands);
    }
  }
}

/// The learners may skip a batch that is early here. So it does not count as seen, and its next
/// copy gets a slot too.
bool BatchQueue::is_new(const BatchId& id) {
  return seen_.is_early(id) || seen_.take(id);
}

/// `commands`: the batch without its ID.
void BatchQueue::push(NodeId from, ByteView batch, ByteView commands) {
  const std::uint64_t count = count_commands(commands);
  bytes_ += batch.size();
  commands_ += count;
  queue_.push_back({Bytes{batch}, count, from});
}

/// Keeps each waiting batch once. After a lost ballot, a batch may be queued again and also sent
/// again. Without this, copies would fill the slots when proposers compete for long.
void BatchQueue::begin_ballot() {
  seen_ = {};
  BatchWindows kept;
  std::erase_if(queue_, [&](const Queued& queued) {
    ByteView batch = queued.batch;
    const BatchId id = read_batch_id(batch).value_or(BatchId{});
    const bool is_copy = seen_.is_early(id) ? !kept.take(id) : !seen_.take(id);
    if (is_copy) {
      bytes_ -= queued.batch.size();
      commands_ -= queued.commands;
    }
    return is_copy;
  });
}

void BatchQueue::clear() {
  queue_.clear();
  bytes_ = 0;
  commands_ = 0;
}

BatchQueue::NextValue BatchQueue::take(Instant now, LogTime log_time,
                                       const std::optional<Bytes>& change, const Quorums& quorums) {
  NextValue next{.value = begin_value(stamper_.stamp(now, log_time))};
  if (change) {
    append_batch(next.value, *change);
  }
  while (!queue_.empty() && next.value.size() < slot_bytes_) {
    const Queued& queued = queue_.front();
    append_batch(next.value, queued.batch);
    next.waiters += {.voters = quorums.of(queued.from), .commands = queued.commands};
    bytes_ -= queued.batch.size();
    commands_ -= queued.commands;
    queue_.pop_front();
  }
  gathering_.left(now);
  return next;
}

}  // namespace kv::paxos
