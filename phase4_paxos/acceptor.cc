// The acceptor of Paxos Made Simple: when it promises, when it accepts, and what it must remember.
// The paper's proposal number is a ballot here, and its instance is a slot.
//
// Calls marked "extension" leave the paper. You can skip them on a first reading.
#include "phase4_paxos/acceptor.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"

namespace kv::paxos {

// --- phase 1 -------------------------------------------------------------------------------------

/// 2.2, phase 1 (b): the acceptor promises to accept no lower ballot, and reports what it accepted.
void Acceptor::on_prepare(Instant now, NodeId from, const Prepare& prepare, RoleOutput& output) {
  // 2.2: an acceptor can turn down any request without compromising safety.
  if (!admit_prepare(now, prepare)) {  // extension
    return refuse(prepare.ballot, output);
  }
  // 2.2, phase 1 (b): the acceptor has promised a greater ballot, so it would accept nothing from
  // this one.
  if (prepare.ballot < promised_) {
    return refuse(prepare.ballot, output);
  }
  // 2.1: messages can be duplicated. A repeated Prepare only gets the response again.
  if (prepare.ballot > promised_) {
    raise(prepare.ballot);
    persist(prepare, output);  // 2.5: the promise goes to stable storage
  }
  check(promised_ == prepare.ballot);  // the response is a promise for exactly this ballot
  respond(now, from, prepare, output);
}

/// 2.5: the response leaves when the promise is stored.
void Acceptor::respond(Instant now, NodeId to, const Prepare& prepare, RoleOutput& output) {
  if (is_on_its_way(now, to, prepare, output)) {  // extension
    return;
  }
  const Part part = part_from(prepare.from);  // extension: a long response goes in parts
  Promise promise{.ballot = promised_, .from = prepare.from};
  promise.accepted = collect(part.first, part.end);
  promise.next = part.next;
  send_promise(now, to, std::move(promise), output);
}

/// 2.2, phase 1 (b): the response has the highest-numbered proposal that the acceptor has accepted,
/// if any. Section 3: one response covers many slots. P2c rests on this report.
std::vector<Proposal> Acceptor::collect(Slot first, Slot end) const {
  std::vector<Proposal> proposals;
  for (Slot slot = first; slot < end; slot = slot + 1) {
    if (const Entry& highest = stored(slot); highest.value) {
      proposals.push_back({slot, highest.ballot, *highest.value});
    }
  }
  return proposals;
}

/// 2.2, the end: the acceptor informs the proposer, so that it can abandon its ballot.
void Acceptor::refuse(const Ballot& ballot, RoleOutput& output) const {
  output.send_before_sync(node_of(ballot), pack(Refused{ballot, promised_}));
}

/// A promise is never taken back, so the promised ballot only grows.
void Acceptor::raise(const Ballot& ballot) {
  promised_ = std::max(promised_, ballot);
}

// --- phase 2 -------------------------------------------------------------------------------------

/// 2.2, phase 2 (b): the acceptor accepts a proposal, unless it has promised a greater ballot.
bool Acceptor::on_accept(Instant now, const Accept& accept, const Value& value, ByteView record,
                         RoleOutput& output) {
  // 2.2: an acceptor can ignore any request without compromising safety.
  if (!admit_accept(accept)) {  // extension
    return false;
  }
  // 2.2, P1a: the acceptor keeps its promise.
  if (accept.ballot < promised_) {
    refuse(accept.ballot, output);
    return false;
  }
  hear_accept(now, accept, output);  // extension
  // 2.1: messages can be duplicated. A repeated Accept only gets the response again.
  if (!has_accepted(accept)) {
    // The paper leaves this out: accepting also raises the promise, or a late lower Accept could
    // overwrite this one.
    raise(accept.ballot);
    entry(accept.slot) = {accept.ballot, value};
    check(promised_ == accept.ballot);  // from now on, P1a refuses every lower ballot
    persist(accept, record, output);    // 2.5: the proposal goes to stable storage
  }
  respond(accept);
  return true;
}

/// The response waits for flush(), so that one message reports many slots.
void Acceptor::respond(const Accept& accept) {
  if (unreported_ballot_ != accept.ballot) {
    unreported_slots_.clear();  // their proposer was replaced
    unreported_ballot_ = accept.ballot;
  }
  unreported_slots_.push_back(accept.slot);
}

/// 2.3: the response goes to the distinguished learner, which is the proposer. 2.5: it leaves when
/// the proposals are stored.
void Acceptor::flush(RoleOutput& output) {
  if (unreported_slots_.empty()) {
    return;
  }
  const Accepted accepted{.ballot = unreported_ballot_,
                          .slots = unreported_ranges(),
                          .boots = boots_,
                          .incarnation = incarnation_};
  send_when_stored(node_of(accepted.ballot), pack(accepted), output);
  report_stored(unreported_slots_, output);  // extension
  unreported_slots_.clear();
}

// --- stable storage (2.5) ------------------------------------------------------------------------

/// 2.5: the acceptor records its intended response before it sends it.
void Acceptor::send_when_stored(NodeId to, Bytes message, RoleOutput& output) const {
  if (durable() || awaited_boot_) {
    output.send_after_sync(to, std::move(message));
  } else {
    output.send_before_sync(to, std::move(message));
  }
}

// 2.2, the end: an acceptor must remember its promise and its accepted proposals, even if it fails
// and restarts. An example with acceptors A, B and C shows why:
//
//   1. A and B promise ballot 1, and accept its value x. Now x is chosen.
//   2. B restarts, and has forgotten x.
//   3. B and C promise ballot 2. Neither reports a proposal, so its proposer is free to pick y.
//   4. B and C accept y. Now x and y are both chosen.
//
// The two majorities had only B in common, so everything depended on B's memory.

/// 2.5: after a restart, the acceptor reads stable storage. It gets back its greatest promise.
void Acceptor::recover(const Promised& promised) {
  raise(promised.ballot);
}

/// 2.5: each slot gets back its highest-numbered proposal, which also counts as a promise.
void Acceptor::recover(const Accept& accept, const Value& value) {
  raise(accept.ballot);
  // Slots up to floor_ are in a snapshot, so the acceptor keeps no proposals for them.
  if (accept.slot > floor_ && entry(accept.slot).ballot < accept.ballot) {
    entry(accept.slot) = {accept.ballot, value};
  }
  check(accept.ballot <= promised_);  // no accepted proposal is above the promise
}

}  // namespace kv::paxos
