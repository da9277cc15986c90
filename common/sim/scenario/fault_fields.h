// A fault in a log. The simulator and `quintet cluster` write the same fields.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/sim/scenario/network.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

/// As in a scenario, without its time and the usual settings: "crash leader".
std::string fault_text(const Fault& fault);

/// `event=fault_begins fault=cut on=1 what="cut 1 2" links=1>2,2>1`. `on` may be 0.
std::string fault_fields(std::string_view event, const Fault& fault, NodeId on,
                         const std::vector<Link>& links);

}  // namespace kv::sim
