// Grants the leases that a transaction needs. It only remembers them to save calls.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "tools/gateway/etcd.h"

namespace kv::etcd {

class Leases {
 public:
  static constexpr std::size_t remembered_max = 100'000;
  /// A lease lasts so much longer than its items, since gateways' clocks differ.
  static constexpr std::uint64_t reserve_s = 2;

  explicit Leases(Etcd& etcd) : etcd_(etcd) {}

  /// One that `txn` names and that may not exist; 0 if there is none.
  std::uint64_t missing_in(const Txn& txn) const;
  /// Several requests for one lease share a call.
  void grant(std::uint64_t lease, Duration timeout, Etcd::Done done);
  /// etcd has refused a call, perhaps because somebody has revoked a lease.
  void doubt_all() { granted_.clear(); }

 private:
  void on_granted(std::uint64_t lease, const Response& response);

  Etcd& etcd_;
  std::set<std::uint64_t> granted_;
  std::map<std::uint64_t, std::vector<Etcd::Done>> waiting_;
};

}  // namespace kv::etcd
