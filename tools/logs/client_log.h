// Reads operations from clients' logs. Each has two lines: one for the request, one for the result.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "common/checker/history.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/files/log_time.h"
#include "tools/logs/model/step.h"

namespace kv::logs {

struct ClientOperation {
  checker::Operation operation;  // with the log's times, in whole microseconds
  bool known = true;       // false if the log has only the length of a value, and not the value
  std::size_t source = 0;  // the `source` that ClientLog::line() got with the request line
  /// The number of the log line with the result, or of the request line if there is no result.
  std::uint64_t line = 0;
  std::uint64_t request_line = 0;
  std::string_view client;  // the client's name; valid as long as the ClientLog
  Micros latency_us = 0;    // as the client has measured it; set by the result line
};

/// Matches the request line and the result line of each operation. Lines may come in any order,
/// since logs get rotated, merged and sorted. Memory grows with the unmatched lines, up to
/// `alone_max`. Once the buffers have grown, a line causes no allocation.
class ClientLog {
 public:
  /// At most this many requests may wait for their result line, and at most this many results for
  /// their request line.
  static constexpr std::size_t alone_max = 1'000'000;
  static constexpr std::size_t names_max = 10'000;  // the most client names that are tracked

  enum class Heard : std::uint8_t { nothing, an_end, not_understood, too_many_alone };

  /// Processes the log line with this `number`, from `client`. `fields` is the part of the line
  /// after `event`. Returns `an_end` if the line completes an operation: then ended() and
  /// ended_op() describe that operation until the next call. Returns `not_understood` if a field is
  /// missing, as in a truncated line.
  Heard line(Micros at, std::uint64_t number, std::string_view client, Event event,
             std::string_view fields, std::size_t source);

  /// Call this instead of line() for a request that the caller ignores, because the request went to
  /// another cluster. The request's sequence number then still counts as seen, so run_with_gap()
  /// does not report a missing operation.
  void pass_over(std::string_view client, std::string_view op);

  ClientOperation& ended() { return ended_.mapped(); }
  const std::string& ended_op() const { return ended_.key(); }

  /// How far the clock was set back between two lines of a client, or 0 if it was not. The sequence
  /// numbers and durations of the client's operations reveal such a jump.
  Micros set_back() const { return set_back_; }

  /// Detects missing log lines. Each client process numbers its operations consecutively, so a
  /// missing number means that an operation is in none of the logs. Returns the prefix that the
  /// operation IDs of that process share, or nothing if no number is missing.
  std::optional<std::string> run_with_gap() const;

  using Open = std::unordered_map<std::string, ClientOperation>;  // by the operation's ID

  /// Call this after the last file. Removes and returns the requests that have no result line. The
  /// outcome of such an operation is unknown.
  Open take_open() { return std::exchange(open_, {}); }
  /// Returns the ID of one result that has no request line, if there is such a result.
  std::optional<std::string> lone_end() const {
    return lone_ends_.empty() ? std::nullopt : std::optional{lone_ends_.begin()->first};
  }

 private:
  /// A result line whose request line has not come yet.
  struct LoneEnd {
    Micros at = 0;
    std::uint64_t line = 0;
    std::string fields;
  };
  /// The sequence numbers seen so far in the operation IDs of one client process.
  struct Numbers {
    std::uint64_t last = 0;
    std::uint64_t count = 0;
  };
  struct Client {
    std::uint64_t number = 0;
    std::string_view name;  // its key in clients_
    std::map<std::string, Numbers, std::less<>> runs;
    std::string run;  // the ID of the last request, without its sequence number
    std::uint64_t sequence = 0;
    Micros at = 0;
  };

  Heard request(Micros at, std::uint64_t line, std::string_view client, std::string_view fields,
                std::size_t source);
  Heard end(Micros at, std::uint64_t line, std::string_view fields);
  Client& client_of(std::string_view name);
  Numbers* numbers_of(Client& client, std::string_view op);
  void check_clock(Client& client, std::string_view op, Micros at);

  Open open_;
  /// The last completed operation. The next request reuses this map node, to save an allocation.
  Open::node_type ended_;
  std::unordered_map<std::string, LoneEnd> lone_ends_;
  std::string op_;
  std::map<std::string, Client, std::less<>> clients_;
  Micros set_back_ = 0;
};

}  // namespace kv::logs
