// Foreign writes are changes of a store that are missing from the checked operations: writes of
// other clients, and values that expire. If such a change can explain an answer, that answer does
// not count as a violation of linearizability.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/checker/operation.h"
#include "tools/logs/files/log_time.h"
#include "tools/logs/model/step.h"

namespace kv::logs {

inline Micros micros_of(checker::HistoryTime time) {
  return std::chrono::floor<std::chrono::microseconds>(time.time_since_epoch()).count();
}

inline checker::HistoryTime history_time(Micros at) {
  return checker::HistoryTime{std::chrono::microseconds{at}};
}

struct ForeignWrite {
  enum class Source : std::uint8_t {
    /// A server logged the write's request, but no client's file has that request.
    request,
    dialect,  // the write came from a Redis or memcached client
    expiry,
    gap,   // the servers logged only a sample of the requests
    kill,  // a killed server's log lacks its last lines
  };

  Source source = Source::request;
  Verb verb = Verb::update;  // `put` can only store a value, and `erase` can only remove one
  std::string key{};         // empty: the write may have changed any key
  Micros visible_from = 0;
  /// The time by which the foreign write was complete. A put that begins later replaces the value
  /// and its lifetime, so the foreign write can't explain any answer after that put.
  Micros done_at = INT64_MAX;
  // A run gets two separate linearizability checks: one of its clients' logs, and one of its
  // history files. These flags say which of the two checks doesn't see this write, and so must
  // allow for it. For example, the check of the histories doesn't see a write in a client's log.
  bool concerns_logs = true;
  bool concerns_histories = true;
};

/// Returns for each operation a foreign write that could explain its answer, or null. Such a write
/// may have taken effect between the last acknowledged put of the key and the answer. Both lists
/// must use the same clock.
std::vector<const ForeignWrite*> explanations_of(const std::vector<checker::Operation>& history,
                                                 const std::vector<ForeignWrite>& writes);

/// Returns a sentence that says why the answers about `key` can't be judged.
std::string excuse_text(const ForeignWrite& write, const std::string& key);

/// Collects the foreign writes from the log lines of one run's servers.
class ForeignWriteReader {
 public:
  /// At most this many writes are kept one by one. All further writes are merged into a single
  /// entry, which may have changed any key at any later time.
  static constexpr std::size_t writes_max = 100'000;

  struct Found {
    Micros logged_at = 0;
    ForeignWrite write;
    bool was_refused = false;
  };

  /// Processes a server's `request` line for a write. The caller sets the verb, the key and the two
  /// `concerns_` flags of `write`.
  void request(Micros at, std::uint32_t node, ForeignWrite write, std::string_view fields);
  /// Processes any other line of a server. Each server's lines must come in their original order.
  void line(Micros at, std::uint32_t node, Event event, std::string_view fields);

  const std::vector<Found>& found() const { return found_; }

 private:
  /// Identifies a write in the logs: the node that took it, and the operation's ID or, for Redis
  /// and memcached writes, the log field `span`.
  using Name = std::pair<std::uint32_t, std::string>;

  void begin(Micros at, const Name& name, ForeignWrite write);
  void end(Micros at, const Name& name, std::string_view result);

  std::vector<Found> found_;
  /// The writes that have not ended yet, as indexes into found_.
  std::multimap<Name, std::size_t> open_;
};

}  // namespace kv::logs
