// The log events that the tools distinguish. event_table.cc says what each means in its phase.
#pragma once

#include <cstdint>
#include <string_view>

namespace kv::logs {

// clang-format off
/// Each enumerator has the same name as its event in the logs.
#define QUINTET_LOG_EVENTS(EVENT)                                                                  \
  /* operations */                                                                                 \
  EVENT(request) EVENT(answer) EVENT(answered) EVENT(timeout) EVENT(lost) EVENT(not_sent)          \
  EVENT(repetition) EVENT(work) EVENT(lock) EVENT(malformed) EVENT(unsolicited) EVENT(rpc_dropped) \
  EVENT(dialect_write) EVENT(dialect_done)                                                         \
  /* processes */                                                                                  \
  EVENT(start) EVENT(started) EVENT(simulated) EVENT(listening) EVENT(ready) EVENT(recovered)      \
  EVENT(connected) EVENT(moved) EVENT(stop) EVENT(stopped) EVENT(totals) EVENT(advice)             \
  EVENT(skips_lines) EVENT(skipped_lines) EVENT(dropped_lines) EVENT(slow_disk) EVENT(slow_queue)  \
  /* all protocols */                                                                              \
  EVENT(send) EVENT(receive) EVENT(sync) EVENT(forwarded) EVENT(forward_reply) EVENT(read_query)   \
  EVENT(read_grant) EVENT(members) EVENT(membership)                                               \
  /* two-phase commit */                                                                           \
  EVENT(begin) EVENT(prepare) EVENT(vote) EVENT(commit) EVENT(abort) EVENT(retry) EVENT(in_doubt)  \
  /* Paxos and Raft */                                                                             \
  EVENT(leader) EVENT(adopt) EVENT(chosen) EVENT(follow) EVENT(remembers_nothing)                  \
  EVENT(pre_candidate) EVENT(candidate) EVENT(step_down) EVENT(truncate) EVENT(append_refused)     \
  EVENT(vote_refused) EVENT(pre_vote_refused) EVENT(follower) EVENT(raft_start)                    \
  /* faults */                                                                                     \
  EVENT(cluster_started) EVENT(cluster_ready) EVENT(cluster_stopping) EVENT(cluster_stopped)       \
  EVENT(replica_ready) EVENT(replica_ended) EVENT(member_change) EVENT(cannot_tell)                \
  EVENT(fault_begins) EVENT(fault_ends) EVENT(link_healed) EVENT(healed) EVENT(crash)              \
  EVENT(role_died) EVENT(role_born) EVENT(refused) EVENT(disk_full) EVENT(disk_has_room)           \
  EVENT(disk_wiped) EVENT(disk_older) EVENT(disk_rot)

#define QUINTET_ENUMERATOR(name) name,
enum class Event : std::uint8_t { QUINTET_LOG_EVENTS(QUINTET_ENUMERATOR) other };
#undef QUINTET_ENUMERATOR
// clang-format on

/// Returns `Event::other` for a name that is not in the list above.
Event event_named(std::string_view name);

/// Whether this event of a server can change the list of members.
constexpr bool lists_members(Event event) {
  return event == Event::members || event == Event::membership || event == Event::leader;
}

/// Whether this event in a real client's log carries the result of an operation.
constexpr bool ends_an_operation(Event event) {
  return event == Event::answer || event == Event::timeout || event == Event::lost ||
         event == Event::not_sent;
}

}  // namespace kv::logs
