// Tracks the requests that a host has accepted and not yet answered. Each gets exactly one answer.
// Normally the Replica gives the answer. This class answers after a timeout, or during an outage.
//
// This class never guesses. It answers `unavailable` only if the write certainly did not happen,
// and `unknown` otherwise.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/replica/loop/delivered_writes.h"
#include "common/replica/loop/input_queue.h"
#include "common/replica/loop/loop_environment.h"
#include "common/replica/loop/requests/write_window.h"

namespace kv::host {

/// The reason for refusing a request that timed out before the Replica received it.
inline constexpr const char* why_too_busy = "this replica is too busy";
/// The reason for refusing a write that timed out while it waited for the disk or the protocol to
/// catch up.
inline constexpr const char* why_overloaded = "the cluster is overloaded";

class OpenRequests {
 public:
  /// Receives a command that the Replica has handed back because the command needs the cluster's
  /// time. The request stays open. The Replica can hand the same read back twice. A read that
  /// did not fit into the reply to its group comes back too, without a stamp.
  using OnReturn = std::function<void(RequestId, Command&&)>;

  /// `timeout` counts from a request's submission. `environment` must outlive this object.
  OpenRequests(LoopEnvironment& environment, Duration timeout, std::size_t window_bytes_min,
               OnReturn on_return)
      : environment_(environment),
        timeout_(timeout),
        on_return_(std::move(on_return)),
        window_(timeout, window_bytes_min) {}

  /// Opens a request. Moves `request.done`, or the requesters of a group, out of `request`.
  void add(WaitingRequest& request);
  /// Turns each command of a group into its own request. The group must have been added, and not
  /// yet answered.
  std::vector<WaitingRequest> split(const WaitingRequest& group);
  /// True if a write in `group` is a retry of a write that was delivered to the Replica recently.
  bool has_retry(const Command& group) const;
  /// Returns the ID and reply callback of each command in a group. The group must have been added,
  /// and not yet answered.
  std::span<const Requester> requesters_of(RequestId group) const {
    return open_.at(group).requesters;
  }
  /// Call it just before the Replica receives the request, which must still be unanswered. If the
  /// request is a write that had to wait for the disk or the protocol to catch up, its timeout
  /// starts again here. Otherwise, under overload, every write would enter the protocol just before
  /// it times out.
  void mark_delivered(const WaitingRequest& request, Instant now);
  // The next three functions refuse an open request that still waits in the queue. A write gets
  // `unknown` if the Replica has received an earlier attempt of it, because that attempt may take
  // effect.
  void refuse_in_outage(const WaitingRequest& request);
  void refuse_as_late(const WaitingRequest& request);
  void refuse_for_overload(const WaitingRequest& write);
  /// Call it after the Replica has received the request. It stores the command for a second
  /// attempt, in case the Replica rejects it for lack of the cluster's time: see
  /// FailureReason::time_is_needed.
  void keep_for_resubmission(RequestId id, Command&& command);
  /// Answers a request. Later answers to the same request are ignored.
  void answer(RequestId id, const Reply& reply);

  /// If a request for this leader to resign is still open, answers that request with `unknown`.
  /// Call this function when the host stops, because the host can then no longer wait to see
  /// whether a new leader takes over.
  void abandon_resignation();

  /// During an outage, fails the open requests at once. The protocol would keep them for seconds,
  /// and clients would give up before they learn the reason. Call it once a turn. If the host has
  /// its own reason to refuse all requests, pass that as `refusal`: it counts as an outage.
  void check_outage(std::optional<std::string_view> refusal = std::nullopt);
  /// True if an outage refuses all reads and writes in this turn.
  bool refuses() const { return outage_.refuses; }
  /// Answers the requests that have timed out at `now`.
  void expire(Instant now);
  /// Returns the time at which expire() must next be called.
  Instant due() const { return deadlines_.empty() ? never : deadlines_.front().first; }

  /// Returns the number of open requests. Each command of a group counts as one.
  std::size_t size() const { return size_; }
  bool empty() const { return open_.empty(); }
  bool has(RequestId id) const { return open_.contains(id); }
  /// Returns how many requests were answered since the last call.
  std::size_t take_answered() { return std::exchange(answered_, 0); }
  /// Returns the window that counts the writes that are delivered and not yet answered.
  WriteWindow& window() { return window_; }
  const WriteWindow& window() const { return window_; }
  /// Returns how many writes were refused since the start because the cluster was overloaded.
  std::uint64_t writes_overloaded() const { return writes_overloaded_; }
  /// Returns how many writes in a row have failed, not counting refusals for overload. A group of
  /// writes counts as one write.
  std::size_t failed_writes() const { return failed_writes_; }
  void forget_failed_writes() { failed_writes_ = 0; }

 private:
  /// `other` means a ping or a change of members. The Replica answers these, even in an outage.
  enum class Kind : std::uint8_t { read, write, other };
  struct Open {
    Service::Done done;
    Kind kind = Kind::other;
    bool delivered = false;  // the Replica has received the request
    bool began_in_outage = false;
    bool is_repeated = false;
    std::optional<Command> command{};
    /// For a group of commands: a callback for each command, instead of `done`.
    std::vector<Requester> requesters{};
    Instant deadline{};
    /// The write's share of `window_`, set when the Replica receives the write.
    WriteWindow::Entry in_window{};
  };
  using Table = std::unordered_map<RequestId, Open>;

  /// `outage` must have a reason.
  static const std::string& reason_of(const Outage& outage, Kind kind);

  void refuse(const WaitingRequest& request, const std::string& why);
  void finish(Table::iterator request, const Reply& reply);
  void finish_group(Open& group, const Reply& reply);
  void resubmit_reads(Open& group, std::size_t first);
  void send_answer(RequestId id, const Reply& reply, const Service::Done& done);
  Open& open_single(const Open& group, Requester& requester);
  std::optional<Reply> with_outage_reason(const Open& request, const Reply& reply) const;

  LoopEnvironment& environment_;
  const Duration timeout_;
  const OnReturn on_return_;
  Table open_;
  std::deque<std::pair<Instant, RequestId>> deadlines_;
  std::optional<RequestId> resignation_;
  WriteWindow window_;
  DeliveredWrites delivered_writes_;
  Outage outage_;  // the result of this turn's check_outage()
  std::size_t size_ = 0;
  std::size_t answered_ = 0;
  std::size_t failed_writes_ = 0;
  std::uint64_t writes_overloaded_ = 0;
  Reply grouped_reply_;  // reused, to avoid allocations
};

}  // namespace kv::host
