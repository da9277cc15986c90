// A bounded queue of the requests and messages that wait for a Replica's next turn.
//
// Short commands that wait together become groups (common/kv/command_group.h): reads join
// reads, and writes join writes. Writes keep their order. A single command stays unchanged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/kv/service.h"
#include "common/replica/members/members.h"

namespace kv::host {

struct PeerMessage {
  NodeId from;
  std::uint64_t msg = 0;  // the sender's message number, which both ends log as `msg`
  Bytes bytes;
};

/// The request ID and the reply callback of one command in a group of commands.
struct Requester {
  RequestId id;
  Service::Done done;
};

struct WaitingRequest {
  Command command;
  Service::Done done;
  Instant submitted;
  /// If set, the request is a change of members, and `command` is unused.
  std::unique_ptr<const MemberChange> change;
  RequestId id{};  // the LoopEnvironment assigns the ID before MainLoop sees the request

  // If `command` is a group of commands, this holds the ID and the reply callback of each. A group
  // has the `submitted` time and the ID of its first command, and no `done`.
  std::vector<Requester> requesters{};
  /// For a group: the total size of its commands before they were grouped.
  std::size_t grouped_bytes = 0;
  /// True if this write had to wait because the disk or the protocol could not keep up.
  bool has_waited_for_capacity = false;

  /// Returns how much the request counts against InputQueue::Limits::request_bytes_max.
  std::size_t bytes() const;
};

/// The requests and messages for one turn (one iteration) of the host's loop.
struct TurnInput {
  std::vector<WaitingRequest> requests;
  std::vector<PeerMessage> messages;
  std::uint64_t messages_dropped = 0;
  bool stopping = false;
  /// True if the queue has refused a request since the last turn because it was full.
  bool has_refused_requests = false;
};

/// The input that a turn has consumed: the requests that it answered, and the bytes that it
/// delivered to the Replica or dropped.
struct InputUsed {
  std::size_t answered = 0;
  std::size_t request_bytes = 0;
  std::size_t message_bytes = 0;
};

/// Use it from one thread at a time.
class InputQueue {
 public:
  /// A single request or message always fits into an empty queue, even if it exceeds a byte limit.
  struct Limits {
    std::size_t requests_max;       // requests that are accepted and not answered
    std::size_t request_bytes_max;  // bytes that wait for delivery to the Replica
    std::size_t message_bytes_max;  // bytes of peers' messages that wait; the excess is dropped
  };

  explicit InputQueue(Limits limits) : limits_(limits) {}

  /// Returns nothing if the queue accepts the request. Otherwise returns the reason, and leaves
  /// `request` unchanged.
  std::optional<std::string_view> add(WaitingRequest& request);
  /// Tries to group the command with a waiting request. On success, moves from `requester` and
  /// returns true. Otherwise the caller should add() the command.
  bool join(const Command& command, Requester& requester);
  /// join() returns false until groups are allowed. See MainLoop::takes_groups().
  void allow_groups(bool allows) { allows_groups_ = allows; }
  void add(PeerMessage message);
  void set_message_bytes_max(std::size_t bytes) { limits_.message_bytes_max = bytes; }
  /// Refuses all further requests.
  void stop() { waiting_.stopping = true; }

  bool stopping() const { return waiting_.stopping; }
  bool empty() const { return waiting_.requests.empty() && waiting_.messages.empty(); }

  /// Moves all waiting input into `input`. That input still counts against the limits until
  /// release_budget().
  void take(TurnInput& input);
  void release_budget(const InputUsed& used);

 private:
  std::optional<std::string_view> refusal(std::size_t bytes, bool is_change) const;
  std::optional<std::size_t>& last_request_of_kind(const Command& command) {
    return changes_something(command.verb) ? last_write_ : last_read_;
  }

  Limits limits_;
  bool allows_groups_ = false;
  TurnInput waiting_;
  /// The positions of the last read and the last write in waiting_.requests.
  std::optional<std::size_t> last_read_;
  std::optional<std::size_t> last_write_;
  std::size_t requests_open_ = 0;
  std::size_t request_bytes_ = 0;
  std::size_t message_bytes_ = 0;
};

}  // namespace kv::host
