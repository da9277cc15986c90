// Transfers a replica's whole state to another one, in chunks.
//
// The receiver asks for a few chunks in advance and records each one before it asks for more. So
// after a crash of its own it continues where it was. The sender keeps the requested chunks until a
// later request shows that they arrived. If the sender restarts, the snapshot begins again.
#pragma once

#include <cstdint>
#include <deque>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/store/state_machine.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/catch_up/applied_state.h"

namespace kv::paxos {

/// A snapshot that a learner sends to another one.
class OutgoingSnapshot {
 public:
  /// Freezes `machine`, which must outlive this, and have no other OutgoingSnapshot. `head` is
  /// chunk 0.
  OutgoingSnapshot(StateMachine& machine, Slot applied, Bytes head, std::uint64_t id, NodeId to,
                   Instant now);
  OutgoingSnapshot(const OutgoingSnapshot&) = delete;
  OutgoingSnapshot& operator=(const OutgoingSnapshot&) = delete;
  ~OutgoingSnapshot();

  /// Chunk `number`; nothing if it was dropped or does not exist. Drops the chunks before
  /// `kept_from`.
  const Bytes* chunk(std::uint64_t number, std::uint64_t kept_from);

  std::uint64_t id() const { return id_; }
  NodeId to() const { return to_; }
  /// The snapshot contains everything up to this slot.
  Slot applied() const { return applied_; }
  Instant asked_at() const { return asked_at_; }
  void asked(Instant now) { asked_at_ = now; }

 private:
  StateMachine& machine_;
  Slot applied_;
  std::uint64_t id_;
  NodeId to_;
  Instant asked_at_;
  std::deque<Bytes> chunks_;  // chunk first_ and the following ones
  std::uint64_t first_ = 0;
  bool complete_ = false;  // the last chunk was made
};

/// A snapshot that a learner receives.
struct IncomingSnapshot {
  std::uint64_t id = 0;
  NodeId from;
  std::uint64_t next = 0;   // the next chunk
  std::uint64_t asked = 0;  // lower chunks were requested
  Slot applied;             // according to its head
  AppliedState state;       // its machine has the chunks so far
  bool is_complete = false;
};

}  // namespace kv::paxos
