// The worked example in the simulator, with its invariants.
#pragma once

#include <memory>
#include <optional>
#include <span>

#include "common/sim/protocol.h"
#include "primary_backup.h"

namespace kv::example {

/// What the simulator needs to know: how to create a replica, and what must hold between the two.
class PrimaryBackupProtocol final : public sim::Protocol {
 public:
  std::unique_ptr<Replica> make(NodeId self, std::uint32_t, std::uint64_t) override {
    return std::make_unique<PrimaryBackup>(self);
  }

  std::optional<sim::Violation> check(std::span<const Replica* const> replicas, NodeId) override {
    const auto* first = static_cast<const PrimaryBackup*>(replicas[0]);
    const auto* second = static_cast<const PrimaryBackup*>(replicas[1]);
    if (first == nullptr || second == nullptr) {
      return std::nullopt;
    }
    const std::size_t shared = second->log().size();
    if (shared > first->log().size() ||
        (shared > 0 && first->log()[shared - 1] != second->log()[shared - 1])) {
      return sim::Violation{"the_backups_log_is_a_prefix_of_the_primarys",
                            "the backup has an entry that the primary lacks"};
    }
    if (first->backup_had() > shared) {
      return sim::Violation{"what_the_backup_said_to_have_it_has",
                            "the backup has fewer entries than it acknowledged"};
    }
    return std::nullopt;
  }

  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override { return up == nodes; }
};

inline const sim::ProtocolTraits traits{.name = "primary_backup",
                                        .context = "",
                                        .cluster_sizes = {2},
                                        .roles = {},
                                        .survives_wiped_disk = false};

}  // namespace kv::example
