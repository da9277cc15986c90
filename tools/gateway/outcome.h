// A request with an ID is executed once, at whichever gateways it arrives: its transaction also
// stores its outcome, and does nothing if there is one.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "tools/gateway/layout.h"

namespace kv::etcd {

class Outcome {
 public:
  /// A retry that comes later is executed again.
  static constexpr std::uint64_t kept_ms = 120'000;

  /// It does nothing for a read, or for a command without an ID.
  Outcome(const Command& command, const Layout& layout, std::uint64_t now_ms);

  bool is_kept() const { return !key_.empty(); }
  /// `ops`, and the one that stores this reply.
  std::vector<Op> after(std::vector<Op> ops, const Reply& reply) const;
  /// Adds its condition to a transaction that has no other branch.
  void guard(Txn& txn) const;
  /// The first answer, if the failed transaction has found one.
  std::optional<Reply> earlier_in(const OpResult& result) const;

 private:
  Bytes key_;
  Bytes request_;  // a hash
  std::uint64_t lease_ = 0;
};

}  // namespace kv::etcd
