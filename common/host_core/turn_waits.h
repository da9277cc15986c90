// Holds back plain writes while a script has its turn for their keys (common/kv/program.h).
//
// The store refuses a younger program, and its front door sends it again. It can't refuse a put
// like that: a later put of the same pipeline could overtake it. So puts wait here, before the
// protocol gets them, and leave in the order of their arrival.
//
// It only decides when a write begins. So it is no part of the replicated state, and a turn that it
// misses costs the script another attempt, and nothing else.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/host_core/input_queue.h"
#include "common/kv/changes/change.h"

namespace kv::host {

class TurnWaits {
 public:
  /// A write waits only for the turns that began before it arrived, and so long at most.
  static constexpr Duration wait_max = std::chrono::seconds{3};

  /// Takes the turns out of the batches, and drops the batches that have nothing else.
  void take_turns(std::vector<ChangeBatch>& batches, Instant now);
  /// False: hold() is false for all requests.
  bool may_hold() const { return !turns_.empty() || !writes_.empty(); }
  /// True: the request must wait, and it is moved here.
  bool hold(WaitingRequest& request, Instant now);
  /// The first write that waits, if its time has come.
  std::optional<WaitingRequest> release(Instant now);
  /// When release() has one. It may be past.
  Instant due() const { return writes_.empty() ? never : free_at(writes_.front()); }

 private:
  struct Turn {
    std::uint64_t holder = 0;
    Instant since;
    Instant until;
  };

  Instant free_at(const WaitingRequest& write) const;

  std::map<Bytes, Turn, std::less<>> turns_;
  std::deque<WaitingRequest> writes_;
};

}  // namespace kv::host
