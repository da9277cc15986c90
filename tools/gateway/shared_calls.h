// Lets transactions that wait at the same time share one call. A call costs etcd and gRPC far more
// than a further operation in it.
//
// Reads only share with reads, so that they need no entry in etcd's log. Writes share only if they
// name no common key. Then it makes no difference that etcd compares for all before it writes.
#pragma once

#include <array>
#include <cstddef>
#include <list>
#include <vector>

#include "tools/gateway/etcd.h"

namespace kv::etcd {

class SharedCalls {
 public:
  /// While a call of reads, or of writes, is open, the next one collects for at most so long.
  static constexpr Duration wait_max = std::chrono::milliseconds{20};
  // Of a shared call. etcd subtracts the outer operations from the limit for the inner ones.
  static constexpr std::size_t ops_max = txn_ops_max * 3 / 4;
  static constexpr std::size_t bytes_max = 256 * 1024;

  explicit SharedCalls(Etcd& etcd) : etcd_(etcd) {}

  /// As Etcd::txn(). etcd checks its quota even if all puts are nested (quota.h).
  void txn(Txn txn, Duration timeout, Etcd::Done done);

 private:
  struct Part {
    Txn txn;
    Instant deadline{};
    Etcd::Done done;
  };
  struct Queue {
    bool writes = false;
    std::list<Part> waiting{};
    std::size_t open_calls = 0;
    bool has_timer = false;
  };

  void send_due(Queue& queue);
  static std::vector<Part> take_parts(Queue& queue);
  void send(Queue& queue, std::vector<Part> parts);
  void hand_out(Queue& queue, std::vector<Part>& parts, Response response);

  Etcd& etcd_;
  std::array<Queue, 2> queues_{Queue{.writes = false}, Queue{.writes = true}};
};

}  // namespace kv::etcd
