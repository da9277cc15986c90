// etcd in virtual time, with its documented limits. With `faults`, it delays calls, refuses them,
// loses their answers, and applies them after their timeout.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "common/core/random.h"
#include "tools/gateway/etcd.h"

namespace kv::etcd {

class FakeEtcd final : public Etcd {
 public:
  static constexpr std::size_t request_bytes_max = 1536 * 1024;
  static constexpr std::uint64_t first_wall_ms = 1'800'000'000'123;

  explicit FakeEtcd(std::uint64_t seed) : random_(seed) {}

  void txn(const Txn& txn, Duration timeout, Done done) override;
  void grant(std::uint64_t lease, std::uint64_t seconds, Duration timeout, Done done) override;
  const Health& health() const override { return own_health; }
  void after(Duration delay, std::function<void()> task) override;
  Instant now() const override { return now_; }
  std::uint64_t wall_ms() const override;

  /// Until nothing is left to do, or `enough` holds.
  void run(const std::function<bool()>& enough = [] { return false; });
  void pass(Duration time);
  /// Those that exist now.
  std::vector<Bytes> keys(ByteView prefix) const;
  /// Reads of older revisions fail.
  void compact() { compacted_ = revision_; }
  void revoke_all_leases();

  double faults = 0;  // the share of calls with one
  Duration delay_max{};
  Health own_health;
  /// As etcd from 3.7.1 on: it charges nested puts, and omits leases from ranges of keys only.
  bool is_new = false;
  std::size_t quota_bytes = SIZE_MAX;
  std::size_t used_bytes = 0;  // of all versions
  std::size_t sent_value_bytes = 0;
  /// Not ok: the answer to each transaction that is charged.
  Response answer_to_writes;
  bool refuses_reads = false;  // they get that answer too
  std::uint64_t txns = 0;
  /// Called after each transaction.
  std::function<void()> on_txn = [] {};

 private:
  struct Version {
    Revision revision = 0;
    Revision created = 0;  // 0: it is deleted
    Bytes value;
    std::uint64_t lease = 0;
  };

  void call(Duration timeout, std::function<Response()> apply, Done done);
  std::map<Bytes, const Version*> versions_in(const KeyRange& range, Revision revision) const;
  bool holds(const Compare& compare, Revision revision) const;
  bool is_charged(const Txn& txn) const;
  std::optional<Response> alarm_for(bool grows);
  Response apply(const Txn& txn);
  OpResult execute(const Txn& txn, Revision before);
  OpResult read(const Op& op);
  std::optional<Response> failure_of(const Txn& txn, std::size_t ops_max) const;
  void revoke(std::uint64_t lease);

  Random random_;
  Instant now_{};
  std::multimap<Instant, std::function<void()>> tasks_;
  std::map<Bytes, std::vector<Version>> versions_;
  std::map<std::uint64_t, Instant> leases_;
  Revision revision_ = 1;
  Revision compacted_ = 0;
};

}  // namespace kv::etcd
