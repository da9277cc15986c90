// What proposer, acceptor and learner have in common, and which of them receives which message.
//
// A role is told everything, and answers through RoleOutput. Roles share no memory except values
// that never change. So it makes no difference where they run:
//   PaxosReplica   all roles in the replica's own calls
//   RoleThreads    each role on its own thread
//   LateRoles      in the simulator, each role now and then
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/time.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

class Role {
 public:
  virtual ~Role() = default;

  /// A message from another replica, or from a part of this one: then `from` is this node. Ignores
  /// messages that it does not know.
  virtual void receive(Instant now, NodeId from, ByteView message, RoleOutput& output) = 0;
  /// Does what is due.
  virtual void tick(Instant now, RoleOutput& output) = 0;
  /// When to call tick() next: at once if that time is over, `never` if nothing waits for time.
  virtual Instant wake_at() const = 0;
  /// Stops the process if an invariant is broken.
  virtual void check_invariants() const = 0;
};

enum class Part : std::uint8_t { proposer, acceptor, learner };
inline constexpr std::array parts{Part::proposer, Part::acceptor, Part::learner};
constexpr std::string_view name_of(Part part) {
  return part == Part::proposer ? "proposer" : part == Part::acceptor ? "acceptor" : "learner";
}
constexpr std::size_t index_of(Part part) {
  return static_cast<std::size_t>(part);
}

/// A set of a replica's parts. The host part runs only in the host's turns: it has the frontend,
/// the boot numbers and the disk identity.
struct Parts {
  bool host_part = false;
  bool proposer = false;
  bool acceptor = false;
  bool learner = false;

  bool has(Part part) const {
    return part == Part::proposer ? proposer : part == Part::acceptor ? acceptor : learner;
  }
};

/// The receivers of a message. None if its kind is unknown, or if it came from another replica and
/// only parts of one replica send it to each other.
Parts receivers_of(ByteView message, bool own);

}  // namespace kv::paxos
