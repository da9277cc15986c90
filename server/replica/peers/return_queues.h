// Holds the messages that go back over connections which peers opened
// (common/replica/members/peer_table.h).
//
// An RPC server can send data only as the answer to a call. So the peer keeps a `peer.poll` call
// open, and the answer to that call carries the messages. Any thread may call every method.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "common/core/mutex.h"
#include "common/replica/members/cluster_clock.h"
#include "common/replica/members/peer_table.h"
#include "common/wire/frame.h"
#include "phase2_rpc/server/dispatcher.h"
#include "server/replica/peers/peer_contact.h"

namespace kv::server {

class ReturnQueues {
 public:
  using Connection = PeerTable::Connection;

  /// `bytes_max` is the limit of each queue.
  ReturnQueues(std::size_t bytes_max, std::function<ClockReport()> own_clock)
      : bytes_max_(bytes_max), own_clock_(std::move(own_clock)) {}

  /// Keeps a poll open until there are messages for the caller, or until the next poll arrives. The
  /// poll's answer will carry `own` and `resp`.
  void hold(Connection connection, rpc::Dispatcher::Respond respond, const Handshake& own,
            const std::optional<RespReport>& resp = {});
  /// Queues a message for the next flush() or poll. Returns false if the queue is full.
  bool add(Connection connection, const wire::Frame& frame);
  void flush();
  /// Drops the messages of the connections for which `stays` is false, and answers their polls.
  /// `stays` must not call this object.
  void close_unless(const std::function<bool(Connection)>& stays);

 private:
  struct Poll {
    rpc::Dispatcher::Respond respond;
    Handshake own;
    Bytes frames;
    std::optional<RespReport> resp;
  };
  struct Queue {
    std::optional<Poll> poll;
    std::deque<Bytes> batches;
    std::size_t bytes = 0;
  };

  static void take_poll(Queue& queue, std::vector<Poll>& due);
  void answer(std::vector<Poll>& due) const;

  const std::size_t bytes_max_;
  const std::function<ClockReport()> own_clock_;
  Mutex mutex_;  // not held while polls are answered
  std::map<Connection, Queue> queues_ QUINTET_GUARDED_BY(mutex_);
};

}  // namespace kv::server
