// Completes and encodes the leader's AppendEntries of one round. Followers at the same position get
// the same bytes, which are encoded once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include "common/core/bytes.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/raft_log.h"
#include "phase5_raft/raft_options.h"

namespace kv::raft {

class AppendEncoder {
 public:
  enum class Content : std::uint8_t {
    heartbeat,      // asks whether the follower's log matches ours up to there
    entries,        // entries; needs an answer
    quiet_entries,  // entries; needs no answer
  };
  struct Encoded {
    Bytes bytes;
    Index last;  // the last entry in it; without entries, `previous`
  };

  explicit AppendEncoder(const RaftOptions& options) : bytes_max_(options.append_bytes_max) {}

  /// Sets the checksum that the messages carry; see AppendEntries.
  void sample(Index index, std::uint64_t checksum) {
    sampled_ = index;
    checksum_ = checksum;
  }

  /// The log, the term and the commit index must not change during the round.
  void begin_round(std::uint64_t round) {
    round_ = round;
    encoded_.bytes.clear();
  }

  /// Adds the round, the checksum and the entries to `head`, and encodes it. The result is valid
  /// until the next call.
  const Encoded& encode(const RaftLog& log, const AppendEntries& head, Content content) {
    const Index previous = head.previous;
    if (!encoded_.bytes.empty() && previous_ == previous && content_ == content) {
      return encoded_;
    }
    AppendEntries append = head;
    append.round = content == Content::quiet_entries ? 0 : round_;
    append.sampled = sampled_;
    append.checksum = checksum_;
    encoded_.last =
        content == Content::heartbeat ? previous : log.last_within(previous + 1, bytes_max_);
    encoded_.bytes = encode_message(append, log, encoded_.last);
    previous_ = previous;
    content_ = content;
    return encoded_;
  }

 private:
  const std::size_t bytes_max_;
  Index sampled_;
  std::uint64_t checksum_ = 0;
  std::uint64_t round_ = 0;

  // The last message of this round; without bytes, there is none.
  Encoded encoded_;
  Index previous_;
  Content content_ = Content::heartbeat;
};

}  // namespace kv::raft
