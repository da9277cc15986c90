// The changes of a store that the judged operations don't show: writes of other clients, and
// expiry. An answer that such a change can explain proves nothing against the servers.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/checker/operation.h"
#include "tools/logs/files/log_time.h"
#include "tools/logs/model/event.h"

namespace kv::logs {

inline Micros micros_of(sim::HistoryTime time) {
  return std::chrono::floor<std::chrono::microseconds>(time.time_since_epoch()).count();
}

struct ForeignWrite {
  enum class Source : std::uint8_t {
    request,  // that a server logged
    dialect,  // a Redis or memcached client
    expiry,
    gap,  // the servers' logs lack lines
  };

  Source source = Source::request;
  Verb verb = Verb::update;  // put only stores a value, and erase only removes one
  std::string key{};         // empty: any
  Micros visible_from = 0;
  Micros done_at = INT64_MAX;  // a put that begins later overwrites it, and cancels its expiry
  // A write in a client's log is foreign only to histories, and the other way round.
  bool concerns_logs = true;
  bool concerns_histories = true;
};

/// For each operation, a write that could explain its answer, or null. That write may lie between
/// the answer and the last acknowledged put of the key. Both lists have the same clock.
std::vector<const ForeignWrite*> explanations_of(const std::vector<sim::Operation>& history,
                                                 const std::vector<ForeignWrite>& writes);

/// Why the answers about `key` can't be judged.
std::string excuse_text(const ForeignWrite& write, const std::string& key);

/// Collects them from the log lines of one run's servers.
class ForeignWriteReader {
 public:
  /// One write of any key, and without an end, stands for all further ones.
  static constexpr std::size_t writes_max = 100'000;

  struct Found {
    Micros logged_at = 0;
    ForeignWrite write;
    bool was_refused = false;
  };

  /// For a `request` that writes. `write` has its verb and key, and says whom it concerns.
  void request(Micros at, std::uint32_t node, ForeignWrite write, std::string_view fields);
  /// For all other lines. Each server's lines must come in their order.
  void line(Micros at, std::uint32_t node, Event event, std::string_view fields);

  const std::vector<Found>& found() const { return found_; }

 private:
  using Name = std::pair<std::uint32_t, std::string>;  // the node; the operation or the span

  void begin(Micros at, const Name& name, ForeignWrite write);
  void end(Micros at, const Name& name, std::string_view result);

  std::vector<Found> found_;
  std::multimap<Name, std::size_t> open_;  // indexes of found_
};

}  // namespace kv::logs
