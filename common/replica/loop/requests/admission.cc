#include "common/replica/loop/requests/admission.h"

namespace kv::host {
namespace {

using Action = Admission::Action;
using Reason = Admission::Reason;
using Kind = RequestFacts::Kind;
using Space = storage::Journal::Space;

bool is_command(const RequestFacts& request) {
  return request.kind == Kind::read || request.kind == Kind::write;
}

bool needs_disk(const RequestFacts& request) {
  return request.kind == Kind::write || request.kind == Kind::member_change;
}

/// Returns why the request must wait, or `none`. A request that the host will refuse anyway does
/// not wait.
Reason reason_to_wait(const RequestFacts& request, const HostFacts& host) {
  // Requests wait while the host has paused the protocol's input. But if the disk has no space left
  // at all, the pause may last long, so they are refused instead.
  if (host.is_paused && host.space != Space::none) {
    return Reason::host_is_paused;
  }
  // A resubmitted request does not wait again: it has passed the checks below at its first attempt,
  // and later writes may be waiting for it.
  if (request.is_resubmitted) {
    return Reason::none;
  }
  // Just after its start, the host does not know yet whether enough replicas are reachable. It
  // holds writes back until it knows. A write that the protocol has not seen can still be refused
  // as `unavailable`, which means "certainly not executed".
  if (host.is_starting && request.kind == Kind::write) {
    return Reason::host_is_starting;
  }
  // In a new cluster, commands wait until its first members (the founders) have agreed on the
  // member list. That list may raise the feature level, and each command must be stamped with the
  // right level.
  if (host.awaits_founders && is_command(request) && !host.is_in_outage) {
    return Reason::founders_have_not_agreed;
  }
  // Writes wait while the journal needs its next segment, or while a snapshot must free space.
  // Reads continue.
  const bool is_held = host.space == Space::free && host.disk_holds_writes && !host.is_in_outage;
  if (needs_disk(request) && (host.space == Space::wait || is_held)) {
    return Reason::disk_is_behind;
  }
  // This check must come before the next two (a full WriteWindow, reserved keys), to keep writes in
  // order. Those checks stop only some writes, and move them to lanes that the RequestQueue serves
  // first. A moved write would overtake an earlier write that only waits for the next turn.
  if (host.turn_is_full) {
    return Reason::turn_is_full;
  }
  // A write enters the protocol only while the protocol keeps up. Changes of members are exempt,
  // because they may end the overload.
  const bool is_refused = host.space != Space::free || host.is_in_outage;
  if (request.kind == Kind::write && request.window_is_full && !is_refused) {
    return Reason::window_is_full;
  }
  return request.is_blocked && !request.is_group ? Reason::key_is_blocked : Reason::none;
}

/// Returns why a group of commands must be split into single commands, or `none`. A group stays
/// together only if the host treats all its commands alike.
Reason reason_to_split(const RequestFacts& group, const HostFacts& host) {
  // The protocol does not take groups, or the feature level does not allow them.
  if (!host.takes_groups) {
    return Reason::groups_are_not_taken;
  }
  // Some of the commands may need the cluster's time, and others not.
  if (!host.knows_time) {
    return Reason::time_is_unknown;
  }
  // A script may have reserved some of the group's keys, and then some commands must wait and
  // others need not.
  if (group.kind == Kind::write && host.may_block_writes) {
    return Reason::key_is_blocked;
  }
  // A client's retry of a write is delivered outside any group. The protocol can then recognize
  // further retries of that write, and let them wait for its outcome without adding them to the
  // log.
  return group.has_retry ? Reason::group_has_retry : Reason::none;
}

Reason reason_to_refuse(const RequestFacts& request, const HostFacts& host) {
  // The protocol has returned this request because it needs the cluster's time. That time is still
  // unknown, so another attempt would fail in the same way.
  if (request.is_resubmitted && !host.knows_time) {
    return Reason::time_is_unknown;
  }
  // On a full disk, the host refuses writes. Once the journal's reserved space is used up too, the
  // host refuses all requests.
  if (host.space == Space::none || (host.space == Space::full && needs_disk(request))) {
    return Reason::disk_is_full;
  }
  // A read that has timed out is refused, because no client waits for it. A write that has timed
  // out still runs. Otherwise a host with a very short timeout would execute no writes at all.
  if (request.is_late && !needs_disk(request)) {
    return Reason::time_is_over;
  }
  // The protocol answers pings and changes of members itself, even in an outage.
  return host.is_in_outage && is_command(request) ? Reason::outage : Reason::none;
}

}  // namespace

Admission decide_admission(const RequestFacts& request, const HostFacts& host) {
  if (request.is_answered) {
    return {Action::refuse, Reason::time_is_over};
  }
  if (const Reason wait = reason_to_wait(request, host); wait != Reason::none) {
    const bool must_end =
        awaits_capacity(request.kind, wait) ? request.has_waited_long : request.is_late;
    return {must_end ? Action::refuse : Action::wait, wait};
  }
  if (const Reason split = request.is_group ? reason_to_split(request, host) : Reason::none;
      split != Reason::none) {
    return {Action::split, split};
  }
  const Reason refusal = reason_to_refuse(request, host);
  return {refusal == Reason::none ? Action::deliver : Action::refuse, refusal};
}

}  // namespace kv::host
