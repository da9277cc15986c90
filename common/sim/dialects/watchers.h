// Clients that use the command CHANGES to watch the keys that the clients of resp_clients.h write.
// The watchers pause, fall behind, and move from replica to replica.
//
// The checker needs no history from the servers. A list only grows, by one token for each write, so
// its values reveal each gap, repetition and reordering. A lock is set only while it is absent, so
// two sets in a row reveal a missed expiry. Reads of a value with its revision confirm the first
// and last changes that a watcher saw.
//
// One more client polls a prefix that nobody writes, always at the same replica. Writes to other
// keys must not make that client fall behind. The client may get GONE only when its replica begins
// a new history of changes, for example after a restart.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "common/kv/change.h"
#include "common/sim/dialects/doors.h"

namespace kv::dialects_sim {

class Watchers {
 public:
  /// `world` and `doors` must outlive this object. The clients watch for about `duration`.
  Watchers(sim::World& world, Doors& doors, std::uint32_t nodes, Duration duration);

  /// Describes the first error. Returns nothing if each watcher saw the committed history.
  std::optional<std::string> judge() const;

 private:
  /// An unbroken series of changes that one watcher got between two positions. The answer GONE,
  /// which says that a watcher has fallen too far behind, ends a span.
  struct Span {
    std::string key;  // empty if the watcher watches all keys
    Position from;
    Position to;
    std::vector<Change> changes{};
  };
  struct Watcher {
    std::vector<Doors::Connection*> connections;  // one connection to each node
    Doors::Connection* connection = nullptr;
    std::string key{};
    Span* span = nullptr;
  };

  struct Poller {
    NodeId node;
    Doors::Connection* connection = nullptr;
    std::string position{};  // empty if the poller has no position yet
    /// How often the poller's replica has begun a new history of changes.
    std::uint64_t histories = 0;
    std::uint64_t asked_in = 0;  // the value of `histories` when the poller asked for `position`
  };

  void begin_polling(NodeId node);
  void poll();
  void plan_step(Watcher& watcher);
  void read(Watcher& watcher);
  void ask(Watcher& watcher);
  void handle_changes(Watcher& watcher, const Answer& answer);
  std::string any_key();
  std::optional<std::string> find_broken_chain(const Span& span) const;
  std::optional<std::string> find_missed(const Span& span) const;

  sim::World& world_;
  Doors& doors_;
  Random random_;
  const Duration step_;
  const Instant until_;
  std::deque<Watcher> watchers_;
  Poller poller_;
  std::deque<Span> spans_;
  std::vector<Change> reads_;  // the results of reads; their positions have only a revision
};

}  // namespace kv::dialects_sim
