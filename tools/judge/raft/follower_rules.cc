// The rules for a node that answers requests. The judge can't see when a node handles a request. So
// it relies only on the messages that the node had printed before the request was delivered. The
// node certainly knew their contents when it handled the request.
#include <algorithm>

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
  };

  /// Updates what the judge knows about the end of the receiver's log, which may have become
  /// shorter. Any append may truncate the log, and so may an unknown message such as a snapshot. An
  /// append from the same leader keeps at least the entry that precedes its own entries.
  void on_delivered(const RaftMessage& message) {
    ShownLog& log = logs[message.to];
    if (message.kind == RaftMessage::request_vote) {
      at_delivery[&message] = log;
    } else if (message.kind == RaftMessage::append_entries) {
      log.end = message.term == log.term ? std::min(log.end, message.position) : std::nullopt;
      log.term = std::max(log.term, message.term);
      log.latest_append = &message;
    } else if (message.kind == RaftMessage::other && trace.may_be_raft(message)) {
      log = {.term = log.term};
    }
  }

  /// Only an acknowledgement of all entries of an append shows where the follower's log ends. A
  /// follower may accept a heartbeat without checking its log, or take only some of the entries.
  void on_printed(const RaftMessage& reply) {
    const RaftMessage* const request = trace.request_of(reply);
    ShownLog& log = logs[reply.from];
    if (grants(reply, request) && request->position) {
      check_vote(reply, *request, at_delivery.at(request), log);
    } else if (accepts(reply, request) && request == log.latest_append &&
               request->term == log.term && request->end != request->position &&
               reply.match_index.value_or(raft_number_max) >= request->end->index) {
      log.end = request->end;
      log.acknowledgement = &reply;
    }
  }

  /// Checks a vote only if its term is above the term of the voter's latest leader. Otherwise the
  /// vote may be a harmless repetition: the candidate has won in the meantime, and its entries have
  /// made the voter's log longer than the old request says.
  void check_vote(const RaftMessage& vote, const RaftMessage& request, const ShownLog& before,
                  const ShownLog& now) {
    const std::optional<LogPosition> end = std::min(before.end, now.end);
    if (before.term == now.term && now.term < request.term && end > request.position) {
      findings.add(3, "5.4.1", {before.acknowledgement, &request, &vote},
                   "{0} voted for {1} in term {2} at {3}, although {1}'s log ended at index {4} of "
                   "term {5}. By {6}, {0} had acknowledged index {7} of term {8}",
                   vote.from, request.from, request.term, vote, request.position->index,
                   request.position->term, *before.acknowledgement, end->index, end->term);
    }
  }

  const RaftTrace& trace;
  Findings& findings;
  std::map<NodeId, ShownLog> logs{};
  std::map<const RaftMessage*, ShownLog> at_delivery{};
};

}  // namespace

void check_followers(const RaftTrace& trace, Findings& findings) {
  trace.replay(TermRules{trace, findings});
  trace.replay(VoterRule{trace, findings});
}

}  // namespace kv::judge
