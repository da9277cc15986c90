// An acceptor (Paxos Made Simple, 2.2). It promises and accepts, and never forgets either.
//
// Each promise and each acceptance is recorded before the message about it leaves. So the records
// have everything that an acceptor knows, and a restarted one continues where it was.
//
// It keeps an accepted value until the learner beside it has it safely: see forget().
//
// acceptor.cc has the paper's rules, and the private section names the files of the rest.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/replica/links/link_monitor.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/catch_up/acceptor_recovery.h"
#include "phase4_paxos/leader/leadership_transfer.h"
#include "phase4_paxos/leader/lease.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/options.h"
#include "phase4_paxos/roles/role.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

/// The value of a slot. The roles of a replica share it; it never changes.
using Value = std::shared_ptr<const Bytes>;

class Acceptor final : public Role {
 public:
  /// `boots` is empty if the acceptor is durable. Otherwise it has a number for each of `members`:
  /// see Boots.
  explicit Acceptor(const PaxosOptions& options, Boots boots = {}, std::vector<NodeId> members = {})
      : options_(options),
        boots_(std::move(boots)),
        members_(std::move(members)),
        lease_(options) {}

  void receive(Instant now, NodeId from, ByteView message, RoleOutput& output) override;
  void tick(Instant now, RoleOutput& output) override;
  Instant wake_at() const override;

  // --- the paper ---

  void on_prepare(Instant now, NodeId from, const Prepare& prepare, RoleOutput& output);
  /// `record` is the message as received, which is what gets recorded. False if it was not
  /// accepted.
  bool on_accept(Instant now, const Accept& accept, const Value& value, ByteView record,
                 RoleOutput& output);

  // After a restart, the replica passes on the records:
  void recover(const Promised& promised);
  void recover(const Accept& accept, const Value& value);

  const Ballot& promised() const { return promised_; }

  // --- extensions ---

  /// Reports everything that was accepted since the last flush, in one message.
  void flush(RoleOutput& output);
  /// Call it after a restart.
  void start(Instant now) { lease_.restart(now); }
  void on_heartbeat(Instant now, const Heartbeat& heartbeat, RoleOutput& output);
  void on_recover_ask(NodeId from, const RecoverAsk& ask, RoleOutput& output);

  /// The acceptor has forgotten its replies in a crash. It stays silent until the others have
  /// restored its memory.
  void lose_memory(AcceptorRecovery recovery) { recovery_.emplace(std::move(recovery)); }
  bool remembers() const { return !recovery_; }
  /// A diskless acceptor's first votes wait for the disk, until Booted says that this boot is
  /// durable. By then the disk shows that it votes, so a restart knows that it may have forgotten.
  void store_votes_until(std::uint64_t boot) { awaited_boot_ = boot; }

  /// Sets the incarnation under which it votes (see Voter). What it remembers from an earlier one
  /// stays valid.
  void set_incarnation(std::uint64_t incarnation) { incarnation_ = incarnation; }
  std::uint64_t incarnation() const { return incarnation_; }
  /// The learner beside this acceptor has applied up to `slot`, and that is durable.
  void on_applied(Slot slot) { applied_ = slot; }
  Slot applied() const { return applied_; }
  /// The learner has applied up to `slot`, durably or not.
  void on_progress(Slot slot) { known_ = slot; }
  /// Everything up to `slot` is chosen, and the learner beside this acceptor has it. So no proposer
  /// needs the accepted values up to there.
  void forget(Slot slot);

  /// After a restart, the snapshot comes before the records.
  void restore(const Head& head);

  /// The slots up to here are chosen and forgotten.
  Slot floor() const { return floor_; }
  /// What was accepted after the floor, by slot.
  std::vector<Proposal> accepted_after(Slot slot) const;
  /// Appends all state that decides the acceptor's replies, except time. The search compares it.
  void digest_to(Bytes& out) const;
  void check_invariants() const override;

 private:
  struct LongAnswer {  // the last long Promise to a proposer
    Slot from;
    Instant sent_at;
  };
  struct Part {  // of a long response: the slots from `first` to before `end`
    Slot first;
    Slot end;
    Slot next;  // where the next part begins; 0: this is the last
  };
  struct Entry {
    Ballot ballot;
    Value value;  // null: nothing accepted
  };

  // The paper: acceptor.cc
  void respond(Instant now, NodeId to, const Prepare& prepare, RoleOutput& output);
  std::vector<Proposal> collect(Slot first, Slot end) const;
  void refuse(const Ballot& ballot, RoleOutput& output) const;
  void raise(const Ballot& ballot);
  void respond(const Accept& accept);
  void send_when_stored(NodeId to, Bytes message, RoleOutput& output) const;

  // Admission, heartbeats and a lost memory: roles/acceptor_role.cc
  bool admit_prepare(Instant now, const Prepare& prepare) const;
  bool admit_accept(const Accept& accept) const;
  void hear_accept(Instant now, const Accept& accept, RoleOutput& output);
  void hear_leader(Instant now, const Ballot& ballot);
  void on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal);
  bool recovers(Instant now, NodeId from, ByteView message, RoleOutput& output);
  bool durable() const { return options_.acceptor == AcceptorMemory::durable; }

  // The slots above the floor: roles/acceptor_role.cc
  Entry& entry(Slot slot);
  const Entry& stored(Slot slot) const { return entries_[slot - (floor_ + 1)]; }
  Slot end_slot() const { return floor_ + 1 + entries_.size(); }
  bool has_accepted(const Accept& accept);

  // Records, responses and log lines: roles/acceptor_role.cc
  void persist(const Prepare& prepare, RoleOutput& output) const;
  void persist(const Accept& accept, ByteView record, RoleOutput& output) const;
  bool is_on_its_way(Instant now, NodeId to, const Prepare& prepare, RoleOutput& output);
  Part part_from(Slot from) const;
  void send_promise(Instant now, NodeId to, Promise promise, RoleOutput& output);
  std::vector<SlotRange> unreported_ranges();
  void report_stored(const std::vector<Slot>& slots, RoleOutput& output);

  const PaxosOptions& options_;

  // The paper's acceptor:
  Ballot promised_;            // the greatest ballot that it has promised
  std::deque<Entry> entries_;  // the highest-numbered proposal of each slot after floor_
  Ballot leader_;              // the leader that it heard last …
  Instant leader_at_{};        // … and when
  bool leader_heard_ = false;

  // What the paper leaves out:
  Slot floor_;
  Boots boots_;
  std::vector<NodeId> members_;
  std::optional<AcceptorRecovery> recovery_;
  std::optional<std::uint64_t> awaited_boot_;  // see store_votes_until()
  std::uint64_t incarnation_ = 0;
  Slot applied_;  // see on_applied()
  Slot known_;    // see on_progress()
  LeaseGrant lease_;
  Release release_;
  Ballot unreported_ballot_;            // accepted under this ballot,
  std::vector<Slot> unreported_slots_;  // in these slots
  std::map<NodeId, LongAnswer> long_answers_;
  wire::LinkMonitor links_;
};

}  // namespace kv::paxos
