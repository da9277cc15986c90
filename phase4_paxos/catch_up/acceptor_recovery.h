// Restarts an acceptor without stable storage: it asks the other acceptors what it must not forget.
//
// Asking a majority is not enough. Before it crashed, this acceptor may have made a promise that a
// proposer counts together with a promise that another acceptor makes after it answered here. Then
// nobody would remember both. So after its answer, each acceptor adds the new boot of the asking
// one to its replies, and proposers only count replies that are crash-consistent (Michael et al.,
// DISC 2017). The boot number comes from the only record that such a replica writes.
//
// It needs answers from a majority of the members besides itself. While fewer of them have their
// memory, it waits: the cluster stops rather than forgets.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "phase4_paxos/messages.h"
#include "phase4_paxos/options.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

/// The position of `node` in the member list, and so in a crash vector.
inline std::size_t index_of_member(NodeId node, const std::vector<NodeId>& members) {
  return static_cast<std::size_t>(std::ranges::find(members, node) - members.begin());
}

class AcceptorRecovery {
 public:
  AcceptorRecovery(NodeId self, const std::vector<NodeId>& members, const PaxosOptions& options,
                   std::uint64_t boot);

  /// True when a majority has answered completely, and the learner beside this acceptor has applied
  /// everything up to floor(). Then the acceptor may vote again.
  bool receive(Instant now, NodeId from, ByteView message, RoleOutput& output);
  void tick(Instant now, RoleOutput& output);
  Instant wake_at() const { return booted_ ? ask_at_ : never; }

  // What the others remember:
  const Ballot& promised() const { return promised_; }
  Slot floor() const { return floor_; }
  const std::map<Slot, Proposal>& accepted() const { return accepted_; }
  const Boots& boots() const { return boots_; }
  void digest_to(Bytes& out) const;

 private:
  struct Told {
    bool complete = false;
    Slot next{1};
    std::uint64_t boot = 0;  // of the acceptor that answered
  };

  void on_booted(Instant now, std::uint64_t boot);
  void on_tell(NodeId from, const RecoverTell& tell, RoleOutput& output);
  void merge(const Boots& boots);
  bool complete() const;
  std::size_t told_all() const;
  void say_what_it_waits_for(Instant now, RoleOutput& output);

  const NodeId self_;
  const std::vector<NodeId>& members_;
  const PaxosOptions& options_;
  const std::uint64_t boot_;
  bool booted_ = false;
  Instant ask_at_ = never;
  Instant say_at_ = never;
  std::vector<Told> told_;
  Boots boots_;  // empty if crash vectors are off: UNSAFE
  Ballot promised_;
  Slot floor_;
  Slot applied_;  // by the learner beside it
  std::map<Slot, Proposal> accepted_;
};

}  // namespace kv::paxos
