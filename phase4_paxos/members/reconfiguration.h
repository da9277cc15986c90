// Decides when a leader proposes a change of members, by the rules of
// common/replica/members/member_rules.h.
//
// Any set of voters could replace any other, since it is always clear who decides a slot
// (configuration.h). Still, nodes change one at a time, so that the cluster keeps working. A change
// begins when the last one is settled, a new node has caught up, and then a majority of the future
// voters has answered: one that died just before must not be counted on.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/random.h"
#include "common/core/time.h"
#include "common/replica/members/member_rules.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/leader/proposer_view.h"
#include "phase4_paxos/members/configuration.h"
#include "phase4_paxos/quorums.h"
#include "phase4_paxos/roles/local_messages.h"

namespace kv::paxos {

class Reconfiguration {
 public:
  void begin_ballot(const Quorums& quorums);
  /// The learner beside that acceptor has applied up to `slot`, durably.
  void on_applied(std::size_t voter, Slot slot) { applied_by_[voter] = slot; }

  /// Begins an operator's change if the rules allow it. When asked again, reports its state. Ok
  /// when it is settled, so a removed node may be switched off. A leader does not remove itself:
  /// it answers `leader_hands_over`, and its successor gets the request.
  ChangeTold on_ask(Instant now, const ChangeAsk& ask, const ProposerView& leader, Random& random);
  /// Begins a change that keeps the voters, unless it is outdated or another one runs.
  void on_complete(const Reconfigure& change, const ProposerView& leader);

  /// Whether a change has begun and waits for a slot.
  bool has_change() const { return change_.has_value(); }
  /// Takes that change for the next value. The learner's configurations show whether it took
  /// effect. It may not if this leadership ends first.
  std::optional<Bytes> take_change() { return std::exchange(change_, std::nullopt); }
  void drop_change() { change_.reset(); }

 private:
  struct Possible {  // a change that may begin when enough of the future voters answer
    std::uint64_t ask = 0;
    Instant since;
  };

  bool is_settled(const ProposerView& leader) const;
  bool has_begun_change(const ProposerView& leader) const;
  bool may_begin(const ProposerView& leader) const;
  bool has_future_majority(Instant now, const ChangeAsk& ask, const Ruling& ruling,
                           const FailureDetector& acceptors);
  void begin(const Reconfigure& change, const ProposerView& leader);

  std::vector<Slot> applied_by_;  // for each voter
  std::optional<Possible> possible_;
  std::optional<Bytes> change_;
  std::optional<std::uint64_t> last_base_;  // the configuration that this ballot's change replaces
};

}  // namespace kv::paxos
