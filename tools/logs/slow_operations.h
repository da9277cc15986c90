// Finds the interesting operations of a run: the slowest, and those without a known result.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/logs/compare_stats.h"
#include "tools/logs/model/timeline.h"

namespace kv::logs {

/// Two-phase commit: `node` does not know how the last write of this key ended.
struct KeyInDoubt {
  Interval when;
  std::string key;
  std::string op;  // that write
  std::uint32_t node = 0;
  std::uint32_t coordinator = 0;
};

/// A long wait of a server, which it logged at the end.
struct Wait {
  enum class Kind : std::uint8_t {
    disk,   // until records were durable
    queue,  // of requests, until the replica took them
    turn,   // 2PC: of one write, until its key was free
    votes,  // until enough replicas had agreed
  };
  Interval when;
  Kind kind = Kind::disk;
  std::uint32_t node = 0;  // the node that waited
  std::uint32_t last = 0;  // votes: the node whose vote came last
  std::string op;          // the operation that waited; empty: all
};

struct Notable {
  std::string what;  // "put k3"
  std::string op;    // its ID; empty: it has none
  std::optional<std::uint64_t> client;
  Status status = Status::unknown;
  Micros call = 0;
  Micros end = 0;  // if it has no end: its call
  std::uint64_t latency_ns = 0;
};

/// Keeps the slowest operations, and the first ones without a good end.
class SlowOperations {
 public:
  static constexpr std::size_t slowest_max = 150;
  static constexpr std::size_t failed_max = 100;

  /// From now on, only operations count that were unfinished at some time within `within`. Unless
  /// `op` is empty, only the one with that ID counts.
  void look_for(const Interval& within, std::string op) {
    within_ = within;
    op_ = std::move(op);
  }

  /// Before the first operation: keeps so many instead of slowest_max.
  void keep_up_to(std::size_t most) { kept_max_ = most; }

  /// Whether show() would keep such an operation. It is cheap, and mostly false.
  bool wants(const Finished& finished, std::string_view op) const;
  void show(const Finished& finished, std::string what, std::string op, std::uint64_t client);

  /// Sorted by their calls.
  std::vector<Notable> all() const;
  /// At most `most` of them, the slowest first. Operations without an answer come last.
  std::vector<Notable> slowest_first(std::size_t most) const;

 private:
  Interval within_{INT64_MIN, INT64_MAX};
  std::string op_;
  std::size_t kept_max_ = slowest_max;
  std::vector<Notable> slowest_;  // a heap with the fastest on top
  std::vector<Notable> failed_;
};

/// The command that shows the operation's path through the replicas: quintet trace DIR --op=ID.
std::string trace_command_for(std::string_view folder, std::string_view op);

}  // namespace kv::logs
