// A replica whose roles run separately. Each has its own mailbox, receives messages of the others
// late, and can crash and restart while the others continue.
//
// The host part runs in the host's turns: the frontend, the boot numbers and the disk identity.
// It creates each role from what is durable, and hands it over at the end of that call. Messages
// between roles go directly to their mailboxes.
//
// All roles share one outbox, from which the host collects their effects. So records reach the
// journal in the order in which they were made. A role's crash leaves its effects there, because
// another role's records may depend on them. Only drop_before_restart() removes effects.
//
// Derived classes decide how roles run: RoleThreads with threads, LateRoles for the simulator.
#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "phase4_paxos/replica/paxos_replica.h"

namespace kv::paxos {

class RolesApart : public PaxosReplica {
 public:
  using PaxosReplica::PaxosReplica;

  void start(Instant now, Effects& out) override;
  void receive(Instant now, NodeId from, ByteView message, Effects& out) override;
  void tick(Instant now, Effects& out) override;
  Instant wake_at() const override;
  bool plays(std::string_view role) const override;
  void start_role(std::string_view role, Instant now, Effects& out) override;
  void on_verdict(Instant now, DataVerdict verdict, Effects& out) override;
  /// Values in the mailboxes count as unapplied, although the learner has not reported them yet.
  std::optional<Footprint> footprint() const override;

 protected:
  struct Letter {
    NodeId from;
    std::shared_ptr<const Bytes> message;

    /// Its size if it brings a proposed value, and otherwise 0.
    std::size_t value_bytes() const;
  };
  enum class WakePolicy : bool {
    later,  // the role reads the message when it next wakes up
    now,
  };

  /// Moves the effects in `from` to the end of `to`.
  static void append(Effects& to, Effects& from);
  /// Call it after a role has ended. When both acceptor and learner are down, they restart from the
  /// disk. What they would not find there must never leave the outbox.
  void drop_before_restart(Effects& outbox) const;
  /// Delivers what a role sent to other parts of this replica. Call it from any role.
  void deliver_local(RoleOutput& output);

  // For derived classes. deliver(), deliver_to_host_part() and runs() are called from any role, all
  // others from the host part.

  /// Runs this role until end(), which also ends its mailbox.
  virtual void begin(Part part, Role& role) = 0;
  virtual bool runs(Part part) const = 0;
  /// Drops the message if the role is down. A full mailbox drops messages from other replicas, but
  /// never those from this one.
  virtual void deliver(Part part, Letter letter, WakePolicy wake_policy) = 0;
  virtual void deliver_to_host_part(Letter letter) = 0;
  virtual std::vector<Letter> take_host_letters() = 0;
  /// Appends the effects that the roles produced since the last call.
  virtual void collect(Instant now, Effects& out) = 0;
  /// When there may be effects to collect.
  virtual Instant collect_at() const = 0;
  virtual bool leads() const = 0;
  /// The Letter::value_bytes() that the role has not handled yet.
  virtual std::size_t unread_value_bytes(Part /*part*/) const { return 0; }

 private:
  void pass_on(Bytes message) override { sent_by_host_part_.push_back(std::move(message)); }
  Letter hand_to_roles(NodeId from, Bytes bytes);
  void settle();

  std::vector<Bytes> sent_by_host_part_;  // to roles that may be about to start
};

}  // namespace kv::paxos
