// The counters of one event loop. Its thread writes them, any thread reads them.
#pragma once

#include <array>
#include <cstdint>
#include <utility>

#include "common/kv/command.h"
#include "common/os/counter.h"
#include "common/os/net/deadlines.h"

namespace kv::sockets {

using host::Counter;

struct alignas(64) LoopCounters {  // no two loops share a cache line
  Counter connections;             // at present
  Counter connections_total;
  Counter connections_refused;
  std::array<Counter, verb_table.size()> requests;
  Counter commands;  // of Redis's clients
  Counter malformed;
  Counter bytes_in;
  Counter bytes_out;
  Counter datagrams_in;
  Counter datagrams_out;
  Counter answers_unsendable;
  Counter answer_bytes_held;  // at present
  Counter reads_put_off;
  std::array<Counter, host::wait_count> timeouts;

  void count(Verb verb, std::uint64_t times = 1) { requests[std::to_underlying(verb)].add(times); }
};

}  // namespace kv::sockets
