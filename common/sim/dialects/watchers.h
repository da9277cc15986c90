// Clients that watch the keys of resp_clients.h by CHANGES. They pause, fall behind, and move from
// replica to replica.
//
// Their judge needs no history of the servers. A list only grows, by one token a write, so its
// values show each gap, repeat and reordering. A lock is set only while it is absent, so a missing
// expiry shows too. Reads of a value with its revision pin the ends of what a watcher saw.
//
// One more client polls a prefix that nobody writes, always at one replica. It may only fall behind
// when that replica begins a new history.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "common/kv/change.h"
#include "common/sim/dialects/doors.h"

namespace kv::commands_sim {

class Watchers {
 public:
  /// `world` and `doors` must outlive it. It watches for about `duration`.
  Watchers(sim::World& world, Doors& doors, std::uint32_t nodes, Duration duration);

  /// What is wrong; nothing if each watcher saw the committed history.
  std::optional<std::string> judge() const;

 private:
  /// What one watcher got between two positions, without a GONE.
  struct Span {
    std::string key;  // empty: all keys
    Position from;
    Position to;
    std::vector<Change> changes{};
  };
  struct Watcher {
    std::vector<Doors::Connection*> connections;  // to each node
    Doors::Connection* connection = nullptr;
    std::string key{};
    Span* span = nullptr;
  };

  struct Poller {
    NodeId node;
    Doors::Connection* connection = nullptr;
    std::string position{};       // empty: none
    std::uint64_t histories = 0;  // that its replica has begun
    std::uint64_t asked_in = 0;   // the same when it asked for its position
  };

  void begin_polling(NodeId node);
  void poll();
  void go_on(Watcher& watcher);
  void read(Watcher& watcher);
  void ask(Watcher& watcher);
  void hear(Watcher& watcher, const Answer& answer);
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
  std::vector<Change> reads_;  // the positions have only revisions
};

}  // namespace kv::commands_sim
