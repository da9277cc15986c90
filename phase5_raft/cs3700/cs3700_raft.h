// Raft for a course that counts messages and not bytes. The members never change.
//
// The leader sends entries at once to a bare majority only, another one each time, so that no
// follower falls far behind. The others get them with the next heartbeat, without having to answer.
// Entries without an acknowledgement are sent again with new ones. So no follower refuses a message
// because an earlier one was lost.
//
// After a majority has confirmed the leader, it answers reads for a while without asking again
// (thesis 6.4.1). Leadership is never transferred, because the next leader would not wait for that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>

#include "phase5_raft/raft.h"
#include "phase5_raft/roles/tuning.h"

namespace kv::raft {

class Cs3700Tuning final : public Tuning {
 public:
  /// Entries that are not committed after this time are sent again, a few times. Then the time
  /// doubles each time, up to a heartbeat.
  static constexpr Duration resend_after = std::chrono::milliseconds{3};

  using Tuning::Tuning;

  /// Sets whether the leader tells a follower with an entry at once that it is committed. This
  /// costs two messages, and the next leader knows better what was answered.
  void announce_commits(bool yes) { announces_commits_ = yes; }
  /// Returns until when the leader may answer reads without asking.
  Instant lease_until();
  /// Tells the leader whether `id` has answered one of the last messages that needed an answer.
  bool has_answered(NodeId id) const;

 private:
  struct Round {
    std::uint64_t number;
    Instant began;
  };

  void choose_followers(Instant now, bool has_new_entries) override;
  Instant send_again_at(Instant now) const override;
  void on_commit(Effects& out) override;
  Duration election_delay() const override;
  bool bound_by_lease(Instant now) const override;
  void on_pre_vote_withheld(Instant now, const RequestVote& request) override;

  Instant late_at() const;
  Instant ask_majority_at(Instant now) const;
  void choose_few(bool late);
  void count_resend(Instant now);
  void forget_earlier_terms();

  std::size_t few_from_ = 0;     // where the next choice begins
  Instant majority_asked_at_{};  // when the leader last asked all members whether it leads
  Instant resent_at_{};          // the last time that entries were sent again, …
  std::uint32_t resent_ = 0;     // … how often since the commit index rose, …
  Duration late_after_{};        // … and when to do it again
  Term term_begun_;
  std::deque<Round> open_rounds_;  // not confirmed
  Instant lease_until_{};          // in this term
  std::uint64_t commits_ = 0;      // in this term, …
  std::uint64_t late_ = 0;         // … and how many of them were late
  bool announces_commits_ = false;
};

/// A Raft member with that tuning attached.
class Cs3700Raft final : public Raft {
 public:
  static constexpr Duration resend_after = Cs3700Tuning::resend_after;

  using Raft::Raft;

  void announce_commits(bool yes) { course_.announce_commits(yes); }
  Instant lease_until() { return course_.lease_until(); }
  bool has_answered(NodeId id) const { return course_.has_answered(id); }

 private:
  Cs3700Tuning course_{*this};
};

}  // namespace kv::raft
