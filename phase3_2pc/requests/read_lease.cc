#include "phase3_2pc/requests/read_lease.h"

#include <algorithm>
#include <array>
#include <functional>

#include "common/core/quorum.h"

namespace kv::two_phase {

void ReadLease::start(Instant now, std::uint64_t process) {
  started_ = now_ = now;
  process_ = process;
}

void ReadLease::renew(Instant now, std::uint64_t disk) {
  if (now < renew_at_) {
    return;
  }
  renew_at_ = now + (now < held_until_ ? options_.pulse_every : options_.join_pulse_every);
  const LeaseMessage request{.disk = disk, .process = process_, .asked = now};
  for (const NodeId peer : outbox_.peers()) {
    outbox_.send_at_once(peer, encode_as(MessageKind::lease_request, request));
  }
}

void ReadLease::on_grant(Instant now, NodeId from, const LeaseMessage& grant) {
  if (grant.process != process_ || grant.asked > now) {
    return;
  }
  outbox_.slack().on_round_trip(now, from, now - grant.asked);
  const Instant until = grant.asked + options_.lease / 10 * 9;
  if (Grant& known = grants_[from]; until > known.until) {
    known = {.disk = grant.disk, .until = until};
  }
}

void ReadLease::count_grants(const DisksOfCluster& list, const std::vector<Promised>& promises) {
  held_until_ = end_under(list);
  for (const Promised& promised : promises) {
    if (promised.given) {
      held_until_ = std::min(held_until_, end_under(promised.to.next.now));
    }
  }
}

Instant ReadLease::end_under(const DisksOfCluster& list) const {
  const std::size_t size = list.members.size();
  if (size <= 2) {
    return never;  // every majority includes this replica
  }
  std::array<Instant, members_max> ends{};
  std::size_t count = 0;
  for (const auto& [node, grant] : grants_) {
    const DiskOfMember* const member = list.find(node);
    if (member != nullptr && count < ends.size() &&
        (member->disk == 0 || member->disk == grant.disk)) {
      ends[count++] = grant.until;
    }
  }
  const std::size_t needed = size - majority(size);
  if (count < needed) {
    return Instant{};
  }
  std::sort(ends.data(), ends.data() + count, std::greater{});
  return ends[needed - 1];
}

void ReadLease::grant(Instant now, NodeId to, const LeaseMessage& request, std::uint64_t disk) {
  granted_at_[to] = now;
  const LeaseMessage granted{.disk = disk, .process = request.process, .asked = request.asked};
  outbox_.send_at_once(to, encode_as(MessageKind::lease_grant, granted));
}

bool ReadLease::is_granted_to(Instant now, NodeId node) const {
  const auto granted = granted_at_.find(node);
  return now < (granted == granted_at_.end() ? started_ : granted->second) + options_.lease;
}

}  // namespace kv::two_phase
