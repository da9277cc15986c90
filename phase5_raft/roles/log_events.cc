// Writes the log events of Raft's rules. logs/README.md lists their fields.
#include "phase5_raft/raft.h"

namespace kv::raft {

/// Begins an event with its name and the current term.
wire::LogFields Raft::event(const char* name) const {
  wire::LogFields fields;
  fields.add("event", name).add("term", term_.value);
  return fields;
}

void Raft::note_pre_candidate(Effects& out) const {
  note(out, Level::info, event("pre_candidate").add("last", log_.last().value));
}

void Raft::note_candidate(Effects& out) const {
  note(out, Level::info,
       event("candidate").add("last", log_.last().value).add("last_term", log_.last_term().value));
}

/// The reasons are in the order of may_vote_for(). A pre-vote needs a later term and a good log.
void Raft::note_vote(NodeId candidate, const RequestVote& request, bool granted,
                     Effects& out) const {
  if (!noting(Level::debug) || (request.pre && granted)) {
    return;
  }
  wire::LogFields fields;
  fields.add("event", granted ? "vote" : request.pre ? "pre_vote_refused" : "vote_refused");
  fields.add("term", request.term.value).add("for", candidate.value);
  if (!granted) {
    const bool has_voted = voted_for_.value != 0 && voted_for_ != candidate;
    const char* const why = request.term < term_ + (request.pre ? 1 : 0) ? "old_term"
                            : !request.pre && has_voted                  ? "has_voted"
                            : !request.pre && leader_.value != 0         ? "has_leader"
                                                                         : "old_log";
    fields.add("own_term", term_.value).add("why", why);
  }
  note(out, Level::debug, std::move(fields));
}

void Raft::note_refusal(NodeId leader, const AppendEntries& append, Effects& out) const {
  if (noting(Level::debug)) {
    note(out, Level::debug,
         event("append_refused")
             .add("for", leader.value)
             .add("previous", append.previous.value)
             .add("why", append.term < term_ ? "old_term" : "mismatch"));
  }
}

void Raft::note_truncation(Index kept, Effects& out) const {
  if (noting(Level::debug)) {
    note(out, Level::debug,
         event("truncate")
             .add("from", leader_.value)
             .add("first", kept.value + 1)
             .add("last", log_.last().value));
  }
}

void Raft::note_append(Effects& out) const {
  if (noting(Level::debug)) {
    note(out, Level::debug,
         event("append").add("from", leader_.value).add("last", log_.last().value));
  }
}

void Raft::note_match(NodeId from, Index before, Index match, Effects& out) const {
  if (match > before && noting(Level::debug)) {
    note(out, Level::debug,
         event("acknowledged").add("index", match.value).add("from", from.value));
  }
}

/// The leader has sent entries or a chunk that can't be decoded.
void Raft::note_bad_message(const char* name, Effects& out) const {
  note(out, Level::error, wire::LogFields{}.add("event", name).add("from", leader_.value));
}

}  // namespace kv::raft
