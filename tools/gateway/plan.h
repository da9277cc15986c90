// Runs a command on what was read from etcd, and says what must happen next. It is pure.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/gateway/read_items.h"

namespace kv::etcd {

/// As Reply::revision: the revision that the commit will get.
inline constexpr Revision revision_of_commit = std::uint64_t{1} << 61;

struct Step {
  enum class Kind : std::uint8_t {
    fetch,    // ReadItems::wanted(), and then the next step
    refuse,   // with `reply`: a gateway can't do this exactly
    commit,   // `reply` holds if `txn` succeeds, or at once if that has no operations
    restart,  // after `txn`, which erases expired items
  };

  Kind kind = Kind::fetch;
  Reply reply{};
  Txn txn{};
  /// They follow `txn`, if more items have expired than one transaction can erase.
  std::vector<Txn> further{};

  /// Makes one of them `txn`. False if none is left.
  bool take_further();
};

/// `command` is one that refusal_of() accepts.
Step next_step(const Command& command, ReadItems& items, const Layout& layout);

}  // namespace kv::etcd
