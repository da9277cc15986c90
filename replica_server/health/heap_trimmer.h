// Gives the heap's free pages back to the system, every few seconds.
//
// Any thread may run the protocol, and malloc() has an arena for each. Without this, every arena
// would keep the most that it ever needed, so a replica would grow with each catch-up.
#pragma once

#include "replica_server/health/ticker.h"

namespace kv::rpc {

/// For a server's own process. A program that embeds a replica looks after its heap itself.
class HeapTrimmer {
 public:
  HeapTrimmer();

 private:
  Ticker ticker_;
};

}  // namespace kv::rpc
