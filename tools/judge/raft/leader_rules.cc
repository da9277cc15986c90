// The rules for a leader. They count each vote and acknowledgement that may apply, also one that
// the judge can't read or pair. Such a message covers all that its sender had got before.
#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <set>
#include <unordered_map>

#include "common/core/quorum.h"
#include "tools/judge/names.h"
#include "tools/judge/raft/findings.h"

namespace kv::judge {
namespace {

using RaftLink = std::pair<NodeId, NodeId>;  // the candidate or leader, and its peer
using NodeInTerm = std::pair<NodeId, RaftNumber>;

constexpr RaftNumber any_index = std::numeric_limits<RaftNumber>::max();

/// A vote for a term, or an acknowledgement up to an index.
struct Support {
  std::optional<RaftNumber> until;
  const RaftMessage* message = nullptr;

  void raise(std::optional<RaftNumber> number, const RaftMessage& by) {
    if (number > until) {
      *this = {number, &by};
    }
  }
};

/// Rule 2.
class ElectionRule {
 public:
  ElectionRule(const RaftTrace& trace, Findings& findings)
      : trace_(trace),
        findings_(findings),
        has_elections_(std::ranges::count(trace.messages(), RaftMessage::Kind::request_vote,
                                          &RaftMessage::kind) > 0) {}

  void on_printed(const RaftMessage& message) {
    if (asks_for_vote(message)) {
      campaigns_.try_emplace({message.from, *message.term}, &message);
    } else if (message.kind == RaftMessage::Kind::append_entries) {
      check_leader(message);
    } else if (const RaftMessage* const request = trace_.request_of(message)) {
      if (asks_for_vote(*request) && message.vote_granted != false) {
        may_vote_in_[&message] = request->term;
      }
    } else if (!message.is_request() && trace_.may_be_raft(message) &&
               message.answers != RaftMessage::Kind::append_entries &&
               message.vote_granted != false) {
      may_vote_in_[&message] = asked_[{message.to, message.from}];
    }
  }

  void on_delivered(const RaftMessage& message) {
    if (asks_for_vote(message) || message.kind == RaftMessage::Kind::other) {
      std::optional<RaftNumber>& asked = asked_[{message.from, message.to}];
      asked = std::max(asked, message.term);
    }
    if (const auto vote = may_vote_in_.find(&message); vote != may_vote_in_.end()) {
      votes_[message.to][message.from].raise(vote->second, message);
    }
  }

 private:
  static bool asks_for_vote(const RaftMessage& message) {
    return message.kind == RaftMessage::Kind::request_vote &&
           message.pre_vote != RaftMessage::PreVote::yes;
  }

  void check_leader(const RaftMessage& append) {
    const NodeInTerm reign{append.from, *append.term};
    if (!has_elections_ || !reigns_.insert(reign).second) {
      return;
    }
    const RaftMessage* const campaign = campaigns_[reign];
    if (campaign == nullptr && (reigns_.size() == 1 || append.term <= 1)) {
      return;  // the program begins with a fixed leader
    }
    std::size_t voters = 1;
    const RaftMessage* latest_vote = nullptr;
    for (const auto& [peer, vote] : votes_[append.from]) {
      voters += vote.until >= append.term ? 1U : 0U;
      if (vote.until && (latest_vote == nullptr || vote.message->printed > latest_vote->printed)) {
        latest_vote = vote.message;
      }
    }
    if (voters < majority(trace_.nodes())) {
      findings_.add(
          {2,
           "5.2",
           fmt::format("{} led term {} at {}, when it had at most {} of {} votes for that "
                       "term, with its own",
                       node_name(append.from), *append.term, time_of(append), voters,
                       trace_.nodes()),
           {campaign, latest_vote, &append}});
    }
  }

  const RaftTrace& trace_;
  Findings& findings_;
  const bool has_elections_;
  std::map<NodeInTerm, const RaftMessage*> campaigns_;
  std::map<RaftLink, std::optional<RaftNumber>> asked_;  // the highest term that the peer has got
  std::unordered_map<const RaftMessage*, std::optional<RaftNumber>> may_vote_in_;
  std::map<NodeId, std::map<NodeId, Support>> votes_;  // that have reached each candidate
  std::set<NodeInTerm> reigns_;
};

/// A program with indexes from 0 may give the number of committed entries as leader_commit. Its
/// first leader then sends a leader_commit that is above prev_log_index.
RaftNumber commit_offset(const RaftTrace& trace) {
  RaftNumber previous_least = any_index;
  RaftNumber commit_least = any_index;
  for (const RaftMessage& message : trace.messages()) {
    if (message.position && message.leader_commit) {
      previous_least = std::min(previous_least, message.position->index);
      commit_least = std::min(commit_least, *message.leader_commit);
    }
  }
  return commit_least > previous_least ? 1 : 0;
}

/// Rule 5.
class CommitRule {
 public:
  CommitRule(const RaftTrace& trace, Findings& findings)
      : trace_(trace), findings_(findings), commit_offset_(commit_offset(trace)) {}

  void on_printed(const RaftMessage& message) {
    if (message.kind == RaftMessage::Kind::append_entries) {
      return on_append(message);
    }
    if (message.is_request() || message.success == false) {
      return;
    }
    const Offer offer = offers_[{message.to, message.from}];
    if (const RaftMessage* const request = trace_.request_of(message)) {
      if (request->kind == RaftMessage::Kind::append_entries) {
        // A follower may report that it has more than this request brought.
        const RaftNumber more = std::min(offer.end, message.highest_extra.value_or(-any_index));
        may_cover_[&message] = {.term = *request->term, .end = std::max(end_of(*request), more)};
      }
    } else if (trace_.may_be_raft(message) && message.answers != RaftMessage::Kind::request_vote) {
      may_cover_[&message] = offer;
    }
  }

  void on_delivered(const RaftMessage& message) {
    if (message.kind == RaftMessage::Kind::append_entries ||
        (message.kind == RaftMessage::Kind::other && trace_.may_be_raft(message))) {
      Offer& offer = offers_[{message.from, message.to}];
      offer = std::max(offer, {message.starts, message.term.value_or(offer.term), end_of(message)});
    }
    if (const auto cover = may_cover_.find(&message); cover != may_cover_.end()) {
      Reign& reign = reigns_[{message.to, cover->second.term}];
      reign.acknowledged[message.from].raise(cover->second.end, message);
    }
  }

 private:
  /// The entries that a peer has got from a leader in its latest term.
  struct Offer {
    std::uint32_t starts = 0;
    RaftNumber term = -any_index;
    RaftNumber end = -any_index;
    auto operator<=>(const Offer&) const = default;
  };
  struct Reign {
    const RaftMessage* latest_commit = nullptr;  // the latest append with a leader_commit
    Support older;                               // the entries of earlier terms
    std::map<NodeId, Support> acknowledged;
  };

  static RaftNumber end_of(const RaftMessage& append) {
    return append.position ? append.position->index + append.entries : any_index;
  }

  void on_append(const RaftMessage& append) {
    Reign& reign = reigns_[{append.from, *append.term}];
    if (append.position && append.position->term <= 0) {  // all logs begin with such an entry
      committed_ = std::max(committed_, append.position->index);
    }
    reign.older.raise(append.older_until, append);
    if (!append.leader_commit) {
      return;
    }
    // A leader may tell each follower only as much of an earlier commit as that follower has.
    const RaftNumber index = *append.leader_commit - commit_offset_;
    if (reign.latest_commit != nullptr && index > committed_) {
      check_commit(append, index, reign);
    }
    committed_ = std::max(committed_, index);
    reign.latest_commit = &append;
  }

  void check_commit(const RaftMessage& append, RaftNumber index, const Reign& reign) {
    std::vector<Support> peers;
    for (const auto& [peer, support] : reign.acknowledged) {
      peers.push_back(support);
    }
    peers.resize(trace_.nodes() - 1);
    std::ranges::sort(peers, std::greater{}, &Support::until);
    const auto copies = 1 + std::ranges::count_if(peers, [index](const Support& peer) {
                          return peer.until >= index;
                        });
    const Support& deciding = peers[majority(trace_.nodes()) - 2];
    if (deciding.until < index) {
      findings_.add({5,
                     "5.3",
                     fmt::format("{} committed index {} in term {} at {}, when at most {} of {} "
                                 "nodes had acknowledged it, with itself",
                                 node_name(append.from), index, *append.term, time_of(append),
                                 copies, trace_.nodes()),
                     {reign.latest_commit, peers.front().message, &append}});
    } else if (peers.back().until < index && deciding.until <= reign.older.until) {
      findings_.add(
          {5,
           "5.4.2",
           fmt::format("{} committed index {} in term {} at {}. That entry is of an "
                       "earlier term, and no majority had acknowledged one of term {}",
                       node_name(append.from), index, *append.term, time_of(append), *append.term),
           {reign.older.message, deciding.message, &append}});
    }
  }

  const RaftTrace& trace_;
  Findings& findings_;
  const RaftNumber commit_offset_;
  RaftNumber committed_ = -any_index;  // by any leader
  std::map<RaftLink, Offer> offers_;
  std::unordered_map<const RaftMessage*, Offer> may_cover_;
  std::map<NodeInTerm, Reign> reigns_;
};

}  // namespace

void check_leaders(const RaftTrace& trace, Findings& findings) {
  ElectionRule elections{trace, findings};
  trace.replay(elections);
  CommitRule commits{trace, findings};
  trace.replay(commits);
}

}  // namespace kv::judge
