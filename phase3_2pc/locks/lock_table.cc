#include "phase3_2pc/locks/lock_table.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/core/hash.h"

namespace kv::two_phase {
namespace {

/// Whether `claim` must not overtake `waiter`.
bool is_before(const Claim& waiter, const Claim& claim) {
  const bool has_priority = waiter.own() ? !waiter.lacks_budget : waiter.is_wide() && claim.own();
  return has_priority && waiter.age < claim.age;
}

}  // namespace

std::size_t LockTable::Hash::operator()(std::string_view key) const {
  return key.empty() ? 0 : static_cast<std::size_t>(hash_of(key));
}

LockTable::Verdict LockTable::take(Claim& claim, LockChanges& changes) {
  check(!claim.holds && !claim.keys.empty());
  if (!has_conflicts(claim) && has_budget_for(claim)) {  // the usual case
    lock_keys(claim);
    return Verdict::granted;
  }
  const bool is_free = is_free_for(claim);
  if (is_free && has_budget_for(claim)) {
    grant(claim, changes);
    return Verdict::granted;
  }
  if (!is_free && !may_wait(claim)) {
    return Verdict::dies;
  }
  for (const std::string& key : claim.keys) {
    locks_[Key{key.data(), key.size()}].waiters.push_back(&claim);
  }
  if (is_free) {
    wait_for_budget(claim);
  }
  return Verdict::waits;
}

/// The locks whose holders and waiters conflict with the claim.
LockTable::Conflicts LockTable::conflicts_of(const Claim& claim) const {
  Conflicts conflicts;
  if (claim.is_wide()) {
    for (const auto& [key, lock] : locks_) {
      conflicts.push_back(&lock);
    }
    return conflicts;
  }
  for (const std::string& key : claim.keys) {
    if (const Lock* const lock = find(key)) {
      conflicts.push_back(lock);
    }
  }
  if (const Lock* const wide = find({})) {
    conflicts.push_back(wide);
  }
  return conflicts;
}

bool LockTable::has_conflicts(const Claim& claim) const {
  const auto is_claimed = [this](const std::string& key) { return find(key) != nullptr; };
  return claim.is_wide() ? !locks_.empty()
                         : find({}) != nullptr || std::ranges::any_of(claim.keys, is_claimed);
}

bool LockTable::is_free_for(const Claim& claim) const {
  return std::ranges::none_of(conflicts_of(claim), [&](const Lock* lock) {
    return lock->holder != nullptr || std::ranges::any_of(lock->waiters, [&](const Claim* waiter) {
             return waiter != &claim && is_before(*waiter, claim);
           });
  });
}

bool LockTable::may_wait(const Claim& claim) const {
  if (claim.own()) {
    return conflict_ != Conflict::no_wait;
  }
  return std::ranges::all_of(conflicts_of(claim), [&](const Lock* lock) {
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

bool LockTable::has_budget_for(const Claim& claim) const {
  const bool is_first = awaiting_budget_.empty() || claim.age < awaiting_budget_.begin()->first;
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

void LockTable::grant(Claim& claim, LockChanges& changes) {
  lock_keys(claim);
  std::vector<Claim*> dying;
  for (const Lock* const lock : conflicts_of(claim)) {
    for (Claim* waiter : lock->waiters) {
      stop_waiting_for_budget(*waiter);
      const bool dies = waiter != &claim && !waiter->own() && !may_wait_for(*waiter, claim);
      if (dies && !std::ranges::contains(dying, waiter)) {
        dying.push_back(waiter);
      }
    }
  }
  for (Claim* waiter : dying) {
    leave_queues(*waiter);
    changes.died.push_back(waiter);
  }
  for (const Claim* waiter : dying) {
    if (waiter->is_wide()) {  // own claims may have waited only for it
      grant_to_waiters(*waiter, changes);
    }
  }
}

void LockTable::release(Claim& claim, LockChanges& changes) {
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
    grant_to_waiters(claim, changes);
  }
  grant_free_budget(changes);
}

void LockTable::wait_for_budget(Claim& claim) {
  claim.lacks_budget = true;
  check(awaiting_budget_.emplace(claim.age, &claim).second);
}

void LockTable::stop_waiting_for_budget(Claim& claim) {
  if (std::exchange(claim.lacks_budget, false)) {
    awaiting_budget_.erase(claim.age);
  }
}

/// Serves the oldest claim first. If its keys are locked by now, it waits for them again.
void LockTable::grant_free_budget(LockChanges& changes) {
  while (!awaiting_budget_.empty() && own_bytes_ < own_bytes_max_) {
    Claim& oldest = *awaiting_budget_.begin()->second;
    stop_waiting_for_budget(oldest);
    if (is_free_for(oldest)) {
      leave_queues(oldest);
      grant(oldest, changes);
      changes.granted.push_back(&oldest);
    }
  }
}

void LockTable::leave_queues(Claim& claim) {
  stop_waiting_for_budget(claim);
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

/// Offers the freed keys first to the youngest foreign waiter, and then to the oldest own one.
void LockTable::grant_to_waiters(const Claim& gone, LockChanges& changes) {
  std::vector<Claim*> next;
  for (const Lock* const lock : conflicts_of(gone)) {
    next.append_range(lock->waiters);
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
    const bool died = std::ranges::contains(changes.died, claim);
    if (died || claim->holds || claim->lacks_budget || !is_free_for(*claim)) {
      continue;
    }
    if (has_budget_for(*claim)) {
      leave_queues(*claim);
      grant(*claim, changes);
      changes.granted.push_back(claim);
    } else {
      wait_for_budget(*claim);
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
  awaiting_budget_.clear();
  locked_ = own_bytes_ = 0;
}

void LockTable::check_invariants() const {
  for (const auto& [key, lock] : locks_) {
    check(lock.holder != nullptr || !lock.waiters.empty());
    check(lock.holder == nullptr || lock.holder->holds);
    for (const Claim* waiter : lock.waiters) {
      check(!waiter->holds && !waiter->prepared);
      check(!waiter->lacks_budget || lock.holder == nullptr);
      // Wait-die: no foreign claim waits for an older one.
      check(waiter->own() || lock.holder == nullptr || may_wait_for(*waiter, *lock.holder));
    }
  }
}

}  // namespace kv::two_phase
