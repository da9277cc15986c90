// The simplest protocol: one replica that records each change, applies it and answers.
//
// Tests use this replica to check the hosts and the journal. The replica is too simple to lose
// data, so any loss is a bug in the host or the journal.
#pragma once

#include "common/kv/replica.h"
#include "common/store/state_machine.h"

namespace kv::sim {

class JournalingReplica final : public Replica {
 public:
  void restore(ByteView snapshot_chunk) override;
  void recover(ByteView record) override;
  void start(Instant now, Effects& out) override;
  void receive(Instant now, NodeId from, ByteView message, Effects& out) override;
  void request(Instant now, RequestId id, const Command& command, Effects& out) override;
  void tick(Instant now, Effects& out) override;
  Instant wake_at() const override { return never; }
  bool begin_snapshot() override {
    machine_.begin_snapshot();
    return true;
  }
  Bytes next_snapshot_piece() override { return machine_.next_snapshot_piece(); }
  std::optional<Footprint> footprint() const override {
    return Footprint{.state_bytes = machine_.snapshot_bytes(),
                     .work = machine_.work(),
                     .time_ms = machine_.store().time_ms()};
  }
  /// Returns a record that changes nothing. recover() can't mistake it for an encoded Entry, which
  /// is always longer than one byte.
  Bytes neutral_record() const override { return "-"; }
  void check_invariants() const override;

  /// The number of records applied since the first start, and the checksum of all of them.
  std::uint64_t applied() const { return machine_.applied(); }
  std::uint64_t checksum() const { return machine_.checksum(); }

 private:
  StateMachine machine_;
  Stamper stamper_;
  Entry entry_;  // a field instead of a local variable, so that its memory is reused
  bool restoring_ = false;
};

}  // namespace kv::sim
