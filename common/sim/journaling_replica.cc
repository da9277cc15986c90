#include "common/sim/journaling_replica.h"

#include "common/core/check.h"
#include "common/wire/fields.h"

namespace kv::sim {

void JournalingReplica::restore(ByteView snapshot_chunk) {
  const StateMachine::Restored restored = machine_.restore(snapshot_chunk);
  // The host has already verified the snapshot's bytes.
  check(restored != StateMachine::Restored::damaged);
  restoring_ = restored == StateMachine::Restored::more;
}

void JournalingReplica::recover(ByteView record) {
  check(!restoring_);
  if (record == neutral_record()) {
    return;
  }
  const auto entry = wire::decode<Entry>(record);
  check(entry.has_value());
  Reply reply;  // ignored: the client already has the reply, or will retry
  machine_.apply(*entry, reply);
}

void JournalingReplica::start(Instant, Effects&) {
  check(!restoring_);
}

void JournalingReplica::receive(Instant, NodeId, ByteView, Effects&) {}

void JournalingReplica::request(Instant now, RequestId id, const Command& command, Effects& out) {
  Reply& reply = out.answers.emplace_back(Answer{id, {}}).reply;
  if (!changes_something(command.verb)) {
    machine_.read(command, reply);  // the host sends the answer only when the value is durable
    return;
  }
  entry_.command = command;
  entry_.time = stamper_.stamp(now, machine_.time());
  wire::encode_to(entry_, out.records.emplace_back());
  machine_.apply(entry_, reply);
}

void JournalingReplica::tick(Instant, Effects&) {}

void JournalingReplica::check_invariants() const {
  check(!restoring_);
}

}  // namespace kv::sim
