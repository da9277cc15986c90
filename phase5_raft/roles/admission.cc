#include "phase5_raft/roles/admission.h"

#include <optional>

#include "common/wire/fields.h"
#include "phase5_raft/roles/tuning.h"

namespace kv::raft {

bool admit_vote_request(const ServerView& server, Instant now, const RequestVote& request) {
  return server.disks.may_vote() && (request.pre || !is_bound_by_lease(server, now, request));
}

bool is_bound_by_lease(const ServerView& server, Instant now, const RequestVote& request) {
  return !request.transfer && server.tuning != nullptr && server.tuning->bound_by_lease(now);
}

bool well_formed(ByteView entries) {
  const auto is_membership = [](ByteView payload) {
    const auto decoded = wire::decode<Membership>(payload);
    return decoded && !refusal_of(*decoded);
  };
  Term last_term;
  while (!entries.empty()) {
    const std::optional<EntryView> entry = take_entry(entries);
    if (!entry || entry->term < last_term ||
        (entry->kind == EntryKind::membership && !is_membership(entry->payload))) {
      return false;
    }
    last_term = entry->term;
  }
  return true;
}

}  // namespace kv::raft
