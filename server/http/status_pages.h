// The content of /metrics and /status, from the counters of all loops.
#pragma once

#include <string>
#include <vector>

#include "common/os/metric.h"
#include "phase1_sockets/loop/counters.h"

namespace kv::server {

using host::Metric;

/// Returns the totals over all loops. Any thread may call it.
std::vector<Metric> sum_up(const std::vector<const sockets::LoopCounters*>& contexts);

/// Writes Prometheus's text format.
std::string to_prometheus(const std::vector<Metric>& metrics);
/// Writes one JSON object: {"connections": 3, "requests": {"get": 7, …}, …}, without histograms.
std::string to_json(const std::vector<Metric>& metrics);

}  // namespace kv::server
