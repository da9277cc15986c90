// A proposer (Paxos Made Simple, 2.2 to 3). It wins a ballot once, for all open slots. Then it
// decides slot after slot with one round trip each.
//
//   following   another proposer leads, or none does yet
//   preparing   phase 1: it asks a majority for promises
//   leading     phase 2: slot by slot, several at once
//
// proposer.cc has the paper's rules, in the paper's order. What the paper leaves out is in the
// classes of leader/, which own their state and see the proposer's through a ProposerView.
// roles/proposer_role.cc passes messages and time to them.
//
// It only needs stable storage for its boot number, which is part of its ballots. Its messages need
// not wait for the disk of its own replica, whose acceptor is one of several.
//
// It proposes only in slots whose voters it knows: up to window_slots after the slots that its
// learner has applied (configuration.h). It needs promises from a majority of each configuration in
// that window. When it learns of another configuration, it starts phase 1 again with a greater
// ballot.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "common/core/random.h"
#include "common/core/time.h"
#include "common/wire/log_events.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/leader/batch_queue.h"
#include "phase4_paxos/leader/election_timer.h"
#include "phase4_paxos/leader/failure_detector.h"
#include "phase4_paxos/leader/heartbeats.h"
#include "phase4_paxos/leader/leadership_transfer.h"
#include "phase4_paxos/leader/learner_progress.h"
#include "phase4_paxos/leader/promises.h"
#include "phase4_paxos/leader/proposer_view.h"
#include "phase4_paxos/leader/slow_links.h"
#include "phase4_paxos/members/configuration.h"
#include "phase4_paxos/members/reconfiguration.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/options.h"
#include "phase4_paxos/pipeline.h"
#include "phase4_paxos/quorums.h"
#include "phase4_paxos/requests/pending_reads.h"
#include "phase4_paxos/roles/local_messages.h"
#include "phase4_paxos/roles/role.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

class Proposer final : public Role {
 public:
  /// Starts with this boot number, and does nothing before on_booted() reports that the number is
  /// durable. `configurations` are those after the applied slots.
  Proposer(NodeId self, Configurations configurations, const PaxosOptions& options,
           std::uint64_t boot, std::uint64_t seed);

  void start(Instant now);
  void receive(Instant now, NodeId from, ByteView message, RoleOutput& output) override;
  void tick(Instant now, RoleOutput& output) override;
  Instant wake_at() const override;

  // The paper's messages:
  void on_promise(Instant now, NodeId from, const Promise& promise, RoleOutput& output);
  void on_accepted(Instant now, NodeId from, const Accepted& accepted, RoleOutput& output);
  void on_refused(Instant now, NodeId from, const Refused& refused, RoleOutput& output);
  /// A Heartbeat or an Accept with that ballot arrived, perhaps this replica's own.
  void on_leader(Instant now, const Ballot& ballot, Slot chosen, RoleOutput& output);

  bool preparing() const { return stage_ == Stage::preparing; }
  bool leading() const { return stage_ == Stage::leading; }
  const Ballot& ballot() const { return ballot_; }
  /// All slots up to here are chosen.
  Slot chosen() const { return pipeline_.chosen(); }
  /// Up to here, earlier leaders may have had values chosen.
  Slot adopted_end() const { return adopted_end_; }
  /// The voters of the slots after the applied ones.
  const Configurations& configurations() const { return learner_.configurations(); }

  // --- extensions ---

  void on_confirmed(Instant now, NodeId from, const Confirmed& confirmed, RoleOutput& output);

  // From frontends:
  void on_forward(NodeId from, ByteView batch);
  void on_read_ask(NodeId from, const ReadAsk& ask);
  /// As Reconfiguration::on_ask(); `unavailable` if this proposer does not lead.
  ChangeTold on_change_ask(Instant now, const ChangeAsk& ask);

  // From its own replica and the learner beside it:
  void on_booted(std::uint64_t boot);
  void on_progress(Instant now, const Progress& progress);
  /// The learner executes commands, so it is not waiting for a value.
  void on_learner_busy(Instant now) { learner_.restart_timer(now); }
  void on_voters_changed(const VotersChanged& changed) { learner_.on_voters_changed(changed); }

  /// Gives up its current ballot. The next tick begins a new one.
  void give_up(Instant now, RoleOutput& output);
  /// Appends all state that decides the proposer's messages, except time. The search compares it.
  void digest_to(Bytes& out) const;
  void check_invariants() const override;

 private:
  enum class Stage : std::uint8_t { following, preparing, leading };

  // --- the paper: proposer.cc ---

  // Phase 1:
  void prepare(Instant now, RoleOutput& output);
  void send_prepares(RoleOutput& output);
  void adopt(const Promise& promise);
  void lead(Instant now, RoleOutput& output);

  // Phase 2:
  void propose_adopted(Instant now, RoleOutput& output);
  void propose_queued(Instant now, RoleOutput& output);
  void propose(Instant now, ByteView value, RoleOutput& output);
  void advance(Instant now, RoleOutput& output);

  // Which slots it may propose in:
  bool may_propose_again() const;
  bool may_propose() const;
  bool knows_voters_of(Slot slot) const;
  bool voters_have_changed() const;

  // One proposer leads:
  bool may_campaign() const;
  void tick_as_leader(Instant now, RoleOutput& output);
  void follow(Instant now, const char* why, RoleOutput& output);

  // --- what the paper leaves out: roles/proposer_role.cc ---

  VoterSet admit_promise(Instant now, NodeId from, const Promise& promise);
  VoterSet admit_accepted(Instant now, NodeId from, const Accepted& accepted, RoleOutput& output);
  bool defend_ballot(Instant now, NodeId refuser, RoleOutput& output);
  bool is_crash_consistent(std::size_t voter, const Boots& boots);
  bool complete_promise(Instant now, VoterSet acceptor, const Promise& promise, RoleOutput& output);
  void on_long_promise(Instant now, NodeId from, const LongPromise& coming, RoleOutput& output);

  void begin_ballot(Instant now, RoleOutput& output);
  void announce_leadership(RoleOutput& output) const;
  void end_ballot(Instant now, const char* why, RoleOutput& output);
  bool is_leaderless() const { return options_.leadership == Leadership::none; }

  Instant commands_due_at() const;
  bool has_commands(Instant now) const { return now >= commands_due_at(); }
  Bytes take_commands(Instant now);
  void open_slot(Instant now, const Bytes& accept, ByteView value, RoleOutput& output);
  void close_slots_before(Instant now, Slot end, RoleOutput& output);
  bool has_byte_budget() const { return pipeline_.bytes() < options_.pipeline_bytes; }
  bool must_fill() const;

  void start_heartbeats(Instant now, RoleOutput& output);
  void keep_leading(Instant now, std::uint64_t round, RoleOutput& output);
  void check_leadership(Instant now, RoleOutput& output);

  ChangeTold serve(Instant now, const ChangeAsk& ask, RoleOutput& output);
  void receive_transfer(Instant now, NodeId from, ByteView message, RoleOutput& output);
  void answer_offer(RoleOutput& output);

  void on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal, RoleOutput& output);
  void on_replica_busy(Instant now);
  void on_port_refuses(Instant now, NodeId node, RoleOutput& output);

  ProposerView view() const;
  void log_stage(wire::Event event, const char* why, RoleOutput& output) const;

  const NodeId self_;
  const PaxosOptions& options_;
  const std::uint64_t boot_;
  bool is_boot_durable_ = false;
  Random random_;
  Instant now_{};

  // The paper's proposer:
  Stage stage_ = Stage::following;
  Ballot ballot_;                 // this proposer's latest ballot
  Ballot leader_;                 // the greatest ballot known to lead
  std::uint64_t round_seen_ = 0;  // the greatest in any ballot
  Quorums quorums_;               // of the slots from promises_.from() on
  Slot window_end_;               // the voters are known up to here
  Promises promises_;
  std::map<Slot, Proposal> adopted_;  // the highest-numbered proposals, to be proposed again
  Slot adopted_end_;
  Pipeline pipeline_;

  // What the paper leaves out:
  BatchQueue queue_;
  Waiters next_waiters_;  // of the value from take_commands(), until open_slot()
  PendingReads reads_;
  Reconfiguration reconfiguration_;
  LeadershipTransfer transfer_;
  Succession succession_;
  LearnerProgress learner_;
  Heartbeats heartbeats_;
  FailureDetector acceptors_;
  ElectionTimer election_;
  DuelBackOff back_off_;
  SlowLinks links_;
  Boots boots_;  // the acceptors' newest known boots; empty: they are durable
};

}  // namespace kv::paxos
