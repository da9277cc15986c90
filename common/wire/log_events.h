// Declares each log event once, with the words in its fields that a reader matches. Programs that
// write logs and tools that read them both use this table, so an undeclared event does not compile.
//
// "Add an event" in logs/README.md has the steps for a new one.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace kv::wire {

/// EVENT(name, who writes it, its kind, further members of EventType) declares an event. ALSO
/// follows its EVENT, and gives the name another meaning for another writer. event_types.h explains
/// the columns. A name that is a keyword of C++ ends with an underscore, which logs leave out.
// clang-format off
#define QUINTET_LOG_EVENTS(EVENT, ALSO)                                                            \
  /* Operations */                                                                                 \
  EVENT(request, client, message, .duty = Duty::request)                                           \
  ALSO(request, server, message, .duty = Duty::request,                                            \
    .sender = OtherEnd::client, .sent_at = {Event::request, Event::resend})                        \
  EVENT(answer, client, message, .duty = Duty::answer)                                             \
  ALSO(answer, server, message, .duty = Duty::answer,                                              \
    .receiver = OtherEnd::client, .arrives_as = {Event::answer, Event::answered})                  \
  EVENT(answered, client, message, .duty = Duty::answer)                                           \
  EVENT(timeout, client, timer, .duty = Duty::answer)                                              \
  EVENT(lost, client, local, .duty = Duty::answer)                                                 \
  EVENT(not_sent, client, local, .duty = Duty::answer)                                             \
  EVENT(resend, client, timer)                                                                     \
  EVENT(unsolicited, client, message)                                                              \
  EVENT(ignored_more, client, local)                                                               \
  EVENT(wrong_line, client, local)                                                                 \
  EVENT(malformed, client_or_server, message)                                                      \
  EVENT(repetition, server, local)                                                                 \
  EVENT(work, server, local)                                                                       \
  EVENT(lock, server, local)                                                                       \
  EVENT(dialect_write, server, local)                                                              \
  EVENT(dialect_done, server, local)                                                               \
  /* Processes and their logs */                                                                   \
  EVENT(start, client_or_server, local)                                                            \
  EVENT(stop, client, local)                                                                       \
  EVENT(start_failed, client, local)                                                               \
  ALSO(start_failed, cluster, local)                                                               \
  EVENT(started, server, local)                                                                    \
  EVENT(not_started, server, local)                                                                \
  EVENT(listening, server, local)                                                                  \
  EVENT(ready, server, local)                                                                      \
  EVENT(stopped, server, local)                                                                    \
  EVENT(recovered, server, local)                                                                  \
  EVENT(advice, server, local)                                                                     \
  EVENT(totals, server, timer)                                                                     \
  EVENT(drain_deadline, server, timer)                                                             \
  EVENT(skips_lines, server, local)                                                                \
  EVENT(skipped_lines, server, local)                                                              \
  EVENT(dropped_lines, server, local)                                                              \
  EVENT(slow_queue, server, local)                                                                 \
  EVENT(memory_short, server, local)                                                               \
  EVENT(memory_spare, server, local)                                                               \
  EVENT(time_ahead, server, local)                                                                 \
  EVENT(clock_skew, server, local, .note = "has a wrong clock")                                    \
  /* Connections */                                                                                \
  EVENT(connected, client_or_server, local)                                                        \
  EVENT(rpc_unreachable, client_or_server, local)                                                  \
  EVENT(refused, client, message)                                                                  \
  ALSO(refused, server, local)                                                                     \
  EVENT(connect_failed, client, local)                                                             \
  EVENT(disconnected, client, local)                                                               \
  EVENT(send_failed, client, local)                                                                \
  EVENT(moved, client, local)                                                                      \
  EVENT(closed, server, local)                                                                     \
  EVENT(unsendable, server, local)                                                                 \
  EVENT(descriptors_exhausted, server, local)                                                      \
  EVENT(accept_failed, server, local)                                                              \
  EVENT(connection_refused, server, local)                                                         \
  EVENT(rpc_dropped, server, local)                                                                \
  EVENT(read_ahead_full, server, local)                                                            \
  EVENT(clients_dismissed, server, local)                                                          \
  EVENT(peer_connected, server, local)                                                             \
  EVENT(peer_lost, server, local)                                                                  \
  EVENT(peer_unreachable, server, local)                                                           \
  EVENT(peer_refused, server, local)                                                               \
  EVENT(message_too_large, server, local)                                                          \
  EVENT(dropped_messages, server, local)                                                           \
  /* Certificates and secrets */                                                                   \
  EVENT(tls_refused, server, local)                                                                \
  EVENT(reloaded, server, local)                                                                   \
  EVENT(reload_failed, server, local)                                                              \
  EVENT(certificate_end, server, local)                                                            \
  EVENT(certificate_unusable, server, local)                                                       \
  EVENT(certificate_usable, server, local)                                                         \
  EVENT(certificate_doubt, server, local)                                                          \
  EVENT(certificate_name_dropped, server, local)                                                   \
  /* Disks and data */                                                                             \
  EVENT(sync, server, sync)                                                                        \
  EVENT(slow_disk, server, sync)                                                                   \
  EVENT(snapshot, server, sync)                                                                    \
  EVENT(snapshot_late, server, timer)                                                              \
  EVENT(no_sync, server, local)                                                                    \
  EVENT(disk_full, server, local)                                                                  \
  EVENT(disk_has_room, server, local)                                                              \
  EVENT(disk_too_small, server, local)                                                             \
  EVENT(no_snapshot, server, local)                                                                \
  EVENT(snapshot_damaged, server, local)                                                           \
  EVENT(snapshot_dropped, server, local)                                                           \
  EVENT(snapshot_kept, server, local)                                                              \
  EVENT(spare_copy_damaged, server, local)                                                         \
  EVENT(spare_copy_dropped, server, local)                                                         \
  EVENT(divergence, server, local)                                                                 \
  EVENT(contradicted, server, local)                                                               \
  EVENT(data_disputed, server, local)                                                              \
  EVENT(data_damaged, server, local)                                                               \
  EVENT(dispute_ended, server, local)                                                              \
  EVENT(mark_not_stored, server, local)                                                            \
  /* All protocols */                                                                              \
  EVENT(send, client_or_server, message)                                                           \
  EVENT(receive, client_or_server, message)                                                        \
  EVENT(forwarded, server, message,                                                                \
    .receiver = OtherEnd::to, .arrives_as = {Event::begin, Event::propose})                        \
  EVENT(forward_reply, server, message,                                                            \
    .sender = OtherEnd::from, .sent_at = {Event::decide, Event::apply})                            \
  EVENT(read_query, server, message, .receiver = OtherEnd::to)                                     \
  EVENT(read_grant, server, message, .sender = OtherEnd::from)                                     \
  EVENT(apply, two_phase, local)                                                                   \
  ALSO(apply, paxos, local, .duty = Duty::applies,                                                 \
    .sender = OtherEnd::decider, .sent_at = {Event::chosen}, .index_field = "slot")                \
  ALSO(apply, raft, local, .duty = Duty::applies,                                                  \
    .sender = OtherEnd::decider, .sent_at = {Event::commit}, .index_field = "index")               \
  EVENT(waits, server, local)                                                                      \
  EVENT(removed, server, local)                                                                    \
  EVENT(second_cluster, server, local)                                                             \
  EVENT(no_successor, server, local)                                                               \
  EVENT(role_died, server, local, .duty = Duty::fault)                                             \
  EVENT(role_born, server, local, .duty = Duty::fault)                                             \
  /* Two-phase commit. A participant handles `commit` and `abort` without waiting for a sync. */   \
  EVENT(begin, two_phase, local, .duty = Duty::begins)                                             \
  EVENT(prepare, two_phase, sync, .duty = Duty::stores,                                            \
    .sender = OtherEnd::coordinator, .sent_at = {Event::begin})                                    \
  ALSO(prepare, paxos, timer, .duty = Duty::campaign)                                              \
  EVENT(vote, two_phase, message, .duty = Duty::agrees,                                            \
    .sender = OtherEnd::from, .sent_at = {Event::prepare})                                         \
  ALSO(vote, raft, sync, .duty = Duty::campaign,                                                   \
    .sender = OtherEnd::candidate, .sent_at = {Event::candidate},                                  \
    .receiver = OtherEnd::candidate, .arrives_as = {Event::leader})                                \
  EVENT(decide, two_phase, sync, .duty = Duty::decides)                                            \
  EVENT(commit, two_phase, message, .duty = Duty::applies,                                         \
    .sender = OtherEnd::coordinator, .sent_at = {Event::decide})                                   \
  ALSO(commit, raft, local, .duty = Duty::decides, .index_field = "index", .covers = true)         \
  EVENT(abort, two_phase, message, .sender = OtherEnd::coordinator, .sent_at = {Event::decide})    \
  EVENT(in_doubt, two_phase, timer)                                                                \
  EVENT(retry, two_phase, local)                                                                   \
  EVENT(members_unchanged, two_phase, local)                                                       \
  EVENT(disk_lost, two_phase, local)                                                               \
  EVENT(presumptions_differ, two_phase, local)                                                     \
  EVENT(members, two_phase, local)                                                                 \
  ALSO(members, paxos, local)                                                                      \
  /* Paxos and Raft */                                                                             \
  EVENT(propose, paxos, local, .duty = Duty::begins, .index_field = "slot")                        \
  ALSO(propose, raft, sync, .duty = Duty::begins, .index_field = "index")                          \
  EVENT(leader, paxos_or_raft, local, .duty = Duty::leads)                                         \
  EVENT(leader_given_up, paxos_or_raft, local, .duty = Duty::campaign)                             \
  EVENT(transfer, paxos_or_raft, local, .duty = Duty::campaign)                                    \
  EVENT(transfer_aborted, paxos_or_raft, timer, .duty = Duty::campaign)                            \
  EVENT(image_taken, paxos_or_raft, message)                                                       \
  /* Paxos */                                                                                      \
  EVENT(forward, paxos, message)                                                                   \
  EVENT(in_slot, paxos, local, .duty = Duty::names, .index_field = "slot")                         \
  EVENT(accept, paxos, sync, .duty = Duty::stores,                                                 \
    .sender = OtherEnd::proposer, .sent_at = {Event::propose}, .index_field = "slot")              \
  EVENT(accepted, paxos, message, .duty = Duty::agrees,                                            \
    .sender = OtherEnd::from, .sent_at = {Event::accept}, .index_field = "slot", .covers = true)   \
  EVENT(chosen, paxos, local, .duty = Duty::decides, .index_field = "slot", .covers = true)        \
  EVENT(promise, paxos, sync, .duty = Duty::campaign,                                              \
    .sender = OtherEnd::proposer, .sent_at = {Event::prepare},                                     \
    .receiver = OtherEnd::proposer, .arrives_as = {Event::leader})                                 \
  EVENT(follow, paxos, local, .duty = Duty::campaign)                                              \
  EVENT(adopt, paxos, local)                                                                       \
  EVENT(remembers_nothing, paxos, local)                                                           \
  EVENT(image_lent, paxos, message)                                                                \
  /* Raft */                                                                                       \
  EVENT(append, raft, sync, .duty = Duty::stores, .sender = OtherEnd::from,                        \
    .sent_at = {Event::propose, Event::leader}, .index_field = "last", .covers = true)             \
  EVENT(acknowledged, raft, message, .duty = Duty::agrees, .sender = OtherEnd::from,               \
    .sent_at = {Event::append, Event::follower}, .index_field = "index", .covers = true)           \
  EVENT(pre_candidate, raft, timer, .duty = Duty::campaign)                                        \
  EVENT(candidate, raft, sync, .duty = Duty::campaign)                                             \
  EVENT(vote_refused, raft, message, .duty = Duty::campaign,                                       \
    .sender = OtherEnd::candidate, .sent_at = {Event::candidate})                                  \
  EVENT(follower, raft, message, .duty = Duty::campaign,                                           \
    .sender = OtherEnd::leader, .sent_at = {Event::leader})                                        \
  EVENT(step_down, raft, local, .duty = Duty::campaign)                                            \
  EVENT(raft_start, raft, local)                                                                   \
  EVENT(truncate, raft, local)                                                                     \
  EVENT(append_refused, raft, local)                                                               \
  EVENT(pre_vote_refused, raft, local)                                                             \
  EVENT(membership, raft, sync)                                                                    \
  EVENT(image_begins, raft, message)                                                               \
  EVENT(image_damaged, raft, message)                                                              \
  EVENT(image_given_up, raft, timer)                                                               \
  /* `quintet cluster` and the judge. The simulators log these events too. */                      \
  EVENT(fault_begins, cluster, local, .duty = Duty::fault)                                         \
  EVENT(fault_ends, cluster, local, .duty = Duty::fault)                                           \
  EVENT(healed, cluster, local, .duty = Duty::fault)                                               \
  EVENT(replica_ended, cluster, local, .duty = Duty::fault)                                        \
  EVENT(replica_ready, cluster, local, .duty = Duty::fault)                                        \
  EVENT(cluster_started, cluster, local)                                                           \
  EVENT(cluster_ready, cluster, local)                                                             \
  EVENT(cluster_stopping, cluster, local)                                                          \
  EVENT(cluster_stopped, cluster, local)                                                           \
  EVENT(fault_skipped, cluster, local)                                                             \
  EVENT(link_healed, cluster, local)                                                               \
  EVENT(member_change, cluster, local)                                                             \
  EVENT(member_change_failed, cluster, local)                                                      \
  EVENT(cannot_tell, cluster, local)                                                               \
  EVENT(script_line, cluster, local)                                                               \
  /* Only the simulators */                                                                        \
  EVENT(simulated, cluster, local)                                                                 \
  EVENT(calm, cluster, local)                                                                      \
  EVENT(not_judged, cluster, local)                                                                \
  EVENT(invariant_broken, cluster, local)                                                          \
  EVENT(operator_, cluster, local)                                                                 \
  EVENT(excused, cluster, local)                                                                   \
  EVENT(stranger, cluster, local)                                                                  \
  EVENT(crash, server, local)                                                                      \
  EVENT(resume, server, local)                                                                     \
  EVENT(restored, server, local)                                                                   \
  EVENT(disk_rot, server, local)                                                                   \
  EVENT(disk_wiped, server, local)                                                                 \
  EVENT(disk_older, server, local)

#define QUINTET_ENUMERATOR(name, ...) name,
#define QUINTET_FIELD(name, ...) std::string_view{"event=" #name},
#define QUINTET_NOTHING(...)

/// `other` is only for readers. It stands for a name that the table lacks.
enum class Event : std::uint8_t { other, QUINTET_LOG_EVENTS(QUINTET_ENUMERATOR, QUINTET_NOTHING) };

inline constexpr std::array event_fields{
    std::string_view{"event="}, QUINTET_LOG_EVENTS(QUINTET_FIELD, QUINTET_NOTHING)};

#undef QUINTET_ENUMERATOR
#undef QUINTET_FIELD
#undef QUINTET_NOTHING
// clang-format on

/// Returns the event as a log line has it: "event=request".
constexpr std::string_view event_field(Event event) {
  const std::string_view field = event_fields[std::to_underlying(event)];
  return field.substr(0, field.size() - (field.ends_with('_') ? 1 : 0));
}

/// Returns only the name: "request".
constexpr std::string_view event_name(Event event) {
  return event_field(event).substr(event_field(Event::other).size());
}

/// Values of fields that readers match. The tools also read the last release's logs, so don't
/// reword one.
namespace words {

// What a participant of two-phase commit `says` if it votes no:
inline constexpr const char* busy = "busy";
inline constexpr const char* refused = "refused";  // also `why` a proposer of Paxos gives up
inline constexpr const char* diverged = "diverged";
inline constexpr const char* withdrawn = "withdrawn";
inline constexpr const char* no_room = "no_room";

// `why` a proposer of Paxos gives up its ballot:
inline constexpr const char* another_leads = "another leads";
inline constexpr const char* no_majority_answers = "no majority answers";
inline constexpr const char* no_majority_promises = "no majority promises";
inline constexpr const char* no_member_any_more = "it is no member any more";

// `why` a replica of Raft refuses a vote or new entries:
inline constexpr const char* old_term = "old_term";
inline constexpr const char* old_log = "old_log";
inline constexpr const char* has_voted = "has_voted";
inline constexpr const char* has_leader = "has_leader";
inline constexpr const char* mismatch = "mismatch";

// `why` a leader of Raft steps down:
inline constexpr const char* later_term = "later_term";
inline constexpr const char* no_majority = "no_majority";
inline constexpr const char* own_disk_hangs = "own_disk_hangs";
inline constexpr const char* no_member = "no_member";

// `how` a process has ended:
inline constexpr std::string_view signal_prefix = "signal ";
inline std::string by_signal(int number) {
  return std::string{signal_prefix} + std::to_string(number);
}
inline std::string by_exit(int status) {
  return "exit status " + std::to_string(status);
}

}  // namespace words

}  // namespace kv::wire
