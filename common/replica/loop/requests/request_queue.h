// Owns every request that a host has accepted and that the protocol has not received.
//
// The queue has a *lane*, a FIFO list, for each reason to wait. decide_admission() decides about
// the first request of a lane. If that request must now wait for a reason that is checked later, it
// moves to the end of that reason's lane. So reads pass writes that wait, and requests that wait
// for the same reason keep their order. The lanes of the reasons that are checked last are served
// first, so a write never overtakes an earlier write. Only a script's commit passes the writes that
// wait for a reserved key.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/replica/loop/input_queue.h"
#include "common/replica/loop/open_requests.h"
#include "common/replica/loop/requests/admission.h"
#include "common/replica/loop/requests/key_reservations.h"

namespace kv::host {

/// Use it from one thread at a time.
class RequestQueue {
 public:
  struct Options {
    Duration timeout{};  // counts from a request's submission
    /// serve() stops delivering when it has reached one of these limits.
    std::size_t turn_requests_max = 0;
    std::size_t turn_bytes_max = 0;
  };
  /// A callback that delivers or refuses a request as it leaves the queue. The callback may move
  /// the command out of the request.
  using OnLeave = std::function<void(WaitingRequest&, Admission)>;

  /// `open` must outlive the queue.
  RequestQueue(OpenRequests& open, const Options& options) : open_(open), options_(options) {}

  /// Registers the request with OpenRequests, and appends it to the queue.
  void add(WaitingRequest&& request);
  /// Puts a command back into the queue after the protocol has returned it unexecuted: see
  /// OpenRequests::OnReturn.
  void resubmit(RequestId id, Command&& command, Instant now);

  /// Calls `on_leave`, in order, for each request that need not wait. The queue itself fills in
  /// `host.may_block_writes` and `host.turn_is_full`.
  void serve(Instant now, HostFacts host, const OnLeave& on_leave);
  /// Returns the time at which serve() will next have work, assuming that `host` does not change.
  /// That time may be in the past.
  Instant due(Instant now, HostFacts host) const;

  /// Sets the end of the startup phase, in which the host holds writes back. A waiting write can
  /// make the phase end earlier, so that at least half of the write's timeout is left for the
  /// protocol.
  void start_until(Instant end) { starts_until_ = end; }
  bool is_starting(Instant now) const { return now < starts_until_; }
  /// Records which keys scripts have reserved, according to `batches`: see
  /// KeyReservations::take_from().
  void take_reservations(std::vector<ChangeBatch>& batches, Instant now) {
    reservations_.take_from(batches, now);
  }
  /// If `request` is a write other than a script's commit, later writes wait until it is answered.
  /// Call it for a write that was delivered while the cluster's time was unknown: the store may
  /// hand that write back, and no later write must overtake it.
  void block_writes_behind(const WaitingRequest& request);

  bool empty() const { return commands_ == 0; }
  /// Returns the number of waiting requests. Each command of a group counts as one.
  std::size_t size() const { return commands_; }
  /// Returns the bytes of the requests that have left the queue since the last call: see
  /// InputUsed::request_bytes.
  std::size_t take_released_bytes() { return std::exchange(released_bytes_, 0); }

 private:
  /// The lanes, in the order in which they are served. A request only moves to a lane that is
  /// served earlier.
  enum Lane : std::uint8_t {
    resubmitted,
    blocked,
    window,
    disk,
    founders,
    start,
    arrived,
    lane_count
  };

  static Lane lane_after(Lane lane, Admission::Reason wait);
  RequestFacts facts_of_first(Lane lane, Instant now) const;
  bool is_blocked(const WaitingRequest& request, Lane lane, Instant now) const;
  bool awaits_earlier_write() const { return awaited_ != RequestId{} && open_.has(awaited_); }
  bool may_block_writes() const;
  void split_first(Lane lane);
  WaitingRequest take_first(Lane lane);

  OpenRequests& open_;
  const Options options_;
  std::array<std::deque<WaitingRequest>, lane_count> lanes_;
  KeyReservations reservations_;
  RequestId awaited_{};  // the write that later writes wait for: see block_writes_behind()
  Instant starts_until_{};
  std::size_t commands_ = 0;
  std::size_t released_bytes_ = 0;
};

}  // namespace kv::host
