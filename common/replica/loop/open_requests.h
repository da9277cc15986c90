// Tracks the requests that a host has accepted and not yet answered. Each gets exactly one answer.
// Normally the Replica gives it. This class gives it after a timeout, or during an outage.
//
// This class never guesses. It answers `unavailable` only if the write certainly did not happen,
// and `unknown` otherwise.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/replica/loop/delivered_writes.h"
#include "common/replica/loop/host_driver.h"
#include "common/replica/loop/input_queue.h"

namespace kv::host {

class OpenRequests {
 public:
  /// `timeout` counts from a request's submission. `driver` must outlive it.
  OpenRequests(HostDriver& driver, Duration timeout) : driver_(driver), timeout_(timeout) {}

  /// Opens a request. It takes `request.done`, or the requesters of a group.
  void add(WaitingRequest& request);
  /// Turns each command of a group into its own request. Returns none if the group is answered.
  std::vector<WaitingRequest> split(const WaitingRequest& group);
  /// True if a write of the group repeats one that was delivered to the Replica recently.
  bool has_retry(const Command& group) const;
  /// The group must be open.
  std::span<const Requester> requesters_of(RequestId group) const {
    return open_.at(group).requesters;
  }
  /// True if the request may be delivered to the Replica. Otherwise it has been answered.
  bool admit(const WaitingRequest& request);
  /// Call it after delivery. It keeps the command if the Replica may return it for lack of the
  /// cluster's time: see why_time_is_needed.
  void keep_for_resubmission(RequestId id, Command&& command);
  /// Takes the requests that the Replica has returned. The Replica can return a read twice.
  std::vector<std::pair<RequestId, Command>> take_resubmissions() {
    return std::exchange(resubmissions_, {});
  }
  bool has_resubmissions() const { return !resubmissions_.empty(); }
  /// Answers a request. Later answers to the same request are ignored.
  void answer(RequestId id, const Reply& reply);

  /// Defers a command until the first member list exists: see Members::awaits_feature_level().
  void defer(WaitingRequest&& request) { deferred_.push_back(std::move(request)); }
  bool has_deferred() const { return !deferred_.empty(); }
  /// Moves all deferred requests to the front of `waiting`.
  void release_deferred(std::deque<WaitingRequest>& waiting);
  /// Answers the deferred requests that timed out, and returns their bytes. Call it before
  /// expire().
  std::size_t expire_deferred(Instant now);

  /// Fails the open requests at once during an outage. The protocol would keep them for seconds,
  /// and clients would give up before they learn the reason. Call it once a turn, before admit().
  /// If the host has its own reason to serve nobody, `refusal` counts as an outage.
  void check_outage(std::string_view refusal = {});
  /// True if admit() refuses all reads and writes in this turn.
  bool refuses() const { return outage_.refuses; }
  /// Answers the requests that have timed out at `now`.
  void expire(Instant now);
  /// Returns when expire() is due.
  Instant due() const { return deadlines_.empty() ? never : deadlines_.front().first; }

  /// Returns the number of open requests. Each command of a group counts as one.
  std::size_t size() const { return size_; }
  bool empty() const { return open_.empty(); }
  bool has(RequestId id) const { return open_.contains(id); }
  /// Returns how many requests were answered since the last call.
  std::size_t take_answered() { return std::exchange(answered_, 0); }
  /// Returns how many writes in a row have failed. A group counts as one.
  std::size_t failed_writes() const { return failed_writes_; }
  void forget_failed_writes() { failed_writes_ = 0; }

  // Names of release 0.3.0.
  void keep(RequestId id, Command&& command) { keep_for_resubmission(id, std::move(command)); }
  std::vector<std::pair<RequestId, Command>> take_returned() { return take_resubmissions(); }
  bool has_returned() const { return has_resubmissions(); }
  void look_at_outage() { check_outage(); }

 private:
  /// `other` means a ping or a change of members. The Replica answers these, even in an outage.
  enum class Kind : std::uint8_t { read, write, other };
  struct Open {
    Service::Done done;
    Kind kind = Kind::other;
    bool delivered = false;  // the Replica has received it
    bool began_in_outage = false;
    bool is_repeated = false;
    std::optional<Command> command{};
    std::vector<Requester> requesters{};  // a group has these instead of `done`
    Instant deadline{};
  };
  using Table = std::unordered_map<RequestId, Open>;

  void finish(Table::iterator request, const Reply& reply);
  void finish_group(Open& group, const Reply& reply);
  void send_answer(RequestId id, const Reply& reply, const Service::Done& done);
  Open& open_single(const Open& group, Requester& requester);
  std::optional<Reply> with_outage_reason(const Open& request, const Reply& reply) const;

  HostDriver& driver_;
  const Duration timeout_;
  Table open_;
  std::deque<std::pair<Instant, RequestId>> deadlines_;
  std::vector<std::pair<RequestId, Command>> resubmissions_;
  std::deque<WaitingRequest> deferred_;
  DeliveredWrites delivered_writes_;
  Outage outage_;  // the result of this turn's check_outage()
  std::size_t size_ = 0;
  std::size_t answered_ = 0;
  std::size_t failed_writes_ = 0;
  Reply grouped_reply_;  // reused, to avoid allocations
};

}  // namespace kv::host
