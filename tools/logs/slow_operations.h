// Finds the interesting operations of a run: the slowest, and those without a known result.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/checker/operation.h"
#include "tools/logs/compare_stats.h"
#include "tools/logs/model/timeline.h"

namespace kv::logs {

/// A time in which a key was locked in two-phase commit: `node` had voted for a write of the key,
/// and did not know yet whether that write was committed or aborted.
struct KeyInDoubt {
  Interval when;
  std::string key;
  std::string op;  // the ID of that write
  std::uint32_t node = 0;
  std::uint32_t coordinator = 0;
};

/// A long wait of a server. The server logs the wait when it is over.
struct Wait {
  enum class Kind : std::uint8_t {
    disk,   // the server waited until its records were on disk
    queue,  // requests waited in a queue until the replica took them
    turn,   // 2PC: a write waited until no other transaction held its key
    votes,  // the server waited until enough replicas had agreed
  };
  Interval when;
  Kind kind = Kind::disk;
  std::uint32_t node = 0;  // the node that waited
  std::uint32_t last = 0;  // for `votes`: the node whose vote came last
  std::string op;          // the operation that waited; empty: all operations
};

struct Notable {
  std::string what;  // the operation's verb and key, such as "put k3"
  std::string op;    // the operation's ID; empty if it has none
  std::optional<std::uint64_t> client;
  Status status = Status::unknown;
  Micros call = 0;
  Micros end = 0;  // equals `call` if the operation never ended
  std::uint64_t latency_ns = 0;
};

/// Keeps the slowest operations, and the first operations that failed or have an unknown outcome.
class SlowOperations {
 public:
  static constexpr std::size_t slowest_max = 150;
  static constexpr std::size_t failed_max = 100;

  /// From now on, keeps only operations that were in flight at some time in `within`. If `op` is
  /// not empty, keeps only the operation with that ID.
  void look_for(const Interval& within, std::string op) {
    within_ = within;
    op_ = std::move(op);
  }

  void add(const Finished& finished, std::string_view op, const checker::Operation& operation);

  /// Returns all kept operations, sorted by the time of their requests.
  std::vector<Notable> all() const;
  /// Returns at most `most` operations, the slowest first. Operations without an answer come last.
  std::vector<Notable> slowest_first(std::size_t most) const;

 private:
  Interval within_{INT64_MIN, INT64_MAX};
  std::string op_;
  /// A heap with the fastest kept operation on top, to be replaced first.
  std::vector<Notable> slowest_;
  std::vector<Notable> failed_;
};

/// The command that shows the operation's path through the replicas: quintet trace DIR --op=ID.
std::string trace_command_for(std::string_view folder, std::string_view op);

}  // namespace kv::logs
