// Draws runs with an ailment, which is a fault that leaves a replica alive but unhealthy. There are
// four: slow disks, a burst of reads, an overload of writes, and damaged memory. The other replicas
// must keep serving. node_ailments.cc implements the faults.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

/// The faults `burst` and `damage` use the value of this key, so the scenario must write the key
/// before these faults begin.
inline constexpr std::string_view ailing_key = "ailing";
/// The client number of the requests that these faults send. Their answers are ignored.
inline constexpr std::uint32_t ailing_client = 0x7ffffd;

/// Makes the scenario's replicas compare their data regularly. The run fails if they report a
/// difference although no memory was damaged.
Scenario with_audit(Scenario scenario);

/// For most seeds, replaces the scenario's faults by an ailment: slow disks, a burst of reads, or
/// damaged memory. For all seeds, applies with_audit().
Scenario with_ailments(const Scenario& scenario, const ProtocolTraits& protocol,
                       std::uint64_t seed);

/// Works like with_ailments(), but every seed gets slow disks, a burst of reads or damaged memory.
/// Some seeds also keep the scenario's temporary faults.
Scenario with_an_ailment(const Scenario& scenario, const ProtocolTraits& protocol,
                         std::uint64_t seed);

/// For a few seeds, returns a scenario with more writes than its slow disks can take: see flood.h.
/// Such a scenario has a server's sizes and timeouts, so it can have no other faults or workloads.
std::optional<Scenario> draw_overload(const Scenario& scenario, const ProtocolTraits& protocol,
                                      std::uint64_t seed);

}  // namespace kv::sim
