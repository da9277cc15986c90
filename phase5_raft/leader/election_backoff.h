// Makes the election timeout longer while elections lead nowhere.
//
// Raft 5.6: the time for a broadcast must be far below the election timeout. If term after term
// commits nothing, it may not be, so the timeout doubles until a term does. A partition causes no
// terms (PreVote), so it leaves the timeout as it is.
#pragma once

#include <algorithm>
#include <cstdint>

namespace kv::raft {

class ElectionBackoff {
 public:
  void end_term(bool committed) { failed_terms_ = committed ? 0 : failed_terms_ + 1; }
  /// Multiplies the election timeout, until the current term commits an entry.
  int timeout_factor() const {
    return failed_terms_ <= failed_terms_usual
               ? 1
               : 1 << std::min(failed_terms_ - failed_terms_usual, doublings_max);
  }

  void begin_election() { ++elections_; }
  void hear_leader() { elections_ = 0; }
  /// Multiplies the wait for this member's next election. A member that is cut off can ask less
  /// often: the leader will contact it.
  int retry_factor() const { return elections_ > 1 ? 2 : 1; }

 private:
  // A split vote says nothing about the network.
  static constexpr std::uint32_t failed_terms_usual = 1;
  static constexpr std::uint32_t doublings_max = 4;

  std::uint32_t failed_terms_ = 0;  // in a row before this one: they committed nothing
  std::uint32_t elections_ = 0;     // since a leader was last heard
};

}  // namespace kv::raft
