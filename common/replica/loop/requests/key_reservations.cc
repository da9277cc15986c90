#include "common/replica/loop/requests/key_reservations.h"

#include <algorithm>
#include <utility>

#include "common/kv/items/stored_key.h"
#include "common/kv/program.h"

namespace kv::host {

void KeyReservations::take_from(std::vector<ChangeBatch>& batches, Instant now) {
  bool has_reservations = false;
  for (ChangeBatch& batch : batches) {
    for (ReservationChange& change : std::exchange(batch.reservations, {})) {
      Reservation& reservation = reservations_[std::move(change.key)];
      if (reservation.holder != change.holder) {
        reservation = {.holder = change.holder, .since = now, .until = {}};
      }
      reservation.until =
          now + std::chrono::milliseconds{std::min(change.lives_ms, long_reservation_ms)};
      has_reservations = true;
    }
  }
  std::erase_if(reservations_, [now](const auto& each) { return each.second.until <= now; });
  if (has_reservations) {
    std::erase_if(batches, [](const ChangeBatch& batch) {
      return batch.changes.empty() && batch.begins_after == 0;
    });
  }
}

Instant KeyReservations::free_at(const WaitingRequest& write) const {
  Instant until{};
  const auto wait_for = [&](ByteView key) {
    const auto reservation = reservations_.find(key);
    if (reservation != reservations_.end() && reservation->second.since <= write.submitted) {
      until = std::max(until, reservation->second.until);
    }
  };
  wait_for({});  // a reservation of the empty key covers all keys
  // An `expire` only advances the store's time. So it waits for a reservation of all keys, but not
  // for reservations of single keys.
  if (write.command.verb == Verb::expire) {
    return std::min(until, write.submitted + wait_max);
  }
  if (write.command.verb != Verb::batch) {
    wait_for(item_key(0, write.command.key));
  }
  for (const Write& part : write.command.writes) {
    wait_for(item_key(0, part.key));
  }
  return std::min(until, write.submitted + wait_max);
}

}  // namespace kv::host
