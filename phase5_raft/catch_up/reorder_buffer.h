// Holds the AppendEntries that overtook others on their way to a follower. Each waits until the log
// has the entries before it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/time.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/raft_options.h"

namespace kv::raft {

class ReorderBuffer {
 public:
  explicit ReorderBuffer(const RaftOptions& options)
      : bytes_max_(options.early_bytes_max), timeout_(options.heartbeat_every) {}

  /// Returns false if the buffer is full, or if the missing entries have not come within a
  /// heartbeat. Then they were lost, and the follower must reject the message. So the leader learns
  /// of the loss even while it writes steadily.
  bool keep(Instant now, const AppendEntries& append) {
    if (bytes_ + append.entries.size() > bytes_max_) {
      return false;
    }
    if (early_.empty()) {
      since_ = now;
    } else if (now - since_ >= timeout_) {
      return false;
    }
    bytes_ += append.entries.size();
    early_.push_back(append);
    return true;
  }

  /// Removes a message that leaves no gap after a log that ends at `last`.
  std::optional<AppendEntries> take(Index last) {
    const auto found = std::ranges::find_if(
        early_, [last](const AppendEntries& each) { return each.previous <= last; });
    if (found == early_.end()) {
      return std::nullopt;
    }
    AppendEntries append = std::move(*found);
    early_.erase(found);
    bytes_ -= append.entries.size();
    return append;
  }

  void clear() {
    early_.clear();
    bytes_ = 0;
  }

 private:
  const std::size_t bytes_max_;
  const Duration timeout_;
  std::vector<AppendEntries> early_;
  std::size_t bytes_ = 0;
  Instant since_{};  // when the first of them came
};

}  // namespace kv::raft
