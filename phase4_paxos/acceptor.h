// An acceptor (Paxos Made Simple, 2.2). It promises and accepts, and never forgets either.
//
// Each promise and each acceptance is recorded before the message about it leaves. So the records
// have everything that an acceptor knows, and a restarted one continues where it was.
//
// It keeps an accepted value until the learner beside it has it safely: see forget().
//
// acceptor.cc has the paper's rules, and acceptor_role.cc the rest.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/wire/link_monitor.h"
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

  /// It has forgotten what it said before a crash, and is silent until the others have told it.
  void lose_memory(AcceptorRecovery recovery) { recovery_.emplace(std::move(recovery)); }
  bool remembers() const { return !recovery_; }

  void receive(Instant now, NodeId from, ByteView message, RoleOutput& output) override;
  void tick(Instant now, RoleOutput& output) override;
  Instant wake_at() const override;

  /// Call it after a restart.
  void start(Instant now) { lease_.restart(now); }
  void on_prepare(Instant now, NodeId from, const Prepare& prepare, RoleOutput& output);
  /// `record` is the message as received, which is what gets recorded. False if it was not
  /// accepted.
  bool on_accept(Instant now, const Accept& accept, const Value& value, ByteView record,
                 RoleOutput& output);
  void on_heartbeat(Instant now, const Heartbeat& heartbeat, RoleOutput& output);
  void on_recover_ask(NodeId from, const RecoverAsk& ask, RoleOutput& output);
  /// Reports everything that was accepted since the last flush, in one message.
  void flush(RoleOutput& output);

  /// Sets the incarnation under which it speaks (see Voter). What it remembers from an earlier one
  /// stays valid.
  void set_incarnation(std::uint64_t incarnation) { incarnation_ = incarnation; }
  std::uint64_t incarnation() const { return incarnation_; }
  /// What the learner beside it has applied, durably.
  void on_applied(Slot slot) { applied_ = slot; }
  Slot applied() const { return applied_; }
  /// The same, durable or not.
  void on_progress(Slot slot) { known_ = slot; }
  /// Everything up to `slot` is chosen, and the learner beside this acceptor has it. So no proposer
  /// needs the accepted values up to there.
  void forget(Slot slot);

  // After a restart: from a snapshot and the later records.
  void restore(const Head& head);
  void recover(const Promised& promised) { raise(promised.ballot); }
  void recover(const Accept& accept, const Value& value);

  const Ballot& promised() const { return promised_; }
  Slot floor() const { return floor_; }
  /// What was accepted after the floor, by slot.
  std::vector<Proposal> accepted_after(Slot slot) const;
  /// Everything that its replies depend on except time, as bytes. The search compares states with
  /// it.
  void digest_to(Bytes& out) const;
  void check_invariants() const override;

 private:
  struct LongAnswer {  // the last long Promise to a proposer
    Slot from;
    Instant sent_at;
  };
  struct Entry {
    Ballot ballot;
    Value value;  // null: nothing accepted
  };

  bool recovers(Instant now, NodeId from, ByteView message, RoleOutput& output);
  void on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal);
  bool follows_another(Instant now, const Ballot& ballot) const;
  bool has_to_learn(const Prepare& prepare) const;
  void refuse(const Ballot& ballot, RoleOutput& output) const;
  void raise(const Ballot& ballot);
  Entry& entry(Slot slot);
  void tell_promise(Instant now, NodeId to, const Prepare& prepare, RoleOutput& output);
  Slot collect(Slot from, std::vector<Proposal>& accepted) const;
  bool durable() const { return options_.acceptor == AcceptorMemory::durable; }
  void persist(Bytes record, RoleOutput& output) const;
  /// When messages that reveal its memory may leave.
  Leaves after_memory() const { return durable() ? Leaves::after_records : Leaves::at_once; }

  const PaxosOptions& options_;
  Boots boots_;
  std::vector<NodeId> members_;
  std::optional<AcceptorRecovery> recovery_;
  std::uint64_t incarnation_ = 0;
  Slot applied_;
  Slot known_;
  Ballot promised_;
  std::deque<Entry> entries_;  // for floor_ + 1 and the slots after it
  Slot floor_;

  Ballot leader_;        // last heard
  Instant leader_at_{};  // and when
  bool leader_heard_ = false;
  LeaseGrant lease_;
  Release release_;
  Ballot unreported_ballot_;            // accepted under this ballot,
  std::vector<Slot> unreported_slots_;  // in these slots
  std::map<NodeId, LongAnswer> long_answers_;
  wire::LinkMonitor links_;
};

}  // namespace kv::paxos
