// Roles with separate mailboxes, for the simulator. Each role does part of its work now and then,
// and its output is collected late. So every order occurs that threads could cause.
#pragma once

#include <array>
#include <deque>
#include <vector>

#include "common/core/random.h"
#include "phase4_paxos/roles/roles_apart.h"

namespace kv::paxos {

class LateRoles : public RolesApart {
 public:
  LateRoles(NodeId self, std::vector<NodeId> members, PaxosOptions options);

 private:
  struct RunningRole {
    Role* role = nullptr;
    std::deque<Letter> mailbox;
    std::size_t value_bytes = 0;  // in it
  };

  void begin(Part part, Role& role) override;
  void end(Part part) override;
  bool runs(Part part) const override { return of(part).role != nullptr; }
  void deliver(Part part, Letter letter, WakePolicy wake_policy) override;
  void deliver_to_host_part(Letter letter) override;
  std::vector<Letter> take_host_letters() override;
  void collect(Instant now, Effects& out) override;
  Instant collect_at() const override;
  bool leads() const override { return runs(Part::proposer) && proposer()->leading(); }
  std::size_t unread_value_bytes(Part part) const override { return of(part).value_bytes; }

  RunningRole& of(Part part) { return roles_[index_of(part)]; }
  const RunningRole& of(Part part) const { return roles_[index_of(part)]; }
  void step(RunningRole& running, Instant now);

  Random random_;
  RoleOutput output_;
  Effects outbox_;
  std::array<RunningRole, parts.size()> roles_;
  std::deque<Letter> host_letters_;
  Instant again_at_{};  // when some role has work left
};

}  // namespace kv::paxos
