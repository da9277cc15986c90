// The rules for a node that answers requests. The judge can't see when a node handles a request. So
// it relies only on the messages that the node had printed before the request was delivered. The
// node certainly knew their contents when it handled the request.
#include <algorithm>
#include <set>
#include <utility>

#include "tools/judge/raft/findings.h"

namespace kv::judge {
namespace {

bool grants(const RaftMessage& reply, const RaftMessage* request) {
  return request != nullptr && request->kind == RaftMessage::request_vote &&
         reply.vote_granted == true;
}

bool accepts(const RaftMessage& reply, const RaftMessage* request) {
  return request != nullptr && request->kind == RaftMessage::append_entries &&
         reply.success == true;
}

/// Whether the reply acknowledges all entries of an append that has some. A follower may accept a
/// heartbeat without checking its log, or take only some of the entries.
bool acknowledges_entries(const RaftMessage& reply, const RaftMessage* request) {
  return accepts(reply, request) && request->end && request->end != request->position &&
         reply.match_index.value_or(raft_number_max) >= request->end->index;
}

/// Returns the number that turns a last_log_index into an index of the appends. Some programs count
/// from 0 only in their votes. The result is 0 only if an empty log has the same index in both.
std::int64_t vote_index_offset(const RaftTrace& trace) {
  std::int64_t empty_in_votes = raft_number_max;
  std::int64_t empty_in_appends = raft_number_max;
  std::map<std::pair<NodeId, RaftNumber>, std::int64_t> campaigns;
  bool has_understated = false;  // a leader had more old entries than its campaign said
  for (const auto& [number, message] : trace.messages()) {
    if (message.kind == RaftMessage::request_vote && message.position) {
      const auto [term, index] = *message.position;
      campaigns[{message.from, message.term}] = index;
      empty_in_votes = term <= 0 ? std::min(empty_in_votes, index) : empty_in_votes;
    } else if (message.position && message.end != message.position) {
      empty_in_appends = std::min(empty_in_appends, message.position->index);
    }
    const auto campaign = campaigns.find({message.from, message.term});
    has_understated |= campaign != campaigns.end() && message.older_until > campaign->second;
  }
  const std::int64_t difference = empty_in_appends - empty_in_votes;
  return difference == 0 && !has_understated ? 0 : std::max<std::int64_t>(difference, 1);
}

const char* restart_between(const RaftMessage& earlier, const RaftMessage& later) {
  return earlier.starts < later.starts ? ", after its restart" : "";
}

/// Checks rule 1 (one vote in a term, and no lower term after a restart) and rule 4 (no entries
/// from an old term).
struct TermRules {
  struct ShownTerm {
    RaftNumber term;
    const RaftMessage* message = nullptr;
  };

  void on_delivered(const RaftMessage& message) { at_delivery[&message] = terms[message.to]; }

  void on_printed(const RaftMessage& message) {
    const RaftMessage* const request = trace.request_of(message);
    const RaftNumber term =
        std::max(message.term, request != nullptr ? request->term : RaftNumber{});
    if (message.is_request() && message.pre_vote == RaftMessage::PreVote::no) {
      check_vote(message, message);
      check_fall(message, term);
    } else if (grants(message, request)) {
      check_vote(message, *request);
      check_fall(message, term);
    } else if (accepts(message, request)) {
      check_acceptance(message, *request);
    } else if (request == nullptr || message.term <= request->term) {
      return;  // a refusal may echo a term that the node has not entered
    }
    ShownTerm& shown = terms[message.from];
    if (term > shown.term || (term == shown.term && message.kind == RaftMessage::append_entries)) {
      shown = {term, &message};
    }
  }

  /// Reports a second vote in one term. A candidate's vote request counts as its vote for itself.
  void check_vote(const RaftMessage& vote, const RaftMessage& request) {
    if (request.kind != RaftMessage::request_vote) {
      return;
    }
    const auto [candidate, first] =
        votes.try_emplace({vote.from, request.term}, request.from, &vote).first->second;
    if (candidate != request.from) {
      findings.add(1, "5.2", {first, &vote},
                   "{} voted twice in term {}: for {} at {}, and for {} at {}{}", vote.from,
                   request.term, candidate, *first, request.from, vote,
                   restart_between(*first, vote));
    }
  }

  /// Reports a term that falls across a restart. Without a restart, a lower term proves nothing,
  /// because a thread may have printed late. A campaign raises the term by one, so a node that
  /// campaigns for a term that it has already led must have fallen to a lower term.
  void check_fall(const RaftMessage& message, RaftNumber term) {
    const auto [highest, shown] = terms[message.from];
    if (term > highest || shown->starts == message.starts) {
      return;
    }
    if (term < highest) {
      findings.add(1, "5.1", {shown, &message},
                   "{} was in term {} at {}, but fell back to term {} at {}, after its restart",
                   message.from, highest, *shown, term, message);
    } else if (shown->kind == RaftMessage::append_entries &&
               message.kind == RaftMessage::request_vote) {
      findings.add(1, "5.1", {shown, &message},
                   "{} led term {} at {}, and campaigned for that term at {}, after its restart",
                   message.from, term, *shown, message);
    }
  }

  void check_acceptance(const RaftMessage& reply, const RaftMessage& request) {
    const auto [highest, shown] = at_delivery.at(&request);
    if (request.term < highest) {
      findings.add(4, "5.1", {shown, &request, &reply},
                   "{} was in term {} at {}, and accepted {}'s append_entries of term {} at {}{}",
                   reply.from, highest, *shown, request.from, request.term, reply,
                   restart_between(*shown, reply));
    }
  }

  const RaftTrace& trace;
  Findings& findings;
  std::map<NodeId, ShownTerm> terms{};  // the highest term in each node's messages so far
  std::map<const RaftMessage*, ShownTerm> at_delivery{};
  std::map<std::pair<NodeId, RaftNumber>, std::pair<NodeId, const RaftMessage*>> votes{};
};

/// Checks rule 3: no vote for a candidate whose log is less up to date than the voter's.
struct VoterRule {
  struct ShownLog {
    RaftNumber term{};  // the highest term of the appends that were delivered to the node
    const RaftMessage* latest_append = nullptr;
    std::optional<LogPosition> end{};  // the node's log is at least this up to date
    const RaftMessage* acknowledgement = nullptr;
    bool has_open_appends = false;
    /// The node may handle overlapping appends in any order, so an earlier one may truncate the
    /// entries of latest_append. The log keeps at least this position.
    std::optional<LogPosition> kept_by_overlap{};
  };

  /// Updates what the judge knows about the end of the receiver's log, which may have become
  /// shorter. Any append may truncate the log, and so may an unknown message such as a snapshot. An
  /// append from the same leader keeps at least the entry that precedes its own entries.
  void on_delivered(const RaftMessage& message) {
    ShownLog& log = logs[message.to];
    if (message.kind == RaftMessage::request_vote) {
      at_delivery[&message] = log;
    } else if (message.kind == RaftMessage::append_entries) {
      record_overlap(message, log);
      log.end = message.term == log.term ? std::min(log.end, message.position) : std::nullopt;
      log.term = std::max(log.term, message.term);
      log.latest_append = &message;
    } else if (message.kind == RaftMessage::other && trace.may_be_raft(message)) {
      log = {.term = log.term, .has_open_appends = log.has_open_appends};
    }
  }

  static void record_overlap(const RaftMessage& append, ShownLog& log) {
    if (!std::exchange(log.has_open_appends, true)) {
      log.kept_by_overlap = {raft_number_max, raft_number_max};
    } else if (log.latest_append != nullptr && log.latest_append->term == append.term) {
      log.kept_by_overlap = std::min(log.kept_by_overlap, log.latest_append->position);
    } else {
      log.kept_by_overlap.reset();
    }
  }

  /// An acknowledgement shows where the follower's log ends only if no earlier append is open. A
  /// thread may handle that append later, and truncate the log.
  void on_printed(const RaftMessage& reply) {
    const RaftMessage* const request = trace.request_of(reply);
    ShownLog& log = logs[reply.from];
    log.has_open_appends = reply.has_open_appends;
    if (grants(reply, request) && request->position) {
      check_vote(reply, *request, at_delivery.at(request), log);
    } else if (acknowledges_entries(reply, request) && request == log.latest_append &&
               request->term == log.term && !log.has_open_appends) {
      log.end = std::min(request->end, log.kept_by_overlap);
      log.acknowledgement = &reply;
    }
  }

  /// Checks a vote only if its term is above the term of the voter's latest leader. Otherwise the
  /// vote may be a harmless repetition: the candidate has won in the meantime, and its entries have
  /// made the voter's log longer than the old request says.
  void check_vote(const RaftMessage& vote, const RaftMessage& request, const ShownLog& before,
                  const ShownLog& now) {
    const std::optional<LogPosition> end = std::min(before.end, now.end);
    const LogPosition offered{request.position->term, request.position->index + index_offset};
    if (before.term == now.term && now.term < request.term && end > offered) {
      findings.add(3, "5.4.1", {before.acknowledgement, &request, &vote},
                   "{0} voted for {1} in term {2} at {3}, although {1}'s log ended at index {4} of "
                   "term {5}. By {6}, {0} had acknowledged index {7} of term {8}",
                   vote.from, request.from, request.term, vote, request.position->index,
                   request.position->term, *before.acknowledgement, end->index, end->term);
    }
  }

  const RaftTrace& trace;
  Findings& findings;
  const std::int64_t index_offset = vote_index_offset(trace);
  std::map<NodeId, ShownLog> logs{};
  std::map<const RaftMessage*, ShownLog> at_delivery{};
};

/// Checks rule 6: no refusal of an append that follows the highest acknowledged entry. Only a
/// conflict may remove an entry (Raft 5.3), and one leader's entries never conflict.
class RefusalRule {
 public:
  RefusalRule(const RaftTrace& trace, Findings& findings) : trace_(trace), findings_(findings) {
    for (const auto& [number, message] : trace.messages()) {
      auto& rises = followers_[message.from].term_rises;
      if (rises.empty() || message.highest_term > rises.rbegin()->first) {
        rises.emplace(message.highest_term, message.printed);
      }
    }
  }

  void on_delivered(const RaftMessage& message) {
    Follower& follower = followers_[message.to];
    follower.heard_term = std::max(follower.heard_term, message.highest_term);
    if (message.kind == RaftMessage::append_entries) {
      follower.offered[message.term].insert(reach_of(message));
      follower.unpaired_appends.insert(&message);
      at_delivery_[&message] = follower.acknowledgements[{message.from, message.term}];
    } else if (is_possible_snapshot(message)) {
      follower.offered[follower.heard_term].insert(raft_number_max);
    }
  }

  void on_printed(const RaftMessage& message) {
    Follower& follower = followers_[message.from];
    const RaftMessage* const request = trace_.request_of(message);
    if (message.kind == RaftMessage::append_entries) {
      follower.offered[message.term].insert(reach_of(message));
    } else if (acknowledges_entries(message, request)) {
      Acknowledgement& highest = follower.acknowledgements[{request->from, request->term}];
      if (request->end >= highest.entry) {
        highest = {request->end, &message};
      }
    } else if (request != nullptr && request->kind == RaftMessage::append_entries &&
               message.success == false) {
      withdraw(*request, follower);
      check_refusal(message, *request, follower);
    }
    follower.unpaired_appends.extract(request);
    follower.unpaired_refusals += request == nullptr && message.success == false ? 1U : 0U;
    if (!message.has_open_appends) {
      settle_unpaired(follower);
    }
  }

 private:
  /// A thread may print a campaign this long after the node has entered the new term.
  static constexpr Duration print_delay_max = std::chrono::milliseconds{250};

  struct Acknowledgement {
    std::optional<LogPosition> entry;
    const RaftMessage* message = nullptr;
  };
  struct Follower {
    RaftNumber heard_term;                      // the highest term that was delivered to the node
    std::map<RaftNumber, Duration> term_rises;  // when the node first printed each higher term
    /// The highest acknowledged entry, by the leader and its term.
    std::map<std::pair<NodeId, RaftNumber>, Acknowledgement> acknowledgements;
    /// For each term, the last indexes of the appends that the node has sent, or has received and
    /// not refused.
    std::map<RaftNumber, std::multiset<std::int64_t>> offered;
    // The appends and refusals that the judge has not paired, since the node last had no open
    // append.
    std::multiset<const RaftMessage*> unpaired_appends;
    std::size_t unpaired_refusals = 0;
  };

  /// A snapshot may come as a reply. The reply to a forwarded request has data too, but no term.
  bool is_possible_snapshot(const RaftMessage& message) const {
    if (message.kind == RaftMessage::reply) {
      return message.may_be_snapshot && message.term && trace_.request_of(message) == nullptr;
    }
    return message.may_be_snapshot && !message.is_request() && trace_.may_be_raft(message);
  }

  static std::int64_t reach_of(const RaftMessage& append) {
    return append.end && !append.may_be_snapshot ? append.end->index : raft_number_max;
  }

  static void withdraw(const RaftMessage& refused, Follower& follower) {
    follower.offered[refused.term].extract(reach_of(refused));  // removes one copy
  }

  /// If a node has refused as many appends as were open, it has refused each of them.
  static void settle_unpaired(Follower& follower) {
    const auto appends = std::exchange(follower.unpaired_appends, {});
    if (std::exchange(follower.unpaired_refusals, 0) == appends.size()) {
      for (const RaftMessage* const append : appends) {
        withdraw(*append, follower);
      }
    }
  }

  /// A node that has left the term refuses rightly, and its reply may echo the request's term.
  static bool may_have_left_term(const RaftMessage& refusal, const Follower& follower) {
    const auto rise = follower.term_rises.upper_bound(refusal.term);
    return follower.heard_term > refusal.term ||
           (rise != follower.term_rises.end() && rise->second <= refusal.printed + print_delay_max);
  }

  /// A node with further entries may refuse rightly: it may have replaced `entry` by a snapshot, or
  /// have acknowledged a higher entry in a reply that the judge has not seen or not understood.
  static bool may_have_more_than(LogPosition entry, const Follower& follower) {
    return std::any_of(follower.offered.lower_bound(entry.term), follower.offered.end(),
                       [entry](const auto& term) {
                         return !term.second.empty() && *term.second.rbegin() > entry.index;
                       });
  }

  void check_refusal(const RaftMessage& refusal, const RaftMessage& request,
                     const Follower& follower) {
    const auto [entry, acknowledgement] = at_delivery_.at(&request);
    if (!entry || entry != request.position || refusal.term != request.term) {
      return;
    }
    // A restarted node may refuse while it recovers, or be in a term that it has never printed.
    if (acknowledgement->starts != refusal.starts) {
      return;
    }
    if (!may_have_left_term(refusal, follower) && !may_have_more_than(*entry, follower)) {
      findings_.add(6, "5.3", {acknowledgement, &request, &refusal},
                    "{0} refused {1}'s append_entries after index {2} in term {3} at {4}, although "
                    "it had acknowledged index {2} at {5}. Only a conflict may truncate a log",
                    refusal.from, request.from, entry->index, request.term, refusal,
                    *acknowledgement);
    }
  }

  const RaftTrace& trace_;
  Findings& findings_;
  std::map<NodeId, Follower> followers_;
  std::map<const RaftMessage*, Acknowledgement> at_delivery_;
};

}  // namespace

void check_followers(const RaftTrace& trace, Findings& findings) {
  trace.replay(TermRules{trace, findings});
  trace.replay(VoterRule{trace, findings});
  trace.replay(RefusalRule{trace, findings});
}

}  // namespace kv::judge
