#include "phase5_raft/leader/progress.h"

#include <algorithm>

#include "common/replica/links/link_monitor.h"

namespace kv::raft {

bool Progress::window_is_open(const RaftOptions& limits) const {
  switch (state_) {
    case State::probe:
      return !probing_;
    case State::replicate:
      return in_flight_.size() < limits.in_flight_max &&
             in_flight_bytes_ < limits.in_flight_bytes_max;
    case State::snapshot:
      return false;
  }
  return false;
}

void Progress::sent(Index last, std::size_t bytes, std::uint64_t next_round) {
  if (state_ == State::probe) {
    probing_ = true;
    probe_round_ = bytes < wire::long_message_bytes ? 0 : next_round;
    return;
  }
  in_flight_.push_back({last, bytes});
  in_flight_bytes_ += bytes;
  next_ = last + 1;
}

void Progress::expire_probe(std::uint64_t answered_round) {
  // A long probe may just be late, until the follower answers a heartbeat that left after it.
  if (answered_round >= probe_round_) {
    probing_ = false;
  }
}

bool Progress::acknowledge(Index match, Index base, std::uint64_t next_round) {
  const State before = state_;
  if (match > match_) {
    match_ = match;
    match_round_ = next_round;
  }
  while (!in_flight_.empty() && in_flight_.front().last <= match_) {
    in_flight_bytes_ -= in_flight_.front().bytes;
    in_flight_.pop_front();
  }
  const bool next_is_held = match_ >= base;
  if ((state_ == State::probe && match_ + 1 >= next_) ||
      (state_ == State::snapshot && next_is_held)) {
    rewind();
    probing_ = false;
    state_ = next_is_held ? State::replicate : State::snapshot;
  }
  next_ = std::max(next_, match_ + 1);
  return state_ != before;
}

bool Progress::shows_lost_entries(const Appended& refusal) const {
  return refusal.hint < match_ && refusal.round >= match_round_;
}

bool Progress::is_stale(const Appended& refusal) const {
  return refusal.match <= match_ || state_ == State::snapshot ||
         (state_ == State::probe && refusal.match + 1 != next_);
}

void Progress::go_back(Index next, Index base) {
  rewind();
  probing_ = false;
  next_ = next;
  state_ = next <= base ? State::snapshot : State::probe;
}

void Progress::rewind() {
  in_flight_.clear();
  in_flight_bytes_ = 0;
  next_ = match_ + 1;
}

void Progress::restart() {
  rewind();
  probing_ = false;
  state_ = match_ > Index{} ? State::replicate : State::probe;
}

}  // namespace kv::raft
