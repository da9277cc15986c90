// What a server's own store offers beyond Service: it executes a request during the call, on the
// caller's thread. Phases 1 and 2 have such a store. server/store/ has the classes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "common/core/bytes.h"
#include "common/kv/plain_request.h"
#include "common/kv/service.h"

namespace kv {

class Items;
struct Basis;
struct Changes;

/// Only execute() is needed. The other calls save time, and may decline.
class LocalService : public Service {
 public:
  LocalService* local() override { return this; }
  void submit(const Command& command, Done done) override {
    done(Reply::copy_of(execute(command)));
  }

  /// Executes any command. The strings of the reply are valid until this thread's next call.
  virtual ReplyView execute(const Command& command) = 0;

  /// The short way: executes up to plain_requests_max requests in their order, each at its own
  /// instant, and returns how many. It loads their entries into the CPU's caches together.
  ///
  /// It stops before a request that is not a simple success, such as a put into a full store, a
  /// retry, or a get of an expired item. The caller passes that request to execute().
  virtual std::size_t execute_plain(std::span<const PlainRequest> /*requests*/,
                                    PlainAnswers& /*answers*/) {
    return 0;
  }

  // These are for the other commands of Redis and memcached.

  /// Whether execute() should get a whole pipeline as one program. It should not if that would hold
  /// many locks, or overfill a cache.
  virtual bool wants_pipelines() const { return false; }
  /// Executes the first of these requests (Program::requests) one by one, appends their answers,
  /// and returns their number. It stops after long answers, and before a request that needs a
  /// program, such as one that must wait for a reserved key. It may also stop earlier.
  virtual std::size_t try_requests(ByteView /*requests*/, Bytes& /*answers*/) { return 0; }

  using Work = std::function<void(Items&, const Basis&, Changes&)>;
  /// What a Work may lock, if other threads use the store too.
  struct Reach {
    bool may_lock_all = false;
    std::optional<ByteView> only_key{};  // it uses no other stored key
  };
  enum class Alone : std::uint8_t { declined, done, store_is_full };
  /// Calls `work` while no other command uses its keys, and commits its changes.
  virtual Alone run_alone(const Work& /*work*/, const Reach& /*reach*/) { return Alone::declined; }
};

}  // namespace kv
