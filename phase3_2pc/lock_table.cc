#include "phase3_2pc/lock_table.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/core/hash.h"

namespace kv::two_phase {
namespace {

/// Whether `claim` must not overtake `waiter`.
bool is_before(const Claim& waiter, const Claim& claim) {
  const bool has_priority = waiter.own() ? !waiter.lacks_room : waiter.is_wide() && claim.own();
  return has_priority && waiter.age < claim.age;
}

}  // namespace

std::size_t LockTable::Hash::operator()(std::string_view key) const {
  return key.empty() ? 0 : static_cast<std::size_t>(hash_of(key));
}

LockTable::Verdict LockTable::take(Claim& claim, Turned& turned) {
  check(!claim.holds && !claim.keys.empty());
  if (!has_rivals(claim) && has_room_for(claim)) {  // the usual case
    lock_keys(claim);
    return Verdict::granted;
  }
  const bool is_free = is_free_for(claim);
  if (is_free && has_room_for(claim)) {
    grant(claim, turned);
    return Verdict::granted;
  }
  if (!is_free && !may_wait(claim)) {
    return Verdict::dies;
  }
  for (const std::string& key : claim.keys) {
    locks_[Key{key.data(), key.size()}].waiters.push_back(&claim);
  }
  if (is_free) {
    wait_for_room(claim);
  }
  return Verdict::waits;
}

/// The locks whose holders and waiters conflict with the claim.
LockTable::Rivals LockTable::rivals_of(const Claim& claim) const {
  Rivals rivals;
  if (claim.is_wide()) {
    for (const auto& [key, lock] : locks_) {
      rivals.push_back(&lock);
    }
    return rivals;
  }
  for (const std::string& key : claim.keys) {
    if (const Lock* const lock = find(key)) {
      rivals.push_back(lock);
    }
  }
  if (const Lock* const wide = find({})) {
    rivals.push_back(wide);
  }
  return rivals;
}

bool LockTable::has_rivals(const Claim& claim) const {
  const auto is_claimed = [this](const std::string& key) { return find(key) != nullptr; };
  return claim.is_wide() ? !locks_.empty()
                         : find({}) != nullptr || std::ranges::any_of(claim.keys, is_claimed);
}

bool LockTable::is_free_for(const Claim& claim) const {
  return std::ranges::none_of(rivals_of(claim), [&](const Lock* lock) {
    return lock->holder != nullptr || std::ranges::any_of(lock->waiters, [&](const Claim* waiter) {
             return waiter != &claim && is_before(*waiter, claim);
           });
  });
}

bool LockTable::may_wait(const Claim& claim) const {
  if (claim.own()) {
    return conflict_ != Conflict::no_wait;
  }
  return std::ranges::all_of(rivals_of(claim), [&](const Lock* lock) {
    return (lock->holder == nullptr || may_wait_for(claim, *lock->holder)) &&
           std::ranges::none_of(lock->waiters,
                                [&](const Claim* waiter) { return is_before(*waiter, claim); });
  });
}

bool LockTable::may_wait_for(const Claim& claim, const Claim& holder) const {
  if (!holder.own() && holder.txn.coordinator == claim.txn.coordinator && holder.txn < claim.txn) {
    return true;
  }
  return conflict_ != Conflict::no_wait && claim.age < holder.age;
}

bool LockTable::has_room_for(const Claim& claim) const {
  const bool is_first = lack_room_.empty() || claim.age < lack_room_.begin()->first;
  return !claim.own() || (is_first && own_bytes_ < own_bytes_max_);
}

void LockTable::lock_keys(Claim& claim) {
  claim.holds = true;
  own_bytes_ += claim.bytes;
  for (const std::string& key : claim.keys) {
    Lock& lock = locks_[Key{key.data(), key.size()}];
    check(lock.holder == nullptr);
    lock.holder = &claim;
    ++locked_;
  }
}

void LockTable::grant(Claim& claim, Turned& turned) {
  lock_keys(claim);
  std::vector<Claim*> dying;
  for (const Lock* const lock : rivals_of(claim)) {
    for (Claim* waiter : lock->waiters) {
      wait_no_more_for_room(*waiter);
      const bool dies = waiter != &claim && !waiter->own() && !may_wait_for(*waiter, claim);
      if (dies && std::ranges::find(dying, waiter) == dying.end()) {
        dying.push_back(waiter);
      }
    }
  }
  for (Claim* waiter : dying) {
    leave_queues(*waiter);
    turned.died.push_back(waiter);
  }
  for (const Claim* waiter : dying) {
    if (waiter->is_wide()) {  // own claims may have waited only for it
      hand_on(*waiter, turned);
    }
  }
}

void LockTable::release(Claim& claim, Turned& turned) {
  bool may_be_wanted = !claim.holds || claim.is_wide() || find({}) != nullptr;
  if (claim.holds) {
    claim.holds = false;
    claim.prepared = false;
    own_bytes_ -= claim.bytes;
    for (const std::string& key : claim.keys) {
      const auto lock = locks_.find(key);
      check(lock != locks_.end() && lock->second.holder == &claim);
      lock->second.holder = nullptr;
      --locked_;
      if (lock->second.waiters.empty()) {
        locks_.erase(lock);
      } else {
        may_be_wanted = true;
      }
    }
  } else {
    leave_queues(claim);
  }
  if (may_be_wanted) {
    hand_on(claim, turned);
  }
  use_room(turned);
}

void LockTable::wait_for_room(Claim& claim) {
  claim.lacks_room = true;
  check(lack_room_.emplace(claim.age, &claim).second);
}

void LockTable::wait_no_more_for_room(Claim& claim) {
  if (std::exchange(claim.lacks_room, false)) {
    lack_room_.erase(claim.age);
  }
}

/// The oldest first. If its keys are no longer free, it gets its turn when they are.
void LockTable::use_room(Turned& turned) {
  while (!lack_room_.empty() && own_bytes_ < own_bytes_max_) {
    Claim& oldest = *lack_room_.begin()->second;
    wait_no_more_for_room(oldest);
    if (is_free_for(oldest)) {
      leave_queues(oldest);
      grant(oldest, turned);
      turned.granted.push_back(&oldest);
    }
  }
}

void LockTable::leave_queues(Claim& claim) {
  wait_no_more_for_room(claim);
  for (const std::string& key : claim.keys) {
    const auto lock = locks_.find(key);
    if (lock == locks_.end()) {
      continue;
    }
    std::erase(lock->second.waiters, &claim);
    if (lock->second.holder == nullptr && lock->second.waiters.empty()) {
      locks_.erase(lock);
    }
  }
}

/// First the youngest foreign one, then the oldest own one.
void LockTable::hand_on(const Claim& gone, Turned& turned) {
  std::vector<Claim*> next;
  for (const Lock* const lock : rivals_of(gone)) {
    next.insert(next.end(), lock->waiters.begin(), lock->waiters.end());
  }
  const auto first = [](const Claim* one, const Claim* other) {
    if (one->own() != other->own()) {
      return !one->own();
    }
    return one->own() ? one->age < other->age : other->age < one->age;
  };
  std::ranges::stable_sort(next, first);
  next.erase(std::unique(next.begin(), next.end()), next.end());
  for (Claim* claim : next) {
    const bool died = std::ranges::find(turned.died, claim) != turned.died.end();
    if (died || claim->holds || claim->lacks_room || !is_free_for(*claim)) {
      continue;
    }
    if (has_room_for(*claim)) {
      leave_queues(*claim);
      grant(*claim, turned);
      turned.granted.push_back(claim);
    } else {
      wait_for_room(*claim);
    }
  }
}

bool LockTable::prepared(std::string_view key) const {
  const auto is_prepared = [](const Claim* holder) {
    return holder != nullptr && holder->prepared;
  };
  return is_prepared(holder_of(key)) || is_prepared(holder_of({}));
}

const Claim* LockTable::holder_of(std::string_view key) const {
  const Lock* lock = find(key);
  return lock == nullptr ? nullptr : lock->holder;
}

const LockTable::Lock* LockTable::find(std::string_view key) const {
  const auto found = locks_.find(key);
  return found == locks_.end() ? nullptr : &found->second;
}

void LockTable::clear() {
  locks_.clear();
  lack_room_.clear();
  locked_ = own_bytes_ = 0;
}

void LockTable::check_invariants() const {
  for (const auto& [key, lock] : locks_) {
    check(lock.holder != nullptr || !lock.waiters.empty());
    check(lock.holder == nullptr || lock.holder->holds);
    for (const Claim* waiter : lock.waiters) {
      check(!waiter->holds && !waiter->prepared);
      check(!waiter->lacks_room || lock.holder == nullptr);
      // Wait-die: no foreign claim waits for an older one.
      check(waiter->own() || lock.holder == nullptr || may_wait_for(*waiter, *lock.holder));
    }
  }
}

}  // namespace kv::two_phase
