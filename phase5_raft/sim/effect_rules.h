// Checks what one replica records and sends, in the simulator.
//
// A breach of these rules loses data or stops a cluster only in rare runs, or with more data than a
// simulation has. So the rules themselves are checked, after each call.
#pragma once

#include <cstddef>
#include <optional>

#include "phase5_raft/replica/raft_store.h"

namespace kv::raft {

/// An object lives as long as the replica's process.
class EffectRules {
 public:
  explicit EffectRules(const RaftOptions& options) : options_(options) {}

  /// The simulator calls this before each call that appends to `out`.
  void before(const Effects& out);
  /// Checks the effects of that call. `received` is its message, or empty.
  void after(Instant now, const RaftStore& node, ByteView received, const Effects& out);
  /// The simulator calls this after begin_snapshot() has returned false.
  void after_refused_snapshot(const RaftStore& node);

  /// Returns the name of the first rule that was broken, or null.
  const char* broken() const { return broken_; }

 private:
  void check_record(ByteView bytes);
  void check_send(const RaftStore& node, ByteView bytes);
  void check_timer(const Raft& raft);
  void require(bool holds, const char* rule);

  const RaftOptions options_;
  std::size_t records_before_ = 0;
  std::size_t sends_before_ = 0;
  Instant now_{};
  Term term_;
  std::optional<Instant> unanswered_since_;  // the first message of this term's leader
  const char* broken_ = nullptr;
};

}  // namespace kv::raft
