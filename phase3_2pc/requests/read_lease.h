// The lease that lets a replica answer from its own copy, and the leases that it grants to others.
//
// A member that is cut off or paused does not learn that it was removed. So it reads only while it
// holds a lease, and a removal waits until that has ended:
//
// 1. A member asks all others for a grant, again and again. A grant says: "For `lease` from now, I
//    promise no list that takes you for dead." MemberChanges keeps this promise.
// 2. It holds the lease when enough members have granted it: every majority of the other members
//    includes one of them: 2 of 5, 1 of 3 or 4, none of 1 or 2. So it reads while a minority is
//    down.
// 3. A list that it has promised may be valid already. It needs enough grants under that list too.
// 4. It counts a grant from its own request, so late messages and pauses never extend the lease. It
//    uses 90 % of the time: each clock must run within 5 % of the right speed, and never jump.
// 5. Nothing is stored. After a start, a replica assumes that it has just granted every lease.
//
// A change without a majority may know of no grant. It is forced: see MemberChanges.
//
// Use it from one thread.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/replica/members/disk_identity.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/options.h"
#include "phase3_2pc/replica/outbox.h"

namespace kv::two_phase {

class ReadLease {
 public:
  /// `options` and `outbox` must outlive the lease.
  ReadLease(const TwoPhaseOptions& options, Outbox& outbox) : options_(options), outbox_(outbox) {}
  ReadLease(TwoPhaseOptions&&, Outbox&) = delete;

  /// `process` differs at each start, because the clock may begin anew.
  void start(Instant now, std::uint64_t process);

  // The lease of this replica.

  /// Asks the outbox's peers if that is due. `disk` is this replica's.
  void renew(Instant now, std::uint64_t disk);
  void renew_at_once() { renew_at_ = Instant{}; }
  Instant renew_at() const { return renew_at_; }
  void on_grant(Instant now, NodeId from, const LeaseMessage& grant);
  /// Finds the end of the lease. Call it after a grant, and when a list was adopted or promised.
  void count_grants(const DisksOfCluster& list, const std::vector<Promised>& promises);
  void set_time(Instant now) { now_ = now; }
  /// Whether the lease was valid at the last set_time().
  bool is_held() const { return now_ < held_until_; }

  // The leases of the others.

  /// `to` is a member on the disk that asks, and does not count as dead. `disk` is this replica's.
  void grant(Instant now, NodeId to, const LeaseMessage& request, std::uint64_t disk);
  /// Whether `node` may still rely on a grant of this replica.
  bool is_granted_to(Instant now, NodeId node) const;

 private:
  struct Grant {
    std::uint64_t disk = 0;  // the grantor's
    Instant until{};
  };

  Instant end_under(const DisksOfCluster& list) const;

  const TwoPhaseOptions& options_;
  Outbox& outbox_;
  std::uint64_t process_ = 0;
  Instant started_{};
  Instant now_{};
  Instant renew_at_{};
  Instant held_until_{};
  std::map<NodeId, Grant> grants_;
  std::map<NodeId, Instant> granted_at_;
};

}  // namespace kv::two_phase
