#include "phase5_raft/cs3700/cs3700_raft.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace kv::raft {
namespace {

/// After so many repetitions, the pause doubles each time. A few losses should not cost more.
constexpr std::uint32_t resends_in_a_row = 4;
/// If more rounds than this are not confirmed (with the current one), every heartbeat asks for an
/// answer.
constexpr std::uint64_t rounds_open_max = 1;
/// So many messages without an answer may have been lost. With more, the follower may be down.
constexpr std::uint32_t unanswered_few = 2;
constexpr std::size_t rounds_max = 4096;
/// A lease lasts a heartbeat plus this. The sum must be shorter than the election timeout by more
/// than the clocks drift in that time.
constexpr Duration lease_beyond_heartbeat = std::chrono::milliseconds{80};

bool replicates(const Follower& follower) {
  return follower.progress.state() == Progress::State::replicate;
}

}  // namespace

// --- the leader ----------------------------------------------------------------------------------

/// Forgets what belonged to an earlier leadership.
void Cs3700Tuning::forget_earlier_terms() {
  if (std::exchange(term_begun_, raft_.term()) != raft_.term()) {
    commits_ = late_ = 0;
    open_rounds_.clear();
    lease_until_ = {};
  }
}

Instant Cs3700Tuning::lease_until() {
  forget_earlier_terms();
  for (; !open_rounds_.empty() && open_rounds_.front().number <= raft_.confirmed_round();
       open_rounds_.pop_front()) {
    lease_until_ = open_rounds_.front().began + options_.heartbeat_every + lease_beyond_heartbeat;
  }
  return lease_until_;
}

void Cs3700Tuning::choose_followers(Instant now, bool has_new_entries) {
  Followers& followers = leader().followers();
  HeartbeatRounds& rounds = leader().rounds();
  lease_until();  // drops the confirmed rounds
  if (open_rounds_.size() < rounds_max) {
    open_rounds_.push_back({rounds.current(), now});
  }
  if (now >= ask_majority_at(now)) {
    rounds.want();
    majority_asked_at_ = now;
  }
  const bool late = now >= late_at();
  if (late) {
    count_resend(now);
  }
  if (has_new_entries || late || rounds.wanted()) {
    choose_few(late);
  }
  for (Follower& each : followers) {
    const bool follows = each.progress.match() > Index{} && replicates(each);
    if (late && !each.waits) {
      each.progress.restart();
    } else if (follows &&
               (now >= followers.heartbeat_at(each) || (has_new_entries && !each.waits))) {
      each.progress.rewind();
    }
    each.quiet = each.waits && !rounds.wanted() && replicates(each) &&
                 each.unanswered <= unanswered_few &&
                 rounds.current() <= raft_.confirmed_round() + rounds_open_max;
  }
}

Instant Cs3700Tuning::send_again_at(Instant now) const {
  return std::min(late_at(), ask_majority_at(now));
}

Instant Cs3700Tuning::late_at() const {
  if (raft_.commit() == raft_.log().last()) {
    return never;
  }
  const Instant progress_at = leader().commit_progress_at();
  return resent_at_ > progress_at ? resent_at_ + late_after_ : progress_at + resend_after;
}

/// If too few of the chosen followers answer, all are asked, and then again, before the leader
/// concludes that there is no majority.
Instant Cs3700Tuning::ask_majority_at(Instant now) const {
  const Instant heard_at = leader().followers().quorum_heard(raft_.membership(), now);
  return std::max(heard_at + options_.heartbeat_every * 3 / 2,
                  majority_asked_at_ + options_.heartbeat_every / 8);
}

/// Chooses among the followers that answer. If entries are late: as many others as are missing.
void Cs3700Tuning::choose_few(bool late) {
  Followers& followers = leader().followers();
  std::size_t needed = majority(followers.size() + 1) - 1;
  ++few_from_;
  std::vector<Follower*> candidates;
  for (std::size_t i = 0; i < followers.size(); ++i) {
    Follower& each = followers[(few_from_ + i) % followers.size()];
    each.waits = true;
    if (!late || each.progress.match() < raft_.log().last()) {
      candidates.push_back(&each);
    } else {
      needed -= std::min<std::size_t>(needed, 1);
    }
  }
  std::ranges::stable_sort(candidates, {}, [](const Follower* each) {
    return std::pair{!replicates(*each), each->unanswered};
  });
  for (std::size_t i = 0; i < std::min(needed, candidates.size()); ++i) {
    candidates[i]->waits = false;
  }
}

void Cs3700Tuning::count_resend(Instant now) {
  forget_earlier_terms();
  if (resent_at_ <= leader().commit_progress_at()) {
    resent_ = 0;
    late_after_ = resend_after;
    ++late_;
  }
  ++resent_;
  late_after_ = resent_ < resends_in_a_row ? resend_after
                                           : std::min(2 * late_after_, options_.heartbeat_every);
  resent_at_ = now;
}

/// Tells one of the followers with the entry; or all of them if messages get lost. One of them will
/// lead next.
void Cs3700Tuning::on_commit(Effects& out) {
  forget_earlier_terms();
  ++commits_;
  const bool messages_get_lost = late_ * 10 > commits_;
  for (const Follower& each : leader().followers()) {
    if (announces_commits_ && each.progress.match() >= raft_.commit()) {
      out.send_before_sync(each.id, encode_message(notice_of_commit()));
      if (!messages_get_lost) {
        return;
      }
    }
  }
}

bool Cs3700Tuning::has_answered(NodeId id) const {
  const Follower* const follower = raft_.leads() ? leader().followers().find(id) : nullptr;
  return follower != nullptr && follower->unanswered <= unanswered_few;
}

// --- elections -----------------------------------------------------------------------------------

/// Members that know what was committed go first. They need not repeat answers that the last leader
/// may have given.
Duration Cs3700Tuning::election_delay() const {
  return raft_.commit() < raft_.log().last() ? options_.election_timeout : Duration{};
}

/// This member may have confirmed a leader that now holds a lease.
bool Cs3700Tuning::bound_by_lease(Instant now) const {
  return now - raft_.heard_at() < options_.election_timeout;
}

/// Only few members have the last entries. If one of them is asked by a member without them, it
/// starts its own election at once, because the other can't win. While it still hears the leader,
/// it waits until it misses the leader too.
void Cs3700Tuning::on_pre_vote_withheld(Instant now, const RequestVote& request) {
  const Instant missed_at = raft_.heard_at() + options_.election_timeout;
  if (raft_.role() != Role::follower || (now < missed_at && request.term <= raft_.term())) {
    return;
  }
  const Duration little = options_.election_timeout / 8;
  const Duration behind = election_delay() > Duration{} ? little : Duration{};
  const Instant stands_at =
      now < missed_at ? missed_at + 2 * behind + random_.between(Duration{}, little) : now + behind;
  election_timer_.limit_deadline(stands_at - election_delay());
}

}  // namespace kv::raft
