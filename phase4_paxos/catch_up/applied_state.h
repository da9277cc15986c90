// The result of applying the log up to some slot. It is the same at all learners, and it is what a
// snapshot holds.
#pragma once

#include <memory>

#include "common/core/bytes.h"
#include "common/store/state_machine.h"
#include "phase4_paxos/members/configuration.h"
#include "phase4_paxos/requests/command_batch.h"

namespace kv::paxos {

struct AppliedState {
  std::unique_ptr<StateMachine> machine;
  BatchWindows batches;           // those that have taken effect
  Configurations configurations;  // the voters of the later slots

  /// The body of a snapshot's Head: everything except the machine.
  Bytes head_body() const;
};

/// Decodes what head_body() wrote. False if the bytes are damaged.
bool read_head_body(ByteView body, BatchWindows& batches, Configurations& configurations);

}  // namespace kv::paxos
