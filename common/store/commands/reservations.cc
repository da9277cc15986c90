#include "common/store/commands/reservations.h"

#include <algorithm>
#include <utility>

#include "common/core/varint.h"

namespace kv::commands {
namespace {

/// An older program has the lower one.
using Seniority = std::pair<std::uint64_t, std::uint64_t>;

Seniority seniority_of(const Attempt& attempt) {
  return {attempt.id == 0 ? UINT64_MAX : attempt.since_ms, attempt.id};
}

std::optional<Seniority> holder_in(const Found& reservation) {
  ByteView value = item_of(reservation.stored.value_or("")).value;
  const std::optional<std::uint64_t> since_ms = read_varint(value);
  const std::optional<std::uint64_t> id = read_varint(value);
  return since_ms && id ? std::optional{Seniority{*since_ms, *id}} : std::nullopt;
}

bool is_older(const std::optional<Seniority>& holder, const Attempt& attempt) {
  return holder && *holder < seniority_of(attempt);
}

/// It must not erase an expired reservation, because in phase 3 it has no lock for that.
bool is_older_holder_of_all(Workspace& items, const Attempt& attempt) {
  const Found reservation = items.peek(reservation_key({}));
  return is_older(holder_in(reservation), attempt) &&
         !item_of(reservation.stored.value_or("")).is_over(items.now_ms());
}

/// Calls `visit` with the key and the holder of each reservation that the attempt asks for.
void each_reservation(Workspace& items, const Attempt& attempt, auto visit) {
  if (attempt.keys_to_reserve.empty() && !attempt.wants_all_keys) {
    return;
  }
  Budget budget{items.basis().feature_level};
  items.begin(budget);
  const auto visit_owner = [&](ByteView owner) {
    const Bytes key = reservation_key(owner);
    visit(key, holder_in(items.find(key)));
  };
  std::ranges::for_each(attempt.keys_to_reserve, visit_owner);
  if (attempt.wants_all_keys) {
    visit_owner({});
  }
  items.end();
}

}  // namespace

bool violates_reservation(Workspace& items, const Attempt& attempt) {
  if (!items.basis().has_reservations || attempt.ignores_reservations) {
    return false;
  }
  const std::vector<Bytes> keys = items.written_keys();
  if (items.basis().is_all_reserved &&
      has(items.basis().feature_level, Feature::wide_reservations) &&
      (!keys.empty() || items.has_flushed()) && is_older_holder_of_all(items, attempt)) {
    return true;
  }
  return std::ranges::any_of(keys, [&](const Bytes& key) {
    return is_older(holder_in(items.find(reservation_key(key))), attempt);
  });
}

bool reserve_keys(Workspace& items, const Attempt& attempt, std::uint64_t now_ms) {
  const bool renews = has(items.basis().feature_level, Feature::wide_reservations);
  const std::uint64_t lives_ms =
      attempt.wants_long_reservation ? long_reservation_ms : reservation_ms;
  Bytes seniority;
  write_varint(seniority, attempt.since_ms);
  write_varint(seniority, attempt.id);
  bool had_some = false;
  bool must_wait = false;
  each_reservation(items, attempt, [&](const Bytes& key, const std::optional<Seniority>& holder) {
    const bool is_own = holder == seniority_of(attempt);
    had_some = had_some || is_own;
    must_wait = must_wait || is_older(holder, attempt);
    if (is_own ? renews : !is_older(holder, attempt)) {
      items.write(key, stored({.value = seniority,
                               .ends_ms = std::max(items.now_ms(), now_ms) + lives_ms}));
    }
  });
  return renews && had_some && !must_wait;
}

void free_keys(Workspace& items, const Attempt& attempt) {
  each_reservation(items, attempt, [&](const Bytes& key, const std::optional<Seniority>& holder) {
    if (holder == seniority_of(attempt)) {
      items.write(key, std::nullopt);
    }
  });
}

}  // namespace kv::commands
