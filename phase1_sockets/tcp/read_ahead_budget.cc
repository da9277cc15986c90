#include "phase1_sockets/tcp/read_ahead_budget.h"

#include <algorithm>
#include <utility>

#include "common/core/transformed.h"
#include "common/os/process/limits/memory_limit.h"
#include "common/os/process/start_failure.h"
#include "phase1_sockets/tcp/connection_protocol.h"

namespace kv::sockets {

void ReadAheadBudget::set_limit(std::size_t bytes) {
  const MutexLock lock{mutex_};
  limit_bytes_ = bytes;
  usable_bytes_ = bytes;
}

ReadAheadBudget::Grant ReadAheadBudget::request(ReadAheadClaim& claim) {
  const MutexLock lock{mutex_};
  const std::size_t needed = used_bytes_ + read_bytes_max;
  check_memory();
  if (needed > shared_bytes()) {
    enqueue(claim);
  }
  claim.is_waiting = needed > (is_holder(claim) ? usable_bytes_ : shared_bytes());
  if (claim.is_waiting) {
    return Grant::none;
  }
  resize(claim, claim.bytes + read_bytes_max);
  return is_holder(claim) ? Grant::reserve : Grant::shared;
}

void ReadAheadBudget::settle(ReadAheadClaim& claim, std::size_t bytes) {
  const MutexLock lock{mutex_};
  resize(claim, bytes);
}

void ReadAheadBudget::on_failed_allocation(ReadAheadClaim& claim, std::size_t bytes) {
  const MutexLock lock{mutex_};
  resize(claim, bytes);
  usable_bytes_ = std::min(usable_bytes_, used_bytes_);
  checked_bytes_ = usable_bytes_;
  claim.is_waiting = true;
  enqueue(claim);
}

void ReadAheadBudget::on_executed(ReadAheadClaim& claim, std::size_t bytes) {
  const MutexLock lock{mutex_};
  resize(claim, bytes);
  claim.is_waiting = false;
  ++executions_;
}

/// A silent holder may never read, or only after it has sent on its other connections. Then the
/// next connection should go on. But if it has only paused, the reserve may become too small for
/// both. That risk grows with the part that it has taken.
Duration ReadAheadBudget::allowed_pause(std::size_t taken_bytes) const {
  constexpr std::size_t crowd_factor = 8;
  const MutexLock lock{mutex_};
  // A client that sends on its connections one after the other has only one that waits.
  const std::size_t weighted = queue_.size() > 2 ? taken_bytes * crowd_factor : taken_bytes;
  const std::size_t reserve = usable_bytes_ - shared_bytes();
  return weighted >= reserve ? pause_max
                             : pause_max * static_cast<int>(100 * weighted / reserve) / 100;
}

void ReadAheadBudget::leave_queue(ReadAheadClaim& claim) {
  const MutexLock lock{mutex_};
  if (dequeue(claim)) {
    queue_.front().wake();
  }
}

void ReadAheadBudget::remove(ReadAheadClaim& claim) {
  const MutexLock lock{mutex_};
  resize(claim, 0);
  if (dequeue(claim)) {
    // A former holder has resumed, and has a part of the reserve. Others may need that to finish.
    if (waiting_bytes() > shared_bytes()) {
      const auto largest = std::ranges::max_element(queue_, {}, &ReadAheadClaim::bytes);
      queue_.splice(queue_.begin(), queue_, largest);
    }
    queue_.front().wake();
  }
  if (used_bytes_ == 0 && queue_.empty()) {
    usable_bytes_ = limit_bytes_;
    checked_bytes_ = check_step_bytes;  // the store may grow until the next pipeline
  }
}

bool ReadAheadBudget::extends_timeout(ReadAheadClaim& claim, bool has_input) {
  const MutexLock lock{mutex_};
  const bool others_have_executed = std::exchange(claim.executions, executions_) != executions_;
  const bool others_have_timed_out = std::exchange(claim.timeouts, timeouts_) != timeouts_;
  if (others_have_executed) {
    claim.futile_waits = 0;
  } else if (others_have_timed_out) {
    ++claim.futile_waits;
  }
  const bool extends = claim.is_waiting && has_input && claim.futile_waits <= futile_waits_max &&
                       can_get_space(claim);
  if (!extends) {
    ++timeouts_;
  }
  return extends;
}

/// Read-ahead must not take the last spare memory, or the store would refuse other clients' writes.
/// This looks ahead by the size of the reserve, so that a budget that shrinks still has one.
void ReadAheadBudget::check_memory() {
  const std::size_t goal = std::min(usable_bytes_, used_bytes_ + TcpLimits::pipeline_bytes_max);
  if (goal <= checked_bytes_ || goal <= used_bytes_) {
    return;
  }
  const std::size_t wanted = goal - used_bytes_ + check_step_bytes;
  const std::size_t found = host::mappable_bytes(
      std::min<std::uint64_t>(wanted + host::spare_memory_bytes, host::spare_memory()));
  const std::size_t affordable = found - std::min(found, host::spare_memory_bytes);
  checked_bytes_ = std::max(checked_bytes_, used_bytes_ + affordable);
  if (affordable < wanted) {
    usable_bytes_ = std::min(usable_bytes_, checked_bytes_);
  }
}

/// A connection that does not wait frees its space in the end: its client reads, or it times out.
/// If the waiting connections alone fill the budget, one must go, and that is the holder.
bool ReadAheadBudget::can_get_space(const ReadAheadClaim& claim) const {
  return (is_holder(claim) ? waiting_bytes() : 0) + read_bytes_max <= usable_bytes_;
}

std::size_t ReadAheadBudget::waiting_bytes() const {
  return sum_of(queue_, [](const auto& claim) { return claim.is_waiting ? claim.bytes : 0; });
}

std::size_t ReadAheadBudget::shared_bytes() const {
  return usable_bytes_ - std::min(usable_bytes_, TcpLimits::pipeline_bytes_max);
}

bool ReadAheadBudget::is_holder(const ReadAheadClaim& claim) const {
  return !queue_.empty() && &queue_.front() == &claim;
}

void ReadAheadBudget::resize(ReadAheadClaim& claim, std::size_t bytes) {
  used_bytes_ = used_bytes_ - claim.bytes + bytes;
  claim.bytes = bytes;
}

void ReadAheadBudget::enqueue(ReadAheadClaim& claim) {
  if (!claim.is_linked()) {
    queue_.push_back(claim);
  }
}

/// Returns true if another claim has become the holder.
bool ReadAheadBudget::dequeue(ReadAheadClaim& claim) {
  if (!claim.is_linked()) {
    return false;
  }
  const bool was_holder = is_holder(claim);
  queue_.erase(queue_.iterator_to(claim));
  claim.is_waiting = false;
  return was_holder && !queue_.empty();
}

}  // namespace kv::sockets
