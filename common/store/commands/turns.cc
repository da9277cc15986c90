#include "common/store/commands/turns.h"

#include <algorithm>
#include <utility>

#include "common/core/varint.h"

namespace kv::commands {
namespace {

/// An older program has the lower one.
using TurnRank = std::pair<std::uint64_t, std::uint64_t>;

TurnRank rank_of(const Attempt& attempt) {
  return {attempt.id == 0 ? UINT64_MAX : attempt.since_ms, attempt.id};
}

std::optional<TurnRank> holder_in(const Found& turn) {
  ByteView value = item_of(turn.stored.value_or("")).value;
  const std::optional<std::uint64_t> since_ms = read_varint(value);
  const std::optional<std::uint64_t> id = read_varint(value);
  return since_ms && id ? std::optional{TurnRank{*since_ms, *id}} : std::nullopt;
}

bool is_older(const std::optional<TurnRank>& holder, const Attempt& attempt) {
  return holder && *holder < rank_of(attempt);
}

/// It must not erase an expired mark, because in phase 3 it has no lock for that.
bool is_older_holder_of_all(Workspace& items, const Attempt& attempt) {
  const Found turn = items.peek(turn_key({}));
  return is_older(holder_in(turn), attempt) &&
         !item_of(turn.stored.value_or("")).is_over(items.now_ms());
}

/// Calls `visit` with the key and the holder of each turn that the attempt asks for.
void each_turn(Workspace& items, const Attempt& attempt, auto visit) {
  if (attempt.turn_keys.empty() && !attempt.wants_all_keys) {
    return;
  }
  Budget budget{items.basis().feature_level};
  items.begin(budget);
  const auto visit_owner = [&](ByteView owner) {
    const Bytes key = turn_key(owner);
    visit(key, holder_in(items.find(key)));
  };
  std::ranges::for_each(attempt.turn_keys, visit_owner);
  if (attempt.wants_all_keys) {
    visit_owner({});
  }
  items.end();
}

}  // namespace

bool is_out_of_turn(Workspace& items, const Attempt& attempt) {
  if (!items.basis().has_turns || attempt.ignores_turns) {
    return false;
  }
  const std::vector<Bytes> keys = items.written_keys();
  if (items.basis().has_turn_for_all && has(items.basis().feature_level, Feature::wide_reservations) &&
      (!keys.empty() || items.has_flushed()) && is_older_holder_of_all(items, attempt)) {
    return true;
  }
  return std::ranges::any_of(keys, [&](const Bytes& key) {
    return is_older(holder_in(items.find(turn_key(key))), attempt);
  });
}

bool take_turn(Workspace& items, const Attempt& attempt, std::uint64_t now_ms) {
  const bool renews = has(items.basis().feature_level, Feature::wide_reservations);
  const std::uint64_t lives_ms = attempt.wants_long_turn ? long_turn_ms : turn_ms;
  Bytes rank;
  write_varint(rank, attempt.since_ms);
  write_varint(rank, attempt.id);
  bool had_some = false;
  bool must_wait = false;
  each_turn(items, attempt, [&](const Bytes& key, const std::optional<TurnRank>& holder) {
    const bool is_own = holder == rank_of(attempt);
    had_some = had_some || is_own;
    must_wait = must_wait || is_older(holder, attempt);
    if (is_own ? renews : !is_older(holder, attempt)) {
      items.write(key,
                  stored({.value = rank, .ends_ms = std::max(items.now_ms(), now_ms) + lives_ms}));
    }
  });
  return renews && had_some && !must_wait;
}

void end_turn(Workspace& items, const Attempt& attempt) {
  each_turn(items, attempt, [&](const Bytes& key, const std::optional<TurnRank>& holder) {
    if (holder == rank_of(attempt)) {
      items.write(key, std::nullopt);
    }
  });
}

}  // namespace kv::commands
