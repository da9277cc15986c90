#include "tools/logs/model/event_table.h"

#include <initializer_list>
#include <map>

#include <boost/unordered/unordered_flat_map.hpp>

#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

using EventRows = std::map<std::string_view, EventType>;

void declare(EventRows& rows, std::initializer_list<EventType> types) {
  for (const EventType& type : types) {
    rows.emplace(type.name, type);
  }
}

/// Adds a row for each event in the blank-separated list `names`. These rows have only a kind and a
/// duty, and name no sender or receiver.
void declare(EventRows& rows, EventKind kind, std::string_view names, Duty duty = Duty::none) {
  while (!names.empty()) {
    const std::string_view name = take_item(names, ' ');
    rows.emplace(name, EventType{.name = name, .kind = kind, .duty = duty});
  }
}

EventRows events_of_clients() {
  using enum EventKind;
  EventRows rows;
  declare(rows, message, "request", Duty::request);
  declare(rows, message, "answer answered", Duty::answer);
  declare(rows, timer, "timeout", Duty::answer);
  declare(rows, local, "lost not_sent", Duty::answer);
  declare(rows, timer, "resend");
  declare(rows, message, "unsolicited malformed refused send receive");
  declare(rows, local,
          "start stop start_failed wrong_line ignored_more connected connect_failed disconnected "
          "send_failed rpc_unreachable moved");
  return rows;
}

/// Returns the events that `quintet cluster` logs. The simulators log the same events.
EventRows events_of_clusters() {
  using enum EventKind;
  EventRows rows;
  declare(rows, local, "fault_begins fault_ends healed replica_ended replica_ready", Duty::fault);
  declare(rows, local,
          "cluster_started cluster_ready cluster_stopped start_failed fault_skipped member_change "
          "cluster_stopping member_change_failed calm cannot_tell not_judged invariant_broken "
          "operator excused stranger simulated link_healed");
  return rows;
}

EventRows events_of_all_servers() {
  using enum EventKind;
  EventRows rows;
  // clang-format off
  declare(rows, {
    {.name = "request", .kind = message, .duty = Duty::request,
     .sender = OtherEnd::client, .sent_at = "request resend"},
    {.name = "answer", .kind = message, .duty = Duty::answer,
     .receiver = OtherEnd::client, .arrives_as = "answer answered"},
    {.name = "forwarded", .kind = message, .receiver = OtherEnd::to, .arrives_as = "begin propose"},
    {.name = "forward_reply", .kind = message, .sender = OtherEnd::from, .sent_at = "decide apply"},
    {.name = "read_query", .kind = message, .receiver = OtherEnd::to},
    {.name = "read_grant", .kind = message, .sender = OtherEnd::from}});
  // clang-format on
  declare(rows, local, "role_died role_born", Duty::fault);
  declare(rows, local, "work lock repetition");
  declare(rows, message, "send receive malformed");
  declare(rows, timer, "totals drain_deadline snapshot_late");
  declare(rows, sync, "sync slow_disk snapshot");
  declare(rows, local,
          "started not_started listening ready stopped recovered no_sync dropped_lines "
          "dropped_messages slow_queue disk_full disk_has_room no_snapshot snapshot_damaged "
          "spare_copy_damaged disk_too_small spare_copy_dropped snapshot_dropped snapshot_kept "
          "data_disputed data_damaged dispute_ended mark_not_stored connected closed refused "
          "tls_refused unsendable descriptors_exhausted accept_failed connection_refused "
          "rpc_dropped rpc_unreachable peer_connected peer_lost peer_unreachable peer_refused "
          "message_too_large waits removed divergence contradicted second_cluster clock_skew "
          "advice start crash resume disk_rot disk_wiped disk_older time_ahead no_successor "
          "clients_dismissed dialect_write dialect_done read_ahead_full port_open reloaded "
          "reload_failed certificate_end certificate_unusable certificate_usable "
          "certificate_doubt certificate_name_dropped skips_lines skipped_lines");
  return rows;
}

/// Returns the events of two-phase commit. A participant's `commit` and `abort` events have the
/// kind `message`, and not `sync`, because the participant handles both events without waiting for
/// a disk sync.
EventRows events_of_two_phase_commit() {
  using enum EventKind;
  EventRows rows;
  // clang-format off
  declare(rows, {
    {.name = "begin", .kind = local, .duty = Duty::begins},
    {.name = "prepare", .kind = sync, .duty = Duty::stores,
     .sender = OtherEnd::coordinator, .sent_at = "begin"},
    {.name = "vote", .kind = message, .duty = Duty::agrees,
     .sender = OtherEnd::from, .sent_at = "prepare"},
    {.name = "decide", .kind = sync, .duty = Duty::decides},
    {.name = "commit", .kind = message, .duty = Duty::applies,
     .sender = OtherEnd::coordinator, .sent_at = "decide"},
    {.name = "abort", .kind = message, .sender = OtherEnd::coordinator, .sent_at = "decide"}});
  // clang-format on
  declare(rows, timer, "in_doubt");
  declare(rows, local, "apply retry members members_unchanged disk_lost presumptions_differ");
  return rows;
}

EventRows events_of_paxos() {
  using enum EventKind;
  EventRows rows;
  // clang-format off
  declare(rows, {
    {.name = "propose", .kind = local, .duty = Duty::begins, .index_field = "slot"},
    {.name = "in_slot", .kind = local, .duty = Duty::names, .index_field = "slot"},
    {.name = "accept", .kind = sync, .duty = Duty::stores,
     .sender = OtherEnd::proposer, .sent_at = "propose", .index_field = "slot"},
    {.name = "accepted", .kind = message, .duty = Duty::agrees,
     .sender = OtherEnd::from, .sent_at = "accept", .index_field = "slot", .covers = true},
    {.name = "chosen", .kind = local, .duty = Duty::decides, .index_field = "slot", .covers = true},
    {.name = "apply", .kind = local, .duty = Duty::applies,
     .sender = OtherEnd::decider, .sent_at = "chosen", .index_field = "slot"},
    {.name = "leader_given_up", .kind = local, .duty = Duty::campaign},
    {.name = "prepare", .kind = timer, .duty = Duty::campaign},
    {.name = "promise", .kind = sync, .duty = Duty::campaign,
     .sender = OtherEnd::proposer, .sent_at = "prepare",
     .receiver = OtherEnd::proposer, .arrives_as = "leader"},
    {.name = "leader", .kind = local, .duty = Duty::leads},
    {.name = "transfer", .kind = local, .duty = Duty::campaign},
    {.name = "transfer_aborted", .kind = timer, .duty = Duty::campaign},
    {.name = "follow", .kind = local, .duty = Duty::campaign}});
  // clang-format on
  declare(rows, message, "forward image_lent image_taken");
  declare(rows, local, "members remembers_nothing adopt");
  return rows;
}

EventRows events_of_raft() {
  using enum EventKind;
  EventRows rows;
  // clang-format off
  declare(rows, {
    {.name = "propose", .kind = sync, .duty = Duty::begins, .index_field = "index"},
    {.name = "append", .kind = sync, .duty = Duty::stores,
     .sender = OtherEnd::from, .sent_at = "propose leader", .index_field = "last", .covers = true},
    {.name = "acknowledged", .kind = message, .duty = Duty::agrees, .sender = OtherEnd::from,
     .sent_at = "append follower", .index_field = "index", .covers = true},
    {.name = "commit", .kind = local, .duty = Duty::decides,
     .index_field = "index", .covers = true},
    {.name = "apply", .kind = local, .duty = Duty::applies,
     .sender = OtherEnd::decider, .sent_at = "commit", .index_field = "index"},
    {.name = "leader_given_up", .kind = local, .duty = Duty::campaign},
    {.name = "pre_candidate", .kind = timer, .duty = Duty::campaign},
    {.name = "candidate", .kind = sync, .duty = Duty::campaign},
    {.name = "vote", .kind = sync, .duty = Duty::campaign,
     .sender = OtherEnd::candidate, .sent_at = "candidate",
     .receiver = OtherEnd::candidate, .arrives_as = "leader"},
    {.name = "vote_refused", .kind = message, .duty = Duty::campaign,
     .sender = OtherEnd::candidate, .sent_at = "candidate"},
    {.name = "leader", .kind = local, .duty = Duty::leads},
    {.name = "follower", .kind = message, .duty = Duty::campaign,
     .sender = OtherEnd::leader, .sent_at = "leader"},
    {.name = "step_down", .kind = local, .duty = Duty::campaign},
    {.name = "transfer", .kind = local, .duty = Duty::campaign},
    {.name = "transfer_aborted", .kind = timer, .duty = Duty::campaign}});
  // clang-format on
  declare(rows, message, "image_begins image_taken image_damaged");
  declare(rows, timer, "image_given_up");
  declare(rows, sync, "membership");
  declare(rows, local, "raft_start truncate append_refused pre_vote_refused");
  return rows;
}

const EventType* row_in(const EventRows& rows, std::string_view name) {
  const auto found = rows.find(name);
  return found == rows.end() ? nullptr : &found->second;
}

}  // namespace

Event event_named(std::string_view name) {
#define QUINTET_NAMED(name) {#name, Event::name},
  static const boost::unordered_flat_map<std::string_view, Event> events{
      QUINTET_LOG_EVENTS(QUINTET_NAMED)};
#undef QUINTET_NAMED
  const auto found = events.find(name);
  return found == events.end() ? Event::other : found->second;
}

const EventType* declared_event(Author author, std::uint32_t phase, std::string_view name) {
  static const EventRows clients = events_of_clients();
  static const EventRows clusters = events_of_clusters();
  static const EventRows servers = events_of_all_servers();
  static const std::map<std::uint32_t, EventRows> protocols{
      {3, events_of_two_phase_commit()}, {4, events_of_paxos()}, {5, events_of_raft()}};
  if (author != Author::server) {
    return row_in(author == Author::client ? clients : clusters, name);
  }
  const auto protocol = protocols.find(phase);
  const EventType* const own =
      protocol == protocols.end() ? nullptr : row_in(protocol->second, name);
  return own != nullptr ? own : row_in(servers, name);
}

}  // namespace kv::logs
