#include "phase5_raft/roles/log_events.h"

#include <algorithm>
#include <utility>

#include "common/core/level.h"
#include "common/core/slow_wait.h"
#include "common/replica/members/contradiction.h"
#include "common/wire/logfmt.h"

namespace kv::raft {
namespace {

bool is_logged(const ServerView& server, Level level) {
  return level >= server.options.log_level;
}

/// Begins an event with its name and the current term.
wire::LogFields event_in_term(const ServerView& server, wire::Event event) {
  wire::LogFields fields;
  fields.add(event).add("term", server.term.value);
  return fields;
}

void log_event(Effects& out, Level level, wire::LogFields fields) {
  out.notes.push_back({level, std::move(fields).text()});
}

}  // namespace

// --- roles and elections -------------------------------------------------------------------------

void log_start(const ServerView& server, Effects& out) {
  log_event(out, Level::info,
            event_in_term(server, wire::Event::raft_start)
                .add("last", server.log.last().value)
                .add("commit", server.commit.value)
                .add("members", server.membership().text()));
}

void log_follower(const ServerView& server, NodeId leader, std::string_view was, Effects& out) {
  log_event(
      out, Level::info,
      event_in_term(server, wire::Event::follower).add("leader", leader.value).add("was", was));
}

void log_leader_given_up(const ServerView& server, Effects& out) {
  log_event(out, Level::info,
            event_in_term(server, wire::Event::leader_given_up).add("leader", server.leader.value));
}

void log_pre_candidate(const ServerView& server, Effects& out) {
  log_event(out, Level::info,
            event_in_term(server, wire::Event::pre_candidate).add("last", server.log.last().value));
}

void log_candidate(const ServerView& server, Effects& out) {
  log_event(out, Level::info,
            event_in_term(server, wire::Event::candidate)
                .add("last", server.log.last().value)
                .add("last_term", server.log.last_term().value));
}

/// The reasons are in the order of Raft::may_vote_for(). A pre-vote needs a later term and a good
/// log.
void log_vote(const ServerView& server, NodeId candidate, const RequestVote& request, bool granted,
              Effects& out) {
  if (!is_logged(server, Level::debug) || (request.pre && granted)) {
    return;
  }
  wire::LogFields fields;
  fields.add(granted       ? wire::Event::vote
             : request.pre ? wire::Event::pre_vote_refused
                           : wire::Event::vote_refused);
  fields.add("term", request.term.value).add("for", candidate.value);
  if (!granted) {
    const bool has_voted = server.voted_for.value != 0 && server.voted_for != candidate;
    const char* const why = request.term < server.term + (request.pre ? 1 : 0)
                                ? wire::words::old_term
                            : !request.pre && has_voted                ? wire::words::has_voted
                            : !request.pre && server.leader.value != 0 ? wire::words::has_leader
                                                                       : wire::words::old_log;
    fields.add("own_term", server.term.value).add("why", why);
  }
  log_event(out, Level::debug, std::move(fields));
}

void log_leader(const ServerView& server, std::size_t votes, Effects& out) {
  log_event(out, Level::info,
            event_in_term(server, wire::Event::leader)
                .add("votes", votes)
                .add("of", server.membership().voters.size())
                .add("last", server.log.last().value + 1)
                .add("commit", server.commit.value)
                .add("members", server.membership().text()));
}

void log_step_down(const ServerView& server, const char* why, Effects& out) {
  log_event(out, Level::warn,
            event_in_term(server, wire::Event::step_down)
                .add("why", why)
                .add("last", server.log.last().value)
                .add("commit", server.commit.value));
}

// --- the follower's log --------------------------------------------------------------------------

void log_refusal(const ServerView& server, NodeId leader, const AppendEntries& append,
                 Effects& out) {
  if (is_logged(server, Level::debug)) {
    log_event(
        out, Level::debug,
        event_in_term(server, wire::Event::append_refused)
            .add("for", leader.value)
            .add("previous", append.previous.value)
            .add("why", append.term < server.term ? wire::words::old_term : wire::words::mismatch));
  }
}

void log_truncation(const ServerView& server, Index kept, Effects& out) {
  if (is_logged(server, Level::debug)) {
    log_event(out, Level::debug,
              event_in_term(server, wire::Event::truncate)
                  .add("from", server.leader.value)
                  .add("first", kept.value + 1)
                  .add("last", server.log.last().value));
  }
}

void log_append(const ServerView& server, Effects& out) {
  if (is_logged(server, Level::debug)) {
    log_event(out, Level::debug,
              event_in_term(server, wire::Event::append)
                  .add("from", server.leader.value)
                  .add("last", server.log.last().value));
  }
}

void log_bad_message(const ServerView& server, wire::Event event, Effects& out) {
  log_event(out, Level::error, wire::LogFields{}.add(event).add("from", server.leader.value));
}

void log_contradiction(const ServerView& server, NodeId leader, Effects& out) {
  log_event(out, Level::error,
            wire::LogFields{}
                .add(wire::Event::contradicted)
                .add("from", leader.value)
                .add("index", server.commit.value)
                .add("why", why_contradicted));
}

// --- the leader's log ----------------------------------------------------------------------------

void log_match(const ServerView& server, NodeId from, Index before, Index match, Effects& out) {
  if (match > before && is_logged(server, Level::debug)) {
    log_event(out, Level::debug,
              event_in_term(server, wire::Event::acknowledged)
                  .add("index", match.value)
                  .add("from", from.value));
  }
}

void log_commit(const ServerView& server, Instant now, Duration took, const Followers& followers,
                Effects& out) {
  const Level level = level_of_wait(took);
  if (!is_logged(server, level)) {
    return;
  }
  // The event names the member whose reply completed the quorum.
  const auto last = std::ranges::find_if(followers, [&](const Follower& each) {
    return each.heard == now && each.progress.match() >= server.commit;
  });
  const NodeId from = last == followers.end() ? server.self : last->id;
  log_event(out, level,
            event_in_term(server, wire::Event::commit)
                .add("index", server.commit.value)
                .add("from", from.value)
                .add("us", took.count()));
}

void log_membership(const ServerView& server, const Membership& next, Effects& out) {
  log_event(out, Level::info,
            event_in_term(server, wire::Event::membership)
                .add("index", server.log.last().value + 1)
                .add("members", next.text()));
}

}  // namespace kv::raft
