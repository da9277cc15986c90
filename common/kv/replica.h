// The interface between a protocol and its host. A protocol is a Replica: it is told everything
// that happens, and answers with Effects.
//
// A Replica does no I/O, reads no clock, starts no thread and uses no randomness except from its
// seed. So the same calls always give the same effects. There are two hosts: host::ReplicaHost with
// real sockets, timers and disks, and sim::Simulator with simulated ones.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/core/time.h"
#include "common/kv/change.h"
#include "common/kv/command.h"

namespace kv {

/// A message to another replica, or to the sender itself. Make it with Effects::send_after_sync()
/// or send_before_sync(). A message to itself comes back through receive() exactly once and in
/// order, as soon as the records of its step are durable (at once if not `after_records`). No
/// network can lose, repeat or delay it; only a crash loses it. So a protocol can send a record to
/// others at once, and learn from such a message when its own disk has the record.
struct Send {
  NodeId to;
  Bytes message;
  bool after_records = true;  // false: nothing in it depends on this step's records
};

struct Answer {
  RequestId request;
  Reply reply;
};

/// The fields of a log line, in logfmt. The host adds time and node.
struct LogEvent {
  Level level = Level::info;
  std::string fields;
};

/// Why replicas send a message. The cost of a write counts only the messages for writes.
enum class MessagePurpose : std::uint8_t {
  write,       // for clients' writes
  read_query,  // asks the leader how far this replica must have applied to answer a read
  read_grant,  // the reply
  idle,        // also sent while no client asks: heartbeats, leases and their replies
  control,     // elections, members and catching up
  answer,      // has the purpose of the last message in the other direction that was not idle
};

struct MessageLabel {
  std::string_view name = "message";  // a constant, for logs
  MessagePurpose purpose = MessagePurpose::write;
  /// The log position that an answer confirms. An answer that repeats the last one is idle. 0: the
  /// answer is always news. A read's query and grant have the read's number here, or 0.
  std::uint64_t confirms = 0;
  /// The number of a leader's heartbeat, also in the reply to it; 0: it has none.
  std::uint64_t round = 0;
};

/// The key that a replica reads to check its own health. Such reads leave no log lines.
inline constexpr std::string_view health_probe_key = "quintet health probe";
/// The key that a replica reads before a client's subscriptions change. When that read is answered,
/// the replica's changes include every message whose PUBLISH was answered earlier. Status::conflict
/// means that the replica serves, but such a message may be undecided.
inline constexpr std::string_view message_barrier_key = "quintet message barrier";

/// What a Replica wants done after one or more steps. The host makes all records durable, in order,
/// before it sends any answer, any change, or any message that is `after_records`. A Replica can
/// exempt its answers and changes from that rule: see Replica::answers_need_records().
struct Effects {
  std::vector<Bytes> records;
  std::vector<Send> sends;
  std::vector<Answer> answers;
  std::vector<LogEvent> notes;
  std::vector<ChangeBatch> changes{};  // for watchers: see Store::take_changes()

  /// The message leaves when `records` are durable. Use it for a vote or an acknowledgement.
  void send_after_sync(NodeId to, Bytes message) {
    sends.push_back({to, std::move(message), true});
  }
  /// The message leaves while the disk syncs. So it must not claim that `records` are durable.
  void send_before_sync(NodeId to, Bytes message) {
    sends.push_back({to, std::move(message), false});
  }

  void clear() {
    records.clear();
    sends.clear();
    answers.clear();
    notes.clear();
    changes.clear();
  }
  bool empty() const {
    return records.empty() && sends.empty() && answers.empty() && notes.empty() && changes.empty();
  }
};

/// What a Replica's state costs to store, and to rebuild from records.
struct Footprint {
  std::uint64_t state_bytes = 0;      // about the size of a snapshot of the applied state
  std::uint64_t unapplied_bytes = 0;  // log entries that a snapshot would hold too
  std::uint64_t waiting_bytes = 0;    // clients' writes that may all become such entries at once
  /// Counts the work of applying records, also in recover(), in units of about 3 ns. It may begin
  /// anew when the state is replaced.
  std::uint64_t work = 0;
  std::uint64_t time_ms = 0;  // Store::time_ms(), from which the host's stamps must go on
};

/// One copy of the store with its protocol. Use it from one thread at a time.
///
/// After a start, the host calls restore() for each chunk of the newest snapshot, if there is one;
/// then recover() for each later record, in order; then start(). After that, calls come in any
/// order.
///
/// A host delivers all messages that have arrived, then all requests, and then calls tick() if
/// wake_at() is due. The effects of all these calls are one batch. So a protocol can collect work
/// in receive() and request(), set wake_at() to `now`, and send one message to each peer in tick():
/// many commands share a message, and a single command leaves at once. This order is only for
/// speed. The protocol must be correct in any other order, and the simulator calls tick()
/// separately.
class Replica {
 public:
  Replica() = default;
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;
  virtual ~Replica() = default;

  virtual void restore(ByteView snapshot_chunk) = 0;
  virtual void recover(ByteView record) = 0;
  virtual void start(Instant now, Effects& out) = 0;

  virtual void receive(Instant now, NodeId from, ByteView message, Effects& out) = 0;
  virtual void request(Instant now, RequestId id, const Command& command, Effects& out) = 0;
  virtual void tick(Instant now, Effects& out) = 0;
  /// The host calls this when the disk becomes full, or has space again. It has space at the start.
  /// On a full disk the host refuses clients' writes, and records go to a reserve that lets running
  /// work finish. When the reserve is used up, nothing becomes durable until there is space again.
  virtual void set_has_space(bool has_disk_space) { static_cast<void>(has_disk_space); }
  /// Returns when the host must call tick() next, or `never` if no timer runs.
  virtual Instant wake_at() const = 0;

  /// Freezes a snapshot of the current state. When its last chunk is durable, the records before it
  /// can be deleted. Only one snapshot can be open. Returns false if it can't freeze one now, for
  /// example while a peer receives the state. Then nothing has changed, and the host retries later.
  virtual bool begin_snapshot() = 0;
  /// Returns the snapshot's next chunk, of at most about snapshot_chunk_bytes_max. The result is
  /// empty after the last chunk. Other calls may come in between, and don't change the snapshot.
  virtual Bytes next_snapshot_piece() = 0;
  /// The host calls this in each turn. Nothing means unknown: then the last
  /// result counts, or else the size of the last snapshot.
  virtual std::optional<Footprint> footprint() const { return std::nullopt; }
  /// Returns a record that changes nothing if it is appended now, or an empty result. With it, an
  /// idle replica can take two snapshots at different records, and free its journal.
  virtual Bytes neutral_record() const { return {}; }

  /// Stops the process if an invariant of the protocol is broken.
  virtual void check_invariants() const = 0;

  // A protocol chooses these options. The host reads them once, before the start.

  /// If this is false, answers and changes leave at once, before this replica's records are
  /// durable. Then they may only report what is already durable at a quorum, or that nothing was
  /// done.
  virtual bool answers_need_records() const { return true; }
  /// If this is true, request() also gets groups (kv/command_group.h), from feature level 2 on.
  virtual bool takes_groups() const { return false; }
  /// If this is true, ordered writes take effect in the order of their request() calls: see
  /// is_ordered(). Only a write that is answered `unknown` may take effect later.
  virtual bool orders_writes() const { return false; }
  /// For how many syncs in a row a write may wait on busy disks. Usually it waits for the running
  /// sync, and then for its own. With slow disks, the host sizes its window of writes by this.
  virtual int syncs_per_write() const { return 2; }

  // These serve logs and metrics. They depend only on `message`, which may be any bytes from a
  // peer.

  /// The host calls this for every message, so it must be cheap.
  virtual MessageLabel label_of(ByteView /*message*/) const { return {}; }
  /// Returns more fields for the message's log line, in logfmt: "slot=2 ballot=2.5.1".
  virtual std::string log_fields_of(ByteView /*message*/) const { return {}; }
};

/// All members know how to keep this write in its place: see Replica::orders_writes().
inline bool is_ordered(const Command& write) {
  return has(write.stamp.feature_level, Feature::ordered_writes);
}

inline constexpr std::size_t snapshot_chunk_bytes_max = 256 * 1024;

}  // namespace kv
