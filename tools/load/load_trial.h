// One client of a recorded run: it chooses the next operation, and decides when to repeat it and
// what the history says. It uses no socket and no clock.
//
// Every written value is unique, so a value shows which operation wrote it. An operation ends with
// the server's answer; or as unknown, if it was sent and no answer came; or as unavailable, if it
// was never sent. common/client/certainty.h has the rules for several attempts, and for the new
// name that the client takes after "session expired".
#pragma once

#include <cstdint>
#include <string>

#include "common/checker/history.h"
#include "common/core/random.h"
#include "common/wire/text/line.h"
#include "tools/load/load_keys.h"

namespace kv::load {

struct TrialMix {
  std::string run;  // part of every key, value and ID, so that runs don't mix
  std::uint64_t keys = 100;
  KeySkew skew = KeySkew::even;
  std::size_t value_bytes = 16;  // at least
  unsigned gets_percent = 50;
  unsigned deletes_percent = 0;
  unsigned swaps_percent = 0;  // the others are puts
  bool with_ids = true;
  std::uint64_t seed = 1;
};

class Trial {
 public:
  Trial(const TrialMix& mix, std::uint64_t client);

  /// Draws the next operation, which starts at `now`.
  void begin(checker::HistoryTime now);
  /// The same, but a read of this key.
  void begin_read(checker::HistoryTime now, std::uint64_t key);

  /// The same for each attempt in one session.
  const Command& command() const { return command_; }

  enum class Next : std::uint8_t { over, again };

  /// An answer arrived. If it does not belong to this operation, nothing changes.
  Next answered(const wire::LineAnswer& answer);
  bool is_mine(const wire::LineAnswer& answer) const;

  /// An attempt ended without an answer. `sent`: some of it may have reached the server.
  Next attempt_failed(bool sent);

  /// There will be no further attempt. Sets the result from what is known.
  void give_up();

  /// Call it after `over` or give_up(), with that time. Unknown operations have no return.
  const checker::Operation& end(checker::HistoryTime now);

  /// The ID in the request line and the logs; empty without IDs.
  std::string id() const;
  Status result() const { return operation_.result; }

 private:
  void start(Verb verb, std::uint64_t key, checker::HistoryTime now);
  void set_origin();
  std::string unique_value();
  void remember_value(const wire::LineAnswer& answer);
  bool may_repeat() const { return mix_.with_ids || operation_.verb == Verb::get; }
  Next settle(Status status);

  const TrialMix mix_;
  const KeyDraw keys_;
  const std::uint64_t client_;
  Random random_;
  std::uint64_t sequence_ = 0;
  std::uint64_t sessions_ = 1;
  std::string last_value_;  // the expected value for a compare-and-set
  checker::Operation operation_;
  Command command_;
  bool in_doubt_ = false;  // an attempt may have been executed
  bool settled_ = false;
};

}  // namespace kv::load
