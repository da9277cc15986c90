// What a HostCore needs from the world: a clock, a log, and connections to peers and clients.
// ReplicaHost has the real ones, sim::Node the simulated ones.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/core/time.h"
#include "common/host_core/input_queue.h"
#include "common/kv/members/members.h"
#include "common/kv/replica.h"

namespace kv::host {

/// Too many replicas are missing.
struct Outage {
  std::string why;       // names them, and what to do; empty: enough replicas answer
  bool refuses = false;  // false: the Replica still answers, and `why` is added to its refusals
};

enum class SnapshotEvent : std::uint8_t {
  deferred,  // the Replica could not begin one
  taken,
  damaged,  // a recovery skipped it
};

/// The core calls it during its own calls only. The driver must not call back.
class HostDriver {
 public:
  HostDriver() = default;
  HostDriver(const HostDriver&) = delete;
  HostDriver& operator=(const HostDriver&) = delete;
  virtual ~HostDriver() = default;

  virtual Instant now() const = 0;
  /// For the commands that the Replica gets now. Without a time, commands stay as they are.
  virtual Stamp stamp() { return {}; }
  /// Logs a line. `fields` are in logfmt.
  virtual void note(Level level, std::string_view fields) = 0;
  /// Sends to peers, at best effort. It may take the messages.
  virtual void send(std::vector<Send>& sends) = 0;
  /// Exactly once for each request, with the `done` that it came with.
  virtual void answer(RequestId id, const Reply& reply, const Service::Done& done) = 0;
  /// Changes for watchers, right before the answers of their turn. It may take them.
  virtual void publish(std::vector<ChangeBatch>& /*changes*/) {}
  /// Whether a client has waited for changes since the last call.
  virtual bool is_watched() { return false; }
  /// The members have changed. It comes before any message to new ones.
  virtual void meet(const MemberList& /*members*/) {}
  /// False if the Replica serves as far as it knows. Then outage() only explains failed requests.
  virtual bool may_be_in_outage() const = 0;
  virtual Outage outage() = 0;
  /// The disk has failed, so the replica must stop.
  virtual void fail(const std::string& why) = 0;

  // --- for counts, traces and checks ---

  /// The Replica is about to get this: at its start, or in a turn.
  virtual void see_recovered(ByteView /*record*/) {}
  virtual void see_message(const PeerMessage& /*message*/) {}
  virtual void see_request(const WaitingRequest& /*request*/) {}
  virtual void see_group(const Command& /*group*/, std::span<const Requester> /*requesters*/) {}
  /// A call of the running Replica has returned.
  virtual void see_call() {}
  /// The effects of a turn, before any of them has left.
  virtual void see_effects(const Effects& /*effects*/) {}
  virtual void see_snapshot(SnapshotEvent /*event*/) {}
};

}  // namespace kv::host
