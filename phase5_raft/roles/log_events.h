// Writes the log events of Raft's rules. docs/EVENTS.md lists their fields.
//
// These functions change no state. An event of the level `debug` costs only a comparison unless
// RaftOptions::log_level asks for it.
#pragma once

#include <cstddef>
#include <string_view>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/wire/log_events.h"
#include "phase5_raft/leader/followers.h"
#include "phase5_raft/roles/server_view.h"

namespace kv::raft {

// Roles and elections:

void log_start(const ServerView& server, Effects& out);
/// The server has heard a new leader, and had the role `was` until then.
void log_follower(const ServerView& server, NodeId leader, std::string_view was, Effects& out);
void log_leader_given_up(const ServerView& server, Effects& out);
void log_pre_candidate(const ServerView& server, Effects& out);
void log_candidate(const ServerView& server, Effects& out);
void log_vote(const ServerView& server, NodeId candidate, const RequestVote& request, bool granted,
              Effects& out);
/// The event's `last` includes the term's first entry, which the leader appends next.
void log_leader(const ServerView& server, std::size_t votes, Effects& out);
void log_step_down(const ServerView& server, const char* why, Effects& out);

// The follower's log:

void log_refusal(const ServerView& server, NodeId leader, const AppendEntries& append,
                 Effects& out);
void log_truncation(const ServerView& server, Index kept, Effects& out);
void log_append(const ServerView& server, Effects& out);
/// The leader has sent entries or a chunk that can't be decoded.
void log_bad_message(const ServerView& server, wire::Event event, Effects& out);
void log_contradiction(const ServerView& server, NodeId leader, Effects& out);

// The leader's log:

void log_match(const ServerView& server, NodeId from, Index before, Index match, Effects& out);
/// The longer the commit `took`, the higher is the event's level.
void log_commit(const ServerView& server, Instant now, Duration took, const Followers& followers,
                Effects& out);
/// The leader appends the configuration `next` as its next entry.
void log_membership(const ServerView& server, const Membership& next, Effects& out);

}  // namespace kv::raft
