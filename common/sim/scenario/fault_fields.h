// Describes a fault for a log. The simulator and `quintet cluster` write the same fields.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/sim/scenario/network.h"
#include "common/sim/scenario/scenario.h"
#include "common/wire/log_events.h"

namespace kv::sim {

/// Returns the fault as a scenario spells it, without its time and default settings: "crash
/// leader".
std::string fault_text(const Fault& fault);

/// Returns log fields such as `event=fault_begins fault=cut on=1 what="cut 1 2" links=1>2,2>1`. If
/// `on` is 0, its field is left out.
std::string fault_fields(wire::Event event, const Fault& fault, NodeId on,
                         const std::vector<Link>& links);

}  // namespace kv::sim
