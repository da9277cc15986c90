// What a front door needs of a ShardedStore for a command on one key: it takes the lock of that
// key's shard, and then one of a single store's routes (store_routes.cc). Callable from any thread.
#pragma once

#include <cstddef>
#include <functional>
#include <span>

#include "common/core/bytes.h"

namespace kv {

class Store;
struct HashedKey;

class Shards {
 public:
  /// One call takes at most so many keys or requests.
  static constexpr std::size_t at_once_max = 16;

  Shards() = default;
  Shards(const Shards&) = delete;
  Shards& operator=(const Shards&) = delete;
  virtual ~Shards() = default;

  /// As Store::expect(). It waits for no lock.
  virtual void expect(std::span<HashedKey> keys) = 0;
  /// Calls `work` with the store that has this stored key, under its lock. `work` may use no other
  /// key, and may change the store only if `writes`. Then Store::is_full() counts all shards.
  virtual void with_store_of(ByteView key, bool writes,
                             const std::function<void(Store&)>& work) = 0;
  /// Executes the first of these requests (Program::requests) one by one, appends their answers,
  /// and returns their number. It stops after long answers, and before a request that needs a
  /// program, such as one that must wait for a turn. It may also stop earlier.
  virtual std::size_t try_requests(ByteView requests, Bytes& answers) = 0;
};

}  // namespace kv
