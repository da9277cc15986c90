#include "phase2_rpc/server/rpc_metrics.h"

#include <charconv>
#include <string>
#include <utility>

namespace kv::rpc {
namespace {

using host::Metric;
using Kind = Metric::Kind;

std::string label(std::string_view key, std::string_view value) {
  return std::string{key} + "=\"" + std::string{value} + "\"";
}

/// 2^i microseconds in seconds, for Prometheus.
std::string seconds(std::size_t power) {
  char digits[32];
  const double value = static_cast<double>(std::uint64_t{1} << power) / 1e6;
  return {digits, std::to_chars(digits, digits + sizeof digits, value).ptr};
}

void add(std::vector<Metric>& page, Kind kind, const char* name, const char* help, auto value,
         std::string labels = {}) {
  page.push_back({kind, name, help, std::move(labels), static_cast<double>(value)});
}

void add_calls(const std::vector<Dispatcher::Listed>& methods, std::vector<Metric>& page) {
  for (const Dispatcher::Listed& method : methods) {
    for (std::size_t code = 0; code < method.counts->by_code.size(); ++code) {
      const std::uint64_t count = method.counts->by_code[code].load(std::memory_order_relaxed);
      if (count > 0 || code == 0) {
        add(page, Kind::counter, "rpc_calls_total", "RPC calls that ended", count,
            label("method", method.name) + "," + label("code", name_of(static_cast<Code>(code))));
      }
    }
  }
}

void add_latencies(const std::vector<Dispatcher::Listed>& methods, std::vector<Metric>& page) {
  constexpr const char* help = "From a call's arrival to its answer";
  for (const Dispatcher::Listed& method : methods) {
    const MethodCounts& counts = *method.counts;
    const std::string name = label("method", method.name);
    double below = 0;
    for (std::size_t i = 0; i + 1 < MethodCounts::buckets; ++i) {
      below += static_cast<double>(counts.latency[i].load(std::memory_order_relaxed));
      add(page, Kind::histogram, "rpc_latency_seconds_bucket", help, below,
          name + "," + label("le", seconds(i)));
    }
    below += static_cast<double>(counts.latency.back().load(std::memory_order_relaxed));
    add(page, Kind::histogram, "rpc_latency_seconds_bucket", help, below,
        name + "," + label("le", "+Inf"));
    add(page, Kind::histogram, "rpc_latency_seconds_sum", help,
        static_cast<double>(counts.latency_us_sum.load(std::memory_order_relaxed)) / 1e6, name);
    add(page, Kind::histogram, "rpc_latency_seconds_count", help, below, name);
  }
}

}  // namespace

void append_metrics(const Dispatcher& dispatcher, const RpcServer& server,
                    std::vector<Metric>& metrics) {
  const ServerCounts counts = server.counts();
  add(metrics, Kind::gauge, "rpc_connections", "RPC connections now", counts.connections);
  add(metrics, Kind::gauge, "rpc_connections_open", "RPC connections now", counts.connections);
  add(metrics, Kind::counter, "rpc_connections_total", "RPC connections accepted", counts.accepted);
  add(metrics, Kind::counter, "rpc_connections_refused_total", "RPC connections beyond the limit",
      counts.refused);
  add(metrics, Kind::counter, "rpc_connections_dropped_total",
      "RPC connections ended for what the client did", counts.dropped);
  add(metrics, Kind::counter, "rpc_received_bytes_total", "Bytes from RPC clients",
      counts.bytes_in);
  add(metrics, Kind::counter, "rpc_sent_bytes_total", "Bytes to RPC clients", counts.bytes_out);
  add(metrics, Kind::gauge, "rpc_in_flight", "RPC calls taken and not answered yet",
      dispatcher.in_flight());
  add(metrics, Kind::counter, "rpc_refused_total",
      "RPC calls that were not executed: limits, unknown method, malformed, too late",
      dispatcher.refused() + counts.calls_refused);
  add(metrics, Kind::counter, "rpc_expired_total",
      "RPC calls whose deadline passed before their handler started", dispatcher.expired());
  const std::vector<Dispatcher::Listed> methods = dispatcher.methods();
  add_calls(methods, metrics);
  add_latencies(methods, metrics);
}

}  // namespace kv::rpc
