// The rules for a node that answers requests. When it handles a request, the node is sure to know
// only what it had printed before the judge delivered that request.
#include <fmt/format.h>

#include <algorithm>
#include <unordered_map>

#include "tools/judge/names.h"
#include "tools/judge/raft/findings.h"

namespace kv::judge {
namespace {

/// The request that the reply surely answers. Null also if it may be a pre-vote, which binds
/// nobody.
const RaftMessage* binding_request(const RaftTrace& trace, const RaftMessage& reply) {
  const RaftMessage* const request = trace.request_of(reply);
  const bool binds = request != nullptr && request->pre_vote == RaftMessage::PreVote::no &&
                     reply.pre_vote == RaftMessage::PreVote::no;
  return binds ? request : nullptr;
}

bool grants(const RaftMessage& reply, const RaftMessage& request) {
  return request.kind == RaftMessage::Kind::request_vote && reply.vote_granted == true;
}

bool accepts(const RaftMessage& reply, const RaftMessage& request) {
  return request.kind == RaftMessage::Kind::append_entries && reply.success == true;
}

std::string_view restart_between(const RaftMessage& earlier, const RaftMessage& later) {
  return earlier.starts < later.starts ? ", after its restart" : "";
}

/// Rules 1 and 4.
class TermRules {
 public:
  TermRules(const RaftTrace& trace, Findings& findings) : trace_(trace), findings_(findings) {}

  void on_delivered(const RaftMessage& message) {
    if (message.kind == RaftMessage::Kind::append_entries) {
      at_delivery_[&message] = terms_[message.to];
    }
  }

  void on_printed(const RaftMessage& message) {
    if (message.is_request() && message.pre_vote == RaftMessage::PreVote::no) {
      if (message.kind == RaftMessage::Kind::request_vote) {
        check_vote(message, message.from, *message.term);
      }
      check_fall(message, *message.term);
      learn_term(message, *message.term);
    } else if (const RaftMessage* const request = binding_request(trace_, message)) {
      on_reply(message, *request);
    }
  }

 private:
  struct ShownTerm {
    std::optional<RaftNumber> term;
    const RaftMessage* message = nullptr;
  };
  struct Vote {
    NodeId candidate;
    const RaftMessage* message = nullptr;
  };

  void on_reply(const RaftMessage& reply, const RaftMessage& request) {
    const RaftNumber term = *std::max(request.term, reply.term);
    if (grants(reply, request)) {
      check_vote(reply, request.from, *request.term);
      check_fall(reply, term);
    } else if (accepts(reply, request)) {
      check_acceptance(reply, request);
    } else if (reply.term <= request.term) {
      return;  // a refusal may echo a term that the node has not entered
    }
    learn_term(reply, term);
  }

  void learn_term(const RaftMessage& message, RaftNumber term) {
    if (term > terms_[message.from].term) {
      terms_[message.from] = {term, &message};
    }
  }

  void check_vote(const RaftMessage& message, NodeId candidate, RaftNumber term) {
    const Vote& first =
        votes_.try_emplace({message.from, term}, Vote{candidate, &message}).first->second;
    if (first.candidate != candidate) {
      findings_.add({1,
                     "5.2",
                     fmt::format("{} voted twice in term {}: for {} at {}, and for {} at {}{}",
                                 node_name(message.from), term, node_name(first.candidate),
                                 time_of(*first.message), node_name(candidate), time_of(message),
                                 restart_between(*first.message, message)),
                     {first.message, &message}});
    }
  }

  /// Without a restart, a thread may just have printed late.
  void check_fall(const RaftMessage& message, RaftNumber term) {
    const ShownTerm& shown = terms_[message.from];
    if (term < shown.term && shown.message->starts < message.starts) {
      findings_.add({1,
                     "5.1",
                     fmt::format("{} was in term {} at {}, and in term {} at {}, after its restart",
                                 node_name(message.from), *shown.term, time_of(*shown.message),
                                 term, time_of(message)),
                     {shown.message, &message}});
    }
  }

  void check_acceptance(const RaftMessage& reply, const RaftMessage& request) {
    const ShownTerm& shown = at_delivery_.at(&request);
    if (request.term < shown.term) {
      findings_.add(
          {4,
           "5.1",
           fmt::format("{} was in term {} at {}, and accepted {}'s append_entries of term "
                       "{} at {}{}",
                       node_name(reply.from), *shown.term, time_of(*shown.message),
                       node_name(request.from), *request.term, time_of(reply),
                       restart_between(*shown.message, reply)),
           {shown.message, &request, &reply}});
    }
  }

  const RaftTrace& trace_;
  Findings& findings_;
  std::map<NodeId, ShownTerm> terms_;  // the highest
  std::unordered_map<const RaftMessage*, ShownTerm> at_delivery_;
  std::map<std::pair<NodeId, RaftNumber>, Vote> votes_;
};

/// Rule 3.
class VoterRule {
 public:
  VoterRule(const RaftTrace& trace, Findings& findings) : trace_(trace), findings_(findings) {}

  /// Any append may truncate the log, and so may a message such as a snapshot. An append of the
  /// same leader keeps at least the entry before its own.
  void on_delivered(const RaftMessage& message) {
    ShownLog& log = logs_[message.to];
    if (message.kind == RaftMessage::Kind::request_vote) {
      at_delivery_[&message] = log;
    } else if (message.kind == RaftMessage::Kind::append_entries) {
      log.end = message.term == log.term ? std::min(log.end, message.position) : std::nullopt;
      log.term = std::max(log.term, message.term);
      log.latest_append = &message;
    } else if (message.kind == RaftMessage::Kind::other && trace_.may_be_raft(message)) {
      log = {.term = log.term};
    }
  }

  void on_printed(const RaftMessage& reply) {
    const RaftMessage* const request = binding_request(trace_, reply);
    if (request == nullptr || !request->position) {
      return;
    }
    if (accepts(reply, *request)) {
      learn_log(reply, *request);
    } else if (grants(reply, *request)) {
      check_vote(reply, *request);
    }
  }

 private:
  struct ShownLog {
    std::optional<RaftNumber> term{};  // the highest of the delivered appends
    const RaftMessage* latest_append = nullptr;
    std::optional<LogPosition> end{};  // the log is at least so up to date
    const RaftMessage* acknowledgement = nullptr;
  };

  /// A follower may accept a heartbeat without a look at its log, or take only some of the entries.
  void learn_log(const RaftMessage& reply, const RaftMessage& append) {
    ShownLog& log = logs_[reply.from];
    const LogPosition end{append.last_entry_term.value_or(append.position->term),
                          append.position->index + append.entries};
    if (&append == log.latest_append && append.term == log.term && append.entries > 0 &&
        reply.match_index.value_or(end.index) >= end.index) {
      log.end = end;
      log.acknowledgement = &reply;
    }
  }

  /// A voter may repeat its vote for a candidate that has led it since.
  void check_vote(const RaftMessage& reply, const RaftMessage& request) {
    const ShownLog& before = at_delivery_.at(&request);
    const ShownLog& now = logs_[reply.from];
    const std::optional<LogPosition> end = std::min(before.end, now.end);
    if (before.term == now.term && now.term < request.term && end > request.position) {
      findings_.add(
          {3,
           "5.4.1",
           fmt::format("{0} voted for {1} in term {2} at {3}, although {1}'s log ended at index "
                       "{4} of term {5}. By {6}, {0} had acknowledged index {7} of term {8}",
                       node_name(reply.from), node_name(request.from), *request.term,
                       time_of(reply), request.position->index, request.position->term,
                       time_of(*before.acknowledgement), end->index, end->term),
           {before.acknowledgement, &request, &reply}});
    }
  }

  const RaftTrace& trace_;
  Findings& findings_;
  std::map<NodeId, ShownLog> logs_;
  std::unordered_map<const RaftMessage*, ShownLog> at_delivery_;
};

}  // namespace

void check_followers(const RaftTrace& trace, Findings& findings) {
  TermRules terms{trace, findings};
  trace.replay(terms);
  VoterRule voters{trace, findings};
  trace.replay(voters);
}

}  // namespace kv::judge
