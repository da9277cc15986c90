// Runs in which replicas ail instead of dying: their disks are slow, a burst of reads swamps one,
// writes overload them, or memory is damaged. The others must keep serving. node_ailments.cc has
// the faults.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

/// The faults `burst` and `damage` use the value of this key, which the scenario must have put.
inline constexpr std::string_view ailing_key = "ailing";
/// The client of their requests. It reads no answer.
inline constexpr std::uint32_t ailing_client = 0x7ffffd;

/// The replicas of a drawn scenario compare their data too. No fault may cause a false alarm.
Scenario with_audit(Scenario scenario);

/// Most seeds replace the scenario's faults by an ailment. The others get with_audit().
Scenario with_ailments(const Scenario& scenario, const ProtocolTraits& protocol,
                       std::uint64_t seed);

/// Every seed gets an ailment, alone or among the scenario's faults, and with_audit().
Scenario with_an_ailment(const Scenario& scenario, const ProtocolTraits& protocol,
                         std::uint64_t seed);

/// A few seeds get more writes than slow disks can take: see flood.h. Such a scenario has a
/// server's sizes and timeouts, so it takes no other faults or workloads.
std::optional<Scenario> draw_overload(const Scenario& scenario, const ProtocolTraits& protocol,
                                      std::uint64_t seed);

}  // namespace kv::sim
