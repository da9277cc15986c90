// The metrics that every phase has on /metrics, so that one dashboard and one file of alert rules
// fit all. docs/operations/monitoring.md lists them.
#pragma once

#include <vector>

#include "common/os/metric.h"

namespace kv::server {

/// Adds the metrics that this server has no source for, with a value that means "no trouble".
std::vector<host::Metric> with_common_metrics(std::vector<host::Metric> metrics);

}  // namespace kv::server
