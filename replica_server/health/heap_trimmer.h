// Gives the heap's free pages back to the system, every few seconds.
//
// Any thread may run the protocol, and malloc() has several arenas. Without this, each would keep
// the most that it ever needed, so a replica would grow with each catch-up.
#pragma once

#include "replica_server/health/ticker.h"

namespace kv::rpc {

/// One for each core, where the default is eight. Trimming leaves the free end of all arenas but
/// the first. Call it before the first thread starts.
void limit_heap_arenas();

/// For a server's own process. A program that embeds a replica looks after its heap itself.
class HeapTrimmer {
 public:
  HeapTrimmer();

 private:
  Ticker ticker_;
};

}  // namespace kv::rpc
