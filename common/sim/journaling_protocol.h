// Describes the simplest protocol, JournalingReplica, to the simulator. Its invariant is that the
// replica has the same state after a restart as before.
#pragma once

#include <unordered_map>

#include "common/sim/journaling_replica.h"
#include "common/sim/protocol.h"

namespace kv::sim {

class JournalingProtocol final : public Protocol {
 public:
  static ProtocolTraits traits();

  std::unique_ptr<Replica> make(NodeId self, std::uint32_t nodes, std::uint64_t seed) override;
  std::optional<Violation> check(std::span<const Replica* const> replicas, NodeId stepped) override;
  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override { return up == nodes; }

 private:
  /// Number of applied records -> the state's checksum at that point.
  std::unordered_map<std::uint64_t, std::uint64_t> checksums_;
  std::uint64_t applied_ = 0;
};

}  // namespace kv::sim
