// Phase 1 of one ballot: which acceptors have promised, whom to ask next, and how long to wait.
// proposer.cc has the rules for a Promise.
//
// A long Promise comes in parts, and each part needs its own Prepare.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "phase4_paxos/leader/proposer_view.h"
#include "phase4_paxos/leader/slow_links.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/options.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

class Promises {
 public:
  explicit Promises(const PaxosOptions& options)
      : timeout_(options.election_min), resend_after_(options.resend_after) {}

  /// Forgets all promises. The new Prepare is for the slot `from` and all later ones.
  void begin_ballot(Instant now, Slot from, const Quorums& quorums, const SlowLinks& links);
  Slot from() const { return from_; }
  /// The acceptors whose Promise is complete.
  VoterSet acceptors() const { return promised_; }
  void add(VoterSet acceptor) { promised_ |= acceptor; }
  /// That voter has lost its memory, and must promise again.
  void discount(std::size_t voter);
  /// An acceptor knows that all slots up to here are chosen, so its Promise does not list them.
  Slot floor() const { return floor_; }
  Slot first_open_slot() const { return std::max(from_, floor_ + 1); }

  /// Returns the acceptors that have not promised. The acceptor beside this proposer comes last. If
  /// there is a leader after all, the others refuse, and our own acceptor still follows it.
  VoterSet select_acceptors_to_ask(const ProposerView& proposer);
  /// Sends the Prepare to that acceptor, once its promise would complete a majority.
  void ask_own_acceptor_last(const ProposerView& proposer, RoleOutput& output);
  /// Where that voter's Promise continues.
  Slot ask_from(std::size_t voter) const { return ask_from_[voter]; }
  /// Returns whether this was the last part of the Promise. Otherwise it asks for the next part.
  bool on_part(Instant now, std::size_t voter, const Promise& part, const ProposerView& proposer,
               const SlowLinks& links, RoleOutput& output);
  /// A long Promise is on its way. Tells the other proposers to start no ballot now, because they
  /// would have to fetch it again.
  void await_long_promise(Instant now, const ProposerView& proposer, const SlowLinks& links,
                          RoleOutput& output);

  Instant resend_at() const { return resend_at_; }
  void schedule_resend(Instant now) { resend_at_ = now + resend_after_; }
  Instant give_up_at() const { return give_up_at_; }
  void wait_longer(Duration more) { give_up_at_ += more; }

  /// See Proposer::digest_to().
  void digest_to(Bytes& out) const;

 private:
  bool needs_own_promise(const ProposerView& proposer) const;
  void extend_ballot(Instant now, const SlowLinks& links);

  Duration timeout_;
  Duration resend_after_;
  Slot from_;
  VoterSet promised_ = 0;
  Slot floor_;
  std::vector<Slot> ask_from_;  // for each voter
  bool has_asked_own_ = false;  // the acceptor beside this proposer has got the Prepare
  Instant resend_at_{};
  Instant give_up_at_{};
};

}  // namespace kv::paxos
