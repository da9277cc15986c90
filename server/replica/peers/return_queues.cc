#include "server/replica/peers/return_queues.h"

#include <utility>

#include "common/wire/fields.h"
#include "server/replica/peers/peer_messages.h"

namespace kv::server {

void ReturnQueues::hold(Connection connection, rpc::Dispatcher::Respond respond,
                        const Handshake& own, const std::optional<RespReport>& resp) {
  std::vector<Poll> due;
  {
    const MutexLock lock{mutex_};
    Queue& queue = queues_[connection];
    take_poll(queue, due);
    queue.poll.emplace(Poll{.respond = std::move(respond), .own = own, .frames = {}, .resp = resp});
    if (!queue.batches.empty()) {
      take_poll(queue, due);
    }
  }
  answer(due);
}

bool ReturnQueues::add(Connection connection, const wire::Frame& frame) {
  const std::size_t bytes = wire::frame_header_bytes + frame.body.size();
  const MutexLock lock{mutex_};
  Queue& queue = queues_[connection];
  if (queue.bytes + bytes > bytes_max_) {
    return false;
  }
  if (queue.batches.empty() || queue.batches.back().size() + bytes > peer_batch_bytes_usual) {
    queue.batches.emplace_back();
  }
  wire::append_frame(queue.batches.back(), frame);
  queue.bytes += bytes;
  return true;
}

void ReturnQueues::flush() {
  std::vector<Poll> due;
  {
    const MutexLock lock{mutex_};
    for (auto& [connection, queue] : queues_) {
      if (!queue.batches.empty()) {
        take_poll(queue, due);
      }
    }
  }
  answer(due);
}

void ReturnQueues::close_unless(const std::function<bool(Connection)>& stays) {
  std::vector<Poll> due;
  {
    const MutexLock lock{mutex_};
    for (auto each = queues_.begin(); each != queues_.end();) {
      if (stays(each->first)) {
        ++each;
        continue;
      }
      each->second.batches.clear();
      take_poll(each->second, due);
      each = queues_.erase(each);
    }
  }
  answer(due);
}

/// If the queue has an open poll, moves it to `due`, together with the queue's first batch.
void ReturnQueues::take_poll(Queue& queue, std::vector<Poll>& due) {
  if (!queue.poll) {
    return;
  }
  due.push_back(std::move(*queue.poll));
  queue.poll.reset();
  if (!queue.batches.empty()) {
    queue.bytes -= queue.batches.front().size();
    due.back().frames = std::move(queue.batches.front());
    queue.batches.pop_front();
  }
}

void ReturnQueues::answer(std::vector<Poll>& due) const {
  for (Poll& poll : due) {
    PeerPollAnswer answer{.handshake = std::nullopt, .frames = std::move(poll.frames)};
    // After a very large message, the answer has no space left for the other fields.
    if (answer.frames.size() <= peer_batch_bytes_usual) {
      answer.handshake = std::move(poll.own);
      answer.clock = own_clock_();
      answer.resp = std::move(poll.resp);
    }
    poll.respond({.body = wire::encode(answer)});
  }
}

}  // namespace kv::server
