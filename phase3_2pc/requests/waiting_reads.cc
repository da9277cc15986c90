#include "phase3_2pc/requests/waiting_reads.h"

#include <algorithm>
#include <utility>

#include "common/kv/program.h"

namespace kv::two_phase {

bool WaitingReads::add_get(Instant now, RequestId id, const Command& command) {
  if (is_full()) {
    return false;
  }
  const Bytes key = item_key(0, command.key);
  gets_[key].push_back({now, id, command});
  get_dues_.push_back({now + options_.read_timeout, id, key});
  ++gets_waiting_;
  return true;
}

bool WaitingReads::add_scan(Instant now, RequestId id, const Command& command, std::size_t promised,
                            std::uint64_t last) {
  if (is_full()) {
    return false;
  }
  scans_.push_back({now + options_.read_timeout, {now, id, command}, promised, last});
  return true;
}

void WaitingReads::serve_key(const std::string& key, CommittedState& state, Effects& out) {
  if (!gets_.empty()) {
    release_key(key, state, state.command_work(), out);
  }
}

void WaitingReads::release_key(const std::string& key, CommittedState& state,
                               std::uint64_t work_before, Effects& out) {
  const auto found = gets_.find(key);
  if (found == gets_.end()) {
    return;
  }
  for (Read& get : found->second) {
    release(get, state, work_before, out);
    --gets_waiting_;
  }
  gets_.erase(found);
}

void WaitingReads::serve_all_keys(CommittedState& state, Effects& out) {
  const std::uint64_t work_before = state.command_work();
  for (const GetDue& due : get_dues_) {
    release_key(due.key, state, work_before, out);
  }
}

void WaitingReads::serve_scans(std::uint64_t number, CommittedState& state, Effects& out) {
  const std::uint64_t work_before = state.command_work();
  for (Scan& scan : scans_) {
    if (number <= scan.last && --scan.promised == 0) {
      release(scan.read, state, work_before, out);
    }
  }
  std::erase_if(scans_, [](const Scan& scan) { return scan.promised == 0; });
}

/// A view is cheap, and must show the state at the decision.
void WaitingReads::release(Read& read, CommittedState& state, std::uint64_t work_before,
                           Effects& out) {
  const bool fits =
      released_.empty() && state.command_work() - work_before < options_.turn_work_max;
  if (fits || asks_for_view(read.command)) {
    state.read(read.command, out.answers.emplace_back(Answer{read.id, {}}).reply);
  } else {
    released_.push_back(std::move(read));
  }
}

void WaitingReads::resume(Instant now, CommittedState& state, Effects& out) {
  budget_.tick(now, !released_.empty());
  for (; !released_.empty() && budget_.has_left(); released_.pop_front()) {
    const Read& read = released_.front();
    if (now >= read.since + options_.queued_read_timeout) {
      out.answers.push_back(
          {read.id, Reply::failure(Status::unavailable, FailureReason::reads_are_late)});
      continue;
    }
    const std::uint64_t work_before = state.command_work();
    state.read(read.command, out.answers.emplace_back(Answer{read.id, {}}).reply);
    budget_.spend(now, state.command_work() - work_before, out.answers.back().reply.value.size());
  }
}

Instant WaitingReads::resume_at() const {
  return released_.empty() ? never : budget_.has_left() ? Instant{} : budget_.wake_at();
}

void WaitingReads::die() {
  for (const auto& [_, gets] : gets_) {
    for (const Read& get : gets) {
      orphans_.push_back(get.id);
    }
  }
  for (const Scan& scan : scans_) {
    orphans_.push_back(scan.read.id);
  }
  for (const Read& read : std::exchange(released_, {})) {
    orphans_.push_back(read.id);
  }
  gets_.clear();
  get_dues_.clear();
  scans_.clear();
  gets_waiting_ = 0;
}

void WaitingReads::give_up(Instant now, Effects& out) {
  for (const RequestId id : std::exchange(orphans_, {})) {
    out.answers.push_back({id, {Status::unavailable, {}, "the participant crashed"}});
  }
  for (; !get_dues_.empty() && get_dues_.front().at <= now; get_dues_.pop_front()) {
    const GetDue& due = get_dues_.front();
    const auto found = gets_.find(due.key);
    if (found == gets_.end() || found->second.front().id != due.id) {
      continue;  // it was served; reads of one key are in the order of their deadlines
    }
    found->second.pop_front();
    --gets_waiting_;
    out.answers.push_back({due.id, {Status::unavailable, {}, "the key is in doubt"}});
    if (found->second.empty()) {
      gets_.erase(found);
    }
  }
  for (; !scans_.empty() && scans_.front().due <= now; scans_.pop_front()) {
    out.answers.push_back({scans_.front().read.id, {Status::unavailable, {}, "a key is in doubt"}});
  }
}

Instant WaitingReads::wake_at() const {
  if (!orphans_.empty()) {
    return Instant{};
  }
  return std::min(get_dues_.empty() ? never : get_dues_.front().at,
                  scans_.empty() ? never : scans_.front().due);
}

}  // namespace kv::two_phase
