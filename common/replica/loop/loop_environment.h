// The environment of a MainLoop: a clock, a log, and connections to peers and clients. ReplicaHost
// provides the real ones, and sim::Node the simulated ones.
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
#include "common/kv/replica.h"
#include "common/replica/loop/input_queue.h"
#include "common/replica/members/members.h"

namespace kv::host {

/// Describes a state in which too many replicas are unreachable.
struct Outage {
  /// Names the unreachable replicas and says what to do; nothing if enough replicas answer.
  std::optional<std::string> why;
  /// If true, the host refuses reads and writes. If false, the Replica still answers, and the host
  /// adds `why` to the Replica's refusals.
  bool refuses = false;
  /// Replaces `why` in the answer to a read, if a read needs fewer replicas than a write.
  std::optional<std::string> why_for_reads{};
};

/// The size of volume or quota that a replica needs to accept writes indefinitely, with its present
/// amount of data.
struct VolumeNeed {
  std::uint64_t bytes = 0;  // 0 without a SnapshotRule
  std::uint64_t missing_bytes = 0;
  /// The disk keeps refusing space that it reports as free, as it does under an undeclared quota.
  bool is_hidden = false;
  std::uint64_t declared_bytes = 0;  // the quota that --disk-max declares; 0: none

  /// Returns `why`, followed by the needed and the available size if space is missing, and by
  /// advice on --disk-max.
  std::string added_to(std::string why) const;
  bool operator==(const VolumeNeed&) const = default;
};

/// The current problems of a running replica: bad data, slow disks, or too little disk space.
struct Ailments {
  /// Why the replica refuses all clients: its data is disputed or damaged.
  std::optional<std::string> why_distrusted{};
  Duration usual_sync{};     // the usual sync time of the local disk; 0 if it is fast
  Duration disk_delay{};     // the current sync time of the slowest member; 0 if all are fast
  bool writes_fail = false;  // the last writes have failed while a disk was slow
  VolumeNeed volume{};

  bool operator==(const Ailments&) const = default;
};

enum class SnapshotEvent : std::uint8_t {
  deferred,  // the Replica could not begin a snapshot now
  taken,
  damaged,  // a recovery skipped a damaged snapshot
};

/// MainLoop calls the environment only from inside MainLoop's own functions. During such a call,
/// the environment must not call back into MainLoop.
class LoopEnvironment {
 public:
  LoopEnvironment() = default;
  LoopEnvironment(const LoopEnvironment&) = delete;
  LoopEnvironment& operator=(const LoopEnvironment&) = delete;
  virtual ~LoopEnvironment() = default;

  virtual Instant now() const = 0;
  /// Returns the stamp (the cluster's time and memory limit) that the host adds to this turn's
  /// commands. If its `now_ms` is 0, the commands are not stamped.
  /// `store_ms` is Footprint::time_ms, if the replica knows that.
  virtual Stamp stamp(FeatureLevel /*level*/, std::optional<std::uint64_t> /*store_ms*/) {
    return {};
  }
  /// Logs a line. `fields` are in logfmt.
  virtual void log_event(Level level, std::string_view fields) = 0;
  /// Sends messages to peers, without a guarantee that they arrive. The environment may move them
  /// out of `sends`.
  virtual void send(std::vector<Send>& sends) = 0;
  /// Answers a request. The core calls this exactly once for each request, and passes that
  /// request's `done`.
  virtual void answer(RequestId id, const Reply& reply, const Service::Done& done) = 0;
  /// Publishes changes to watchers, just before the answers of the same turn. The environment may
  /// move them out of `changes`.
  virtual void publish(std::vector<ChangeBatch>& /*changes*/) {}
  /// True if a client has watched for changes of keys since the last call.
  virtual bool is_watched() { return false; }
  /// Reports a new member list. This call comes before any message to a new member.
  virtual void meet(const MemberList& /*members*/) {}
  /// Returns false if the Replica believes that it can serve clients. The core then calls outage()
  /// only to explain why a request has failed.
  virtual bool may_be_in_outage() const = 0;
  virtual Outage outage() = 0;
  /// The disk has failed, so the replica must stop.
  virtual void fail(const std::string& why) = 0;

  // --- hooks for metrics, traces and checks ---

  /// The core calls each of the next four functions just before it delivers the argument to the
  /// Replica.
  virtual void on_recovered(ByteView /*record*/) {}
  virtual void on_message(const PeerMessage& /*message*/) {}
  virtual void on_request(const WaitingRequest& /*request*/) {}
  virtual void on_group(const Command& /*group*/, std::span<const Requester> /*requesters*/) {}
  /// The core calls this after each call into the running Replica has returned.
  virtual void on_call() {}
  /// Shows the effects of a turn before the core applies them.
  virtual void on_effects(const Effects& /*effects*/) {}
  virtual void on_snapshot(SnapshotEvent /*event*/) {}
};

}  // namespace kv::host
