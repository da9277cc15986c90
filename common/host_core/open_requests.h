// The requests that a host has accepted and not answered. Each gets exactly one answer: the
// Replica's, or one from here when its time is over or too many replicas are missing.
//
// An answer from here never guesses. It is `unavailable` only if the write is certainly not done,
// and otherwise `unknown`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/host_core/given_writes.h"
#include "common/host_core/host_driver.h"
#include "common/host_core/input_queue.h"

namespace kv::host {

class OpenRequests {
 public:
  /// `timeout` counts from a request's submission. `driver` must outlive it.
  OpenRequests(HostDriver& driver, Duration timeout) : driver_(driver), timeout_(timeout) {}

  /// Takes `request.done`, or the requesters of a group.
  void add(WaitingRequest& request);
  /// From now on the group's commands are requests of their own. None if it has its answer.
  std::vector<WaitingRequest> split(const WaitingRequest& group);
  /// Whether a write of the group repeats one that the Replica has got lately.
  bool has_retry(const Command& group) const;
  /// Of a group that is open.
  std::span<const Requester> requesters_of(RequestId group) const {
    return open_.at(group).requesters;
  }
  /// Whether the Replica may get this request now. If not, the request has its answer.
  bool admit(const WaitingRequest& request);
  /// The Replica has got the command. Keeps it if it may come back for the time: see
  /// why_time_is_needed.
  void keep(RequestId id, Command&& command);
  /// The requests that have come back, with their commands. A read can do so twice.
  std::vector<std::pair<RequestId, Command>> take_returned() {
    return std::exchange(returned_, {});
  }
  bool has_returned() const { return !returned_.empty(); }
  /// Further answers to the same request are ignored.
  void answer(RequestId id, const Reply& reply);

  /// Holds a command that came before the first member list: see Members::awaits_feature_level().
  void hold_early(WaitingRequest&& request) { early_.push_back(std::move(request)); }
  bool has_early() const { return !early_.empty(); }
  /// Puts all of them before the requests in `waiting`.
  void release_early(std::deque<WaitingRequest>& waiting);
  /// Answers those whose time is over, and returns their bytes. Call it before expire().
  std::size_t expire_early(Instant now);

  /// Call it once a turn, before admit(). During an outage, the protocol would keep requests for
  /// seconds, and clients would give up before they learn the reason. So they end at once.
  void look_at_outage();
  /// Whether admit() refuses all reads and writes in this turn.
  bool refuses() const { return outage_.refuses; }
  /// Answers the requests whose time is over at `now`.
  void expire(Instant now);
  /// When expire() is due.
  Instant due() const { return deadlines_.empty() ? never : deadlines_.front().first; }

  /// A group counts as its commands.
  std::size_t size() const { return size_; }
  bool empty() const { return open_.empty(); }
  /// How many were answered since the last call.
  std::size_t take_answered() { return std::exchange(answered_, 0); }

 private:
  /// `other`: pings and changes of the members. An outage leaves them to the Replica.
  enum class Kind : std::uint8_t { read, write, other };
  struct Open {
    Service::Done done;
    Kind kind = Kind::other;
    bool given = false;  // to the Replica
    bool began_in_outage = false;
    bool is_repeated = false;
    std::optional<Command> command{};
    std::vector<Requester> requesters{};  // of a group, in the place of `done`
    Instant deadline{};
  };
  using Table = std::unordered_map<RequestId, Open>;

  void finish(Table::iterator request, const Reply& reply);
  void finish_group(Open& group, const Reply& reply);
  void tell(RequestId id, const Reply& reply, const Service::Done& done);
  Open& open_alone(const Open& group, Requester& requester);
  std::optional<Reply> explained(const Open& request, const Reply& reply) const;

  HostDriver& driver_;
  const Duration timeout_;
  Table open_;
  std::deque<std::pair<Instant, RequestId>> deadlines_;
  std::vector<std::pair<RequestId, Command>> returned_;
  std::deque<WaitingRequest> early_;
  GivenWrites given_writes_;
  Outage outage_;  // in this turn
  std::size_t size_ = 0;
  std::size_t answered_ = 0;
  Reply grouped_reply_;  // kept for its capacity
};

}  // namespace kv::host
