// Remembers which keys scripts have reserved. A client's script that repeatedly conflicts with
// other writes reserves its keys, so that it can finish. See common/kv/program.h.
//
// If a newer program (a command made of Redis or memcached requests) touches a reserved key, the
// store refuses it, and the front door (the code behind the client ports) sends that program again.
// The store can't refuse a put in the same way, because a later put of the same pipeline could
// overtake it. So puts wait in the RequestQueue until the reservation ends.
//
// This class only decides when a write begins, so it is not part of the replicated state. If it
// misses a reservation, the script needs another attempt, and nothing else happens.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/kv/change.h"
#include "common/replica/loop/input_queue.h"

namespace kv::host {

class KeyReservations {
 public:
  /// A write waits at most this long, and only for reservations that began before it arrived.
  static constexpr Duration wait_max = std::chrono::seconds{3};

  /// Moves the scripts' reservations out of the batches, and drops the batches that become empty.
  void take_from(std::vector<ChangeBatch>& batches, Instant now);
  bool empty() const { return reservations_.empty(); }
  /// Returns the time at which `write` no longer has to wait for a reservation. That time may be in
  /// the past.
  Instant free_at(const WaitingRequest& write) const;

 private:
  struct Reservation {
    std::uint64_t holder = 0;
    Instant since;
    Instant until;
  };

  std::map<Bytes, Reservation, std::less<>> reservations_;
};

}  // namespace kv::host
