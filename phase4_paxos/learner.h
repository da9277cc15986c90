// A learner (Paxos Made Simple, 2.3) finds out what was chosen and applies it, slot by slot.
//
// The leader says up to which slot the values are chosen. The values came with its Accepts: a value
// accepted under its ballot is the chosen one. The learner fetches missing values from the other
// learners, or a snapshot if they no longer have the values.
//
// learner.cc has the paper's rules. What the paper leaves out is in the classes of
// catch_up/. learner_role.cc passes messages and time to them, and has restarts and snapshots.
//
// Its records are those of the acceptor (the values, and up to which slot they are chosen) and the
// values from other learners. It only applies what is on this disk. What a majority of acceptors
// has can be learned again. But acceptors leave. So when earlier slots were decided by other
// acceptors, and all of them are applied, the learner records that they are chosen. After that it
// needs nobody else to know it.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "common/core/random.h"
#include "common/core/time.h"
#include "common/replica/links/link_monitor.h"
#include "common/store/state_machine.h"
#include "phase4_paxos/acceptor.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/catch_up/applied_state.h"
#include "phase4_paxos/catch_up/catch_up_client.h"
#include "phase4_paxos/catch_up/catch_up_server.h"
#include "phase4_paxos/catch_up/divergence_check.h"
#include "phase4_paxos/catch_up/learner_reports.h"
#include "phase4_paxos/catch_up/snapshot_transfer.h"
#include "phase4_paxos/members/configuration.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/options.h"
#include "phase4_paxos/requests/learner_reads.h"
#include "phase4_paxos/roles/local_messages.h"
#include "phase4_paxos/roles/role.h"
#include "phase4_paxos/roles/role_output.h"
#include "phase4_paxos/slot_log.h"

namespace kv::paxos {

class Learner final : public Role {
 public:
  /// `members` are the founders, if `self` is among them and no record says otherwise. The learner
  /// may ask them, and all voters that it learns about.
  Learner(NodeId self, const std::vector<NodeId>& members, const PaxosOptions& options,
          std::uint64_t seed);

  void receive(Instant now, NodeId from, ByteView message, RoleOutput& output) override;
  void tick(Instant now, RoleOutput& output) override;
  Instant wake_at() const override;

  // --- the paper: the leader says what is chosen ---

  void on_accept(Instant now, const Accept& accept, const Value& value, RoleOutput& output);
  void on_heartbeat(Instant now, const Heartbeat& heartbeat, RoleOutput& output);

  // --- extensions ---

  // From other learners. `record` is the message as received.
  void on_learn(Instant now, NodeId from, const Learn& learn, RoleOutput& output);
  void on_learned(Instant now, NodeId from, const Learned& learned, ByteView record,
                  RoleOutput& output);
  void on_snapshot_ask(Instant now, NodeId from, const SnapshotAsk& ask, RoleOutput& output);
  void on_snapshot_chunk(Instant now, const SnapshotChunk& chunk, ByteView body, ByteView record,
                         RoleOutput& output);

  // From the other parts of this replica:
  /// Everything up to `slot` is chosen: learn it.
  void catch_up_to(Instant now, Slot slot);
  /// Answers if everything up to that slot is applied; otherwise does nothing.
  void on_read_now(Instant now, ReadNow reads, RoleOutput& output);
  void on_ask() { reports_.on_ask(); }
  void on_verdict(DataVerdict verdict);
  /// Report the replies for batches of that boot, from number `first` on, to the frontend.
  void answer_for(std::uint64_t boot, std::uint64_t first) { reports_.answer_for(boot, first); }
  /// Sends the replies and the progress since the last report to the other parts.
  void report(RoleOutput& output) {
    state_.machine->take_changes(output.changes());
    reports_.send(log_, state_, divergence_, output);
  }

  // After a restart: from a snapshot and the later records, then start().
  void restore(const Head& head, ByteView body);
  void recover(const Founded& founded);
  void restore_machine(ByteView chunk);
  void recover(const Accept& accept, const Value& value);
  void recover(const Learned& learned);
  void recover(const Applied& applied);
  void recover(const SnapshotChunk& chunk, ByteView body);
  void start(Instant now);
  /// For a backup of a stopped replica, in the place of start(). Applies the next values of the
  /// last leader as if they were chosen, and returns how many.
  std::size_t apply_undecided();
  /// After apply_undecided(), executes a command that changes nothing.
  void read_stopped(const Command& command, Reply& reply) { state_.machine->read(command, reply); }

  /// Freezes the state for this replica's own snapshot. False while a peer's snapshot is being
  /// received. After that, no other transfer begins before the own snapshot.
  bool begin_snapshot();
  /// Gives up the peer's snapshot that is being received. The learner asks again later.
  void drop_incoming_snapshot() { client_.drop_snapshot(); }
  /// The replica can't take its own snapshot now, so the next transfer must not wait for one.
  void forgo_snapshot() { own_snapshot_.waits = false; }
  Bytes next_snapshot_piece();
  /// Values from other learners that wait behind a gap. A snapshot must have them too, because it
  /// replaces their records.
  std::vector<Learned> learned_ahead() const;
  /// The body of a Head.
  Bytes head_body() const { return state_.head_body(); }

  Slot applied() const { return log_.applied(); }
  /// The voters of the slots after applied().
  const Configurations& configurations() const { return state_.configurations; }
  /// The first slot whose value is kept for others.
  Slot kept_from() const { return log_.kept_from(); }
  std::uint64_t checksum() const { return machine().checksum(); }
  const StateMachine& machine() const { return *state_.machine; }
  LogTime time() const { return machine().time(); }
  bool receives_snapshot() const { return client_.receives_snapshot(); }
  /// This replica's log differs from the others': it must not serve.
  bool diverged() const { return divergence_.diverged(); }
  /// The highest level in the log. If this program lacks it, the learner stops as if it had
  /// diverged.
  FeatureLevel feature_level() const { return divergence_.feature_level(); }
  /// The value of an applied slot; null if it is no longer kept.
  const Bytes* value_at(Slot slot) const {
    return log_.keeps(slot) ? log_[slot].value.get() : nullptr;
  }
  void check_invariants() const override { log_.check_invariants(); }

 private:
  struct Chosen {  // the leader of `ballot` says that all slots up to `slot` are chosen
    Ballot ballot;
    Slot slot;
  };
  struct OwnSnapshot {  // for this replica's disk
    bool is_open = false;
    bool waits = false;                      // the next transfer must wait for it
    std::unique_ptr<StateMachine> replaced;  // its machine, if a peer's snapshot came meanwhile
  };

  // The paper, in learner.cc. `output` is null while it reads its records.
  void store(Slot slot, const Ballot& ballot, const Value& value);
  void on_chosen(const Ballot& ballot, Slot chosen);
  void apply_chosen(RoleOutput* output);
  bool apply_next(RoleOutput* output);  // false if the next slot is not chosen yet
  void execute(Slot slot, const Bytes& value, RoleOutput* output);
  void reconfigure(Slot slot, const Reconfigure& change, RoleOutput* output);

  // Batches and bookkeeping, in roles/learner_role.cc:
  void execute_batch(Slot slot, ByteView batch, RoleOutput* output);
  void mark_applied(Slot slot);
  void answer_reads(Instant now, RoleOutput& output);
  void after_reconfigure(Slot slot, bool took_effect, RoleOutput* output);

  // Catching up and snapshots, in roles/learner_role.cc:
  bool admit_accept(const Accept& accept, const Bytes& value);
  void hear_chosen(const Ballot& ballot, Slot chosen);
  void schedule_catch_up(Instant now, const Ballot& leader);
  void store_chosen(const Learned& learned);
  void on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal, RoleOutput& output);
  void install(IncomingSnapshot snapshot);
  void drop_old();

  const NodeId self_;
  const PaxosOptions& options_;
  Random random_;
  bool is_restoring_ = false;  // its own snapshot is not read completely
  bool has_started_ = false;

  // The paper's learner:
  SlotLog log_;
  Chosen chosen_;
  AppliedState state_;
  Entry entry_;  // being applied; kept, like the reply, for the capacity of their strings
  Reply reply_;

  // What the paper leaves out:
  CatchUpClient client_;
  CatchUpServer server_;  // after state_, whose machine it may use
  wire::LinkMonitor links_;
  DivergenceCheck divergence_;
  LearnerReports reports_;
  LearnerReads reads_;
  OwnSnapshot own_snapshot_;
};

}  // namespace kv::paxos
