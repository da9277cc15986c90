// Blocks plain writes to keys that a script has reserved. A script that keeps meeting conflicts
// reserves its keys: it "has its turn" (common/kv/program.h). That is unrelated to a host's turn.
//
// The store refuses a younger program, and the front door sends that program again. The store can't
// refuse a put in the same way, because a later put of the same pipeline could overtake it. So puts
// wait here before the protocol gets them, and leave in the order in which they arrived.
//
// For the same reason they wait behind a write whose stamp lacks the time. The store may return
// that write, and the host then delivers it again.
//
// This class only decides when a write begins, so it is not part of the replicated state. If it
// misses a reservation, the script needs another attempt, and nothing else happens.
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
#include "common/kv/change.h"
#include "common/replica/loop/input_queue.h"
#include "common/replica/loop/open_requests.h"

namespace kv::host {

class BlockedWrites {
 public:
  /// A write waits at most this long, and only for reservations that began before it arrived.
  static constexpr Duration wait_max = std::chrono::seconds{3};

  /// Moves the scripts' reservations out of the batches, and drops the batches that become empty.
  void take_reservations(std::vector<ChangeBatch>& batches, Instant now);
  /// If `request` is a plain write, later ones wait until it is answered. `open` must outlive this
  /// object.
  void wait_behind(const WaitingRequest& request, const OpenRequests& open);
  /// If this is false, hold() returns false for every request.
  bool may_hold() const { return !reservations_.empty() || !writes_.empty() || is_paused(); }
  /// Takes the request and returns true if it must wait.
  bool hold(WaitingRequest& request, Instant now);
  /// Returns the oldest blocked write, if it may proceed.
  std::optional<WaitingRequest> release(Instant now);
  /// Returns when release() will have a write. That time may be in the past.
  Instant due() const { return writes_.empty() || is_paused() ? never : free_at(writes_.front()); }

 private:
  struct Reservation {
    std::uint64_t holder = 0;
    Instant since;
    Instant until;
  };

  Instant free_at(const WaitingRequest& write) const;
  bool is_paused() const { return open_ != nullptr && open_->has(awaited_); }

  std::map<Bytes, Reservation, std::less<>> reservations_;
  std::deque<WaitingRequest> writes_;
  // The arguments of the last wait_behind().
  const OpenRequests* open_ = nullptr;
  RequestId awaited_;
};

}  // namespace kv::host
