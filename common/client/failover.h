// A transport to several servers. It stays with one while that serves. It moves to the next one
// when a server is unreachable, silent, or answers UNAVAILABLE or UNKNOWN.
//
// The servers may be replicas of one store, or separate stores. So a write goes to a second server
// only if the first certainly did not execute it, or if both remember operations in the same
// memory. Otherwise the write stays unknown, and the next operation goes to the next server.
//
// To keep that case rare, a server that was not heard lately must answer a PING first.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/client/transport.h"
#include "common/core/time.h"
#include "common/kv/command.h"

namespace kv::client {

class Failover final : public Transport {
 public:
  struct Options {
    std::string name;  // for people: "tcp a:1111,b:1111"
    std::function<Instant()> now;
    /// Sleeps. If it is set, an operation waits for servers to start: see start_wait().
    std::function<void(Duration)> pause;
    /// If it is set and returns true, an operation goes to no further server.
    std::function<bool()> should_end = {};
  };

  /// A server that answered so recently gets the next operation without a PING. This only
  /// saves a round trip: no result depends on it.
  static constexpr Duration silence_trusted_max = std::chrono::milliseconds{100};
  /// A PING or a read may take half of the time that is left, and a PING no more than this. The
  /// last server of a round, and a write, get all the time.
  static constexpr Duration ping_timeout_max = std::chrono::seconds{1};
  /// Between two rounds in which nothing listened anywhere.
  static constexpr Duration round_pause = std::chrono::milliseconds{100};

  /// `servers`: at least one, in the order in which to try them.
  Failover(std::vector<std::unique_ptr<Transport>> servers, Options options, EventSink& events);

  /// If no server serves, it returns the failure that says the most.
  CallResult call(const Command& command, Duration timeout) override;
  std::string server() const override { return options_.name; }

 private:
  struct Round;

  CallResult go_round(const Command& command, Instant deadline, Duration timeout);
  CallResult ask_current(const Command& command, Round& round);
  CallResult send_operation(const Command& command, Round& round);
  std::optional<CallResult> failure_of_ping(const Command& command, Duration timeout);
  bool should_end() const { return options_.should_end && options_.should_end(); }
  Duration time_left(const Round& round) const;
  void leave_current(const CallResult& failure);
  void announce_move();

  std::vector<std::unique_ptr<Transport>> servers_;
  Options options_;
  EventSink& events_;
  std::size_t current_ = 0;
  std::optional<Instant> heard_at_;  // from the current server
  std::size_t announced_ = 0;        // people believe that this server is in use
  std::string why_left_;             // the announced server
  std::uint64_t pings_ = 0;
};

}  // namespace kv::client
