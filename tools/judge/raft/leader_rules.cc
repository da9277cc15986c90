// Checks rule 2 (no leader without a majority's votes) and rule 5 (no commit without a majority's
// acknowledgements). When in doubt, the checks favour the program. Any message from a node to the
// leader counts as agreement, unless it is a clear refusal. That agreement covers all campaigns and
// entries that the node had received from that leader.
#include <algorithm>

#include "tools/judge/raft/findings.h"

namespace kv::judge {
namespace {

/// One peer's support for a leader: its vote in the term `until`, or its acknowledgement of the
/// entries up to the index `until`.
struct Support {
  RaftNumber until{};
  const RaftMessage* message = nullptr;

  void raise(RaftNumber to, const RaftMessage& by) {
    *this = to > until ? Support{to, &by} : *this;
  }
};
using Supporters = std::map<NodeId, Support>;

class LeaderRules {
 public:
  LeaderRules(const RaftTrace& trace, Findings& findings) : trace_(trace), findings_(findings) {
    std::int64_t previous_min = raft_number_max;
    std::int64_t commit_min = raft_number_max;
    for (const auto& [number, message] : trace.messages()) {
      has_elections_ |= message.kind == RaftMessage::request_vote;
      if (message.position && message.leader_commit) {
        previous_min = std::min(previous_min, message.position->index);
        commit_min = std::min(commit_min, *message.leader_commit);
      }
    }
    // Some programs number their entries from 0, but send the count of committed entries as
    // leader_commit. With an empty log, they send prev_log_index -1 and leader_commit 0. In all
    // other programs, the lowest values of both fields are equal.
    commit_offset_ = commit_min > previous_min ? 1 : 0;
  }

  void on_printed(const RaftMessage& message) {
    if (message.kind == RaftMessage::append_entries) {
      on_append(message, leaderships_[{message.from, message.term}]);
    } else if (message.kind == RaftMessage::request_vote) {
      leaderships_[{message.from, message.term}].campaign = &message;
    } else if (trace_.may_be_raft(message)) {
      covered_[&message] = offers_[{message.to, message.from}];
    }
  }

  void on_delivered(const RaftMessage& message) {
    const bool is_unknown = message.kind == RaftMessage::other && trace_.may_be_raft(message);
    Offer& offer = offers_[{message.from, message.to}];
    if (is_unknown || (message.kind == RaftMessage::request_vote &&
                       message.pre_vote != RaftMessage::PreVote::yes)) {
      offer.campaign = std::max(offer.campaign, message.term);
    }
    if (is_unknown || message.kind == RaftMessage::append_entries) {
      offer.entries = std::max(
          offer.entries, {message.starts, message.term ? message.term : std::get<1>(offer.entries),
                          message.end ? message.end->index : raft_number_max});
    }
    if (const auto covered = covered_.find(&message); covered != covered_.end()) {
      const auto [starts, term, index] = covered->second.entries;
      if (may_agree(message, RaftMessage::request_vote, message.vote_granted)) {
        votes_[message.to][message.from].raise(covered->second.campaign, message);
      }
      if (may_agree(message, RaftMessage::append_entries, message.success)) {
        leaderships_[{message.to, term}].acknowledged[message.from].raise(index, message);
      }
    }
  }

 private:
  /// The latest vote request and the highest log entry that one node has received from another
  /// node.
  struct Offer {
    RaftNumber campaign;  // the campaign's term
    // The tuple holds how often the sender had been started, its term, and the index of the last
    // entry that it sent.
    std::tuple<std::uint32_t, RaftNumber, RaftNumber> entries;
  };
  struct Leadership {
    const RaftMessage* campaign = nullptr;
    const RaftMessage* latest_append = nullptr;
    Support older;  // the highest index that is known to hold an entry of an earlier term
    Supporters acknowledged;
  };

  bool may_agree(const RaftMessage& reply, RaftMessage::Kind kind, std::optional<bool> says) const {
    const RaftMessage* const request = trace_.request_of(reply);
    const RaftMessage::Kind answers = request != nullptr ? request->kind : reply.answers;
    return says != false && (answers == kind || answers == RaftMessage::other);
  }

  /// Returns each peer's vote or acknowledgement, sorted so that the highest term or index comes
  /// first.
  std::vector<Support> ranked(const Supporters& supporters) const {
    std::vector<Support> peers(trace_.nodes() - 1);
    std::ranges::transform(supporters, peers.begin(), &Supporters::value_type::second);
    std::ranges::sort(peers, std::greater{}, &Support::until);
    return peers;
  }

  void on_append(const RaftMessage& append, Leadership& leadership) {
    const bool is_fixed = leadership.campaign == nullptr && (!has_leader_ || append.term <= 1);
    if (leadership.latest_append == nullptr && has_elections_ && !is_fixed) {
      check_election(append, leadership);
    }
    leadership.older.raise(append.older_until, append);
    // An entry of term 0 or lower is a placeholder that every log begins with. It counts as
    // committed without any acknowledgement.
    if (append.position && append.position->term <= 0) {
      committed_ = std::max(committed_, append.position->index);
    }
    // Only a commit index above all earlier commit indexes is checked. A lower index is no new
    // commit: a leader may send a lagging follower a commit index that is capped at that follower's
    // last entry.
    const std::int64_t index = append.leader_commit.value_or(committed_) - commit_offset_;
    if (index > committed_ && leadership.latest_append != nullptr &&
        leadership.latest_append->leader_commit) {
      check_commit(append, index, leadership);
    }
    committed_ = std::max(committed_, index);
    leadership.latest_append = &append;
    has_leader_ = true;
  }

  void check_election(const RaftMessage& append, const Leadership& leadership) {
    const std::vector<Support> peers = ranked(votes_[append.from]);
    if (peers[deciding_].until < append.term) {
      findings_.add(2, "5.2", {leadership.campaign, peers.front().message, &append},
                    "{} led term {} at {}, before a majority's votes for that term had reached it",
                    append.from, append.term, append);
    }
  }

  void check_commit(const RaftMessage& append, std::int64_t index, const Leadership& leadership) {
    const std::vector<Support> peers = ranked(leadership.acknowledged);
    if (peers[deciding_].until < index) {
      findings_.add(5, "5.3", {leadership.latest_append, peers.front().message, &append},
                    "{} committed index {} in term {} at {}, before a majority had acknowledged it",
                    append.from, index, append.term, append);
    } else if (peers.back().until < index && peers[deciding_].until <= leadership.older.until) {
      findings_.add(5, "5.4.2", {leadership.older.message, peers[deciding_].message, &append},
                    "{0} committed index {1} in term {2} at {3}. That entry is of an earlier term, "
                    "and no majority had acknowledged one of term {2}",
                    append.from, index, append.term, append);
    }
  }

  const RaftTrace& trace_;
  Findings& findings_;
  // In the result of ranked(), the index of the peer that completes a majority.
  const std::size_t deciding_ = trace_.nodes() / 2 - 1;
  bool has_elections_ = false;
  bool has_leader_ = false;
  std::int64_t commit_offset_ = 0;
  std::int64_t committed_ = -raft_number_max;  // the highest index that any leader has committed
  std::map<std::pair<NodeId, NodeId>, Offer> offers_;
  std::map<const RaftMessage*, Offer> covered_;
  std::map<NodeId, Supporters> votes_;
  std::map<std::pair<NodeId, RaftNumber>, Leadership> leaderships_;
};

}  // namespace

void check_leaders(const RaftTrace& trace, Findings& findings) {
  trace.replay(LeaderRules{trace, findings});
}

}  // namespace kv::judge
