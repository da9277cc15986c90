// The changes of a store that the judged operations don't show: writes of other clients, and
// expiry. An answer that such a change can explain proves nothing against the servers.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/checker/operation.h"
#include "tools/logs/files/log_time.h"

namespace kv::logs {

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

}  // namespace kv::logs
