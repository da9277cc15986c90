// Reads operations from clients' logs. Each has two lines: one for the request, one for the result.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "common/checker/history.h"
#include "tools/logs/compare_stats.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/model/event.h"

namespace kv::logs {

struct ClientOperation {
  sim::Operation operation;  // with the log's times, in whole microseconds
  bool known = true;         // the log has everything; false if it only has the length of a value
  std::size_t source = 0;    // as passed to line() with the request
  std::uint64_t line = 0;    // of its result, or of its request if it has none: see at_line()
  std::string_view client;   // its name; valid as long as the ClientLog
};

/// What the resolution of one microsecond may hide, in both directions.
inline constexpr std::chrono::microseconds clock_grain{2};

/// Prepares an operation from a log for the checker. Within a microsecond the order is not known,
/// so the operation must count as slightly longer than it was.
void widen_to_clock_grain(sim::Operation& operation);

/// Matches the two lines of each operation in any order, since logs get rotated, merged and sorted.
/// Memory grows with the unmatched lines, up to alone_max. In the long run, a line allocates
/// nothing.
class ClientLog {
 public:
  static constexpr std::size_t alone_max = 1'000'000;  // unmatched requests and results
  static constexpr std::size_t names_max = 10'000;     // different clients

  enum class Heard : std::uint8_t { nothing, an_end, not_understood, too_many_alone };

  /// The number of the line that comes next.
  void at_line(std::uint64_t number) { line_ = number; }

  /// Processes a line of `client` with `event`; `fields` is the rest of the line. After an_end,
  /// ended(), ended_op() and latency_ns() describe the operation until the next call.
  /// not_understood: something is missing, as in a truncated line.
  Heard line(Micros at, std::string_view client, Event event, std::string_view fields,
             std::size_t source = 0);

  /// Instead of line(), for the request `op` that went to another run: it is not missing.
  void pass_over(std::string_view client, std::string_view op);

  ClientOperation& ended() { return ended_.mapped(); }
  const std::string& ended_op() const { return ended_.key(); }
  std::uint64_t latency_ns() const { return latency_ns_; }

  /// How far the clock was set back between two lines of a client. The numbers and durations of its
  /// operations show that. 0: it was not.
  Micros set_back() const { return set_back_; }

  /// A run of a client whose operations are not all there, since each has the next number. Empty:
  /// there is none.
  std::string run_with_gap() const;

  /// After the last file: `take` gets the operations without a result, which count as unknown.
  /// Returns one of the results without a request, as "op=ID"; empty if there is none.
  std::string finish(const std::function<void(const std::string& op, ClientOperation& open)>& take);

 private:
  struct Hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view text) const {
      return std::hash<std::string_view>{}(text);
    }
  };
  struct End {
    Micros at = 0;
    std::uint64_t line = 0;
    Status status = Status::unknown;
    std::optional<std::string_view> value;  // exactly as in the line
    std::uint64_t us = 0;
    bool known = true;
  };
  struct LoneEnd {
    End end;
    std::string value;  // end.value points into it
  };
  struct Numbers {  // of a run's operations
    std::uint64_t last = 0;
    std::uint64_t count = 0;
    std::uint64_t passed_over = 0;
  };
  struct Client {
    std::uint64_t number = 0;
    std::map<std::string, Numbers, std::less<>> runs;
    std::string run;  // of the last request: its ID without the number
    std::uint64_t sequence = 0;
    Micros at = 0;
  };
  using Open = std::unordered_map<std::string, ClientOperation, Hash, std::equal_to<>>;

  Heard request(Micros at, std::string_view client, std::string_view fields, std::size_t source);
  Heard end(Micros at, std::string_view fields);
  Heard complete(Open::node_type open, const End& end);
  Client& client_of(std::string_view name);
  Numbers* numbers_of(Client& client, std::string_view op);
  void watch_clock(Client& client, std::string_view op, Micros at);

  Open open_;
  Open::node_type ended_;  // reused for the next request
  std::unordered_map<std::string, LoneEnd> lone_ends_;
  std::uint64_t latency_ns_ = 0;
  std::uint64_t line_ = 0;
  std::string op_;
  std::map<std::string, Client, std::less<>> clients_;
  std::string_view last_client_;  // a key of clients_
  Client* last_ = nullptr;
  Micros set_back_ = 0;
};

}  // namespace kv::logs
