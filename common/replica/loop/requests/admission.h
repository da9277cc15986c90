// Decides what happens to a request that the protocol has not received yet. The decision is a pure
// function of two sets of facts. RequestQueue gathers the facts, and acts on the decision.
#pragma once

#include <cstdint>

#include "common/storage/journal.h"

namespace kv::host {

struct RequestFacts {
  enum class Kind : std::uint8_t {
    ping,
    read,
    write,
    member_change,
    /// Asks the leader to step down. Unlike other changes of members, this request writes nothing
    /// to the disk.
    resignation,
  };

  Kind kind = Kind::read;
  bool is_group = false;
  /// The request was answered already, because it timed out or the host is stopping.
  bool is_answered = false;
  bool is_late = false;          // the request times out in this turn
  bool has_waited_long = false;  // the request has waited for WriteWindow::wait_max()
  /// The protocol returned the request because it needed the cluster's time, and this is the next
  /// attempt.
  bool is_resubmitted = false;
  bool has_retry = false;       // this group repeats a write that the protocol has received
  bool window_is_full = false;  // the WriteWindow is full for this write or an earlier one
  bool is_blocked = false;      // this write must let a script or an earlier write go first
};

struct HostFacts {
  bool is_paused = false;  // the protocol takes no requests for a moment
  bool is_starting = false;
  bool awaits_founders = false;
  storage::Journal::Space space = storage::Journal::Space::free;
  bool disk_holds_writes = false;  // see DiskKeeper::holds_writes()
  bool is_in_outage = false;       // an outage refuses all reads and writes
  bool takes_groups = true;
  bool knows_time = true;
  /// Some writes may have to wait for a script or an earlier write (RequestFacts::is_blocked).
  bool may_block_writes = false;
  bool turn_is_full = false;
};

struct Admission {
  enum class Action : std::uint8_t { deliver, wait, split, refuse };
  /// Why a request is not delivered. A request that times out while it waits is refused with the
  /// reason for which it waited.
  enum class Reason : std::uint8_t {
    none,

    // Reasons to wait, in the order in which they are checked.
    host_is_paused,
    host_is_starting,
    founders_have_not_agreed,
    disk_is_behind,
    turn_is_full,
    window_is_full,
    key_is_blocked,

    // Reasons to split a group into its single commands.
    groups_are_not_taken,
    group_has_retry,

    // Reasons to refuse. `time_is_unknown` is also a reason to split a group, like `key_is_blocked`
    // above.
    time_is_unknown,
    outage,
    disk_is_full,
    time_is_over,
  };

  Action action = Action::deliver;
  Reason reason = Reason::none;

  bool operator==(const Admission&) const = default;
};

constexpr Admission::Reason last_of(Admission::Reason) {
  return Admission::Reason::time_is_over;
}

/// True if the request is a write that waits because the disk or the protocol can't keep up. Such a
/// write waits for at most WriteWindow::wait_max(), and gets a new timeout when it is delivered.
constexpr bool awaits_capacity(RequestFacts::Kind kind, Admission::Reason reason) {
  return kind == RequestFacts::Kind::write && (reason == Admission::Reason::disk_is_behind ||
                                               reason == Admission::Reason::window_is_full);
}

Admission decide_admission(const RequestFacts& request, const HostFacts& host);

}  // namespace kv::host
