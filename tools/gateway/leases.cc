#include "tools/gateway/leases.h"

#include <algorithm>
#include <utility>

#include "tools/gateway/layout.h"

namespace kv::etcd {

std::uint64_t Leases::missing_in(const Txn& txn) const {
  for (const std::vector<Op>* const branch : {&txn.then, &txn.otherwise}) {
    for (const Op& op : *branch) {
      const std::uint64_t lease = op.kind == Op::Kind::txn ? missing_in(op.txn) : op.lease;
      if (lease != 0 && !granted_.contains(lease)) {
        return lease;
      }
    }
  }
  return 0;
}

void Leases::grant(std::uint64_t lease, Duration timeout, Etcd::Done done) {
  std::vector<Etcd::Done>& waiting = waiting_[lease];
  waiting.push_back(std::move(done));
  if (waiting.size() == 1) {
    const std::uint64_t now_ms = etcd_.wall_ms();
    const std::uint64_t left_ms = std::max(end_ms_of(lease).value_or(0), now_ms) - now_ms;
    etcd_.grant(lease, (left_ms + 999) / 1000 + reserve_s, timeout,
                [this, lease](const Response& response) { on_granted(lease, response); });
  }
}

void Leases::on_granted(std::uint64_t lease, const Response& response) {
  if (granted_.size() >= remembered_max) {
    granted_.clear();
  }
  if (response.status == Status::ok) {
    granted_.insert(lease);
  }
  const auto waiting = waiting_.extract(lease);
  for (const Etcd::Done& done : waiting.mapped()) {
    done(response);
  }
}

}  // namespace kv::etcd
