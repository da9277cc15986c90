// Numbers the leader's broadcasts within a term, so that an answer shows which of them has arrived.
//
// A read needs this (thesis 6.4). If a quorum answers a round that began after the read came, the
// leader still led at that time.
#pragma once

#include <algorithm>
#include <cstdint>

namespace kv::raft {

class HeartbeatRounds {
 public:
  /// The last round that has begun; 0 before the first.
  std::uint64_t current() const { return current_; }
  std::uint64_t next() const { return current_ + 1; }
  /// The last round that a quorum has answered.
  std::uint64_t confirmed() const { return confirmed_; }
  /// Whether all followers must get a message, even without new entries.
  bool wanted() const { return wanted_; }

  void want() { wanted_ = true; }
  void begin() { ++current_; }
  /// The messages have left.
  void end() { wanted_ = false; }
  void confirm(std::uint64_t round) { confirmed_ = std::max(confirmed_, round); }

 private:
  std::uint64_t current_ = 0;
  std::uint64_t confirmed_ = 0;
  bool wanted_ = false;
};

}  // namespace kv::raft
