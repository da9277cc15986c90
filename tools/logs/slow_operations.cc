#include "tools/logs/slow_operations.h"

#include <algorithm>
#include <functional>

#include "common/core/text/shell_word.h"

namespace kv::logs {

void SlowOperations::add(const Finished& finished, std::string_view op,
                         const checker::Operation& operation) {
  const bool has_failed = !is_good(finished.status);
  const bool ranks = has_failed ? failed_.size() < failed_max
                                : slowest_.size() < slowest_max ||
                                      finished.latency_ns > slowest_.front().latency_ns;
  if (!ranks || finished.call > within_.end || finished.end.value_or(INT64_MAX) < within_.begin ||
      (!op_.empty() && op != op_)) {
    return;
  }
  Notable notable{.what = std::string{name_of(operation.verb)} + " " + operation.key,
                  .op = std::string{op},
                  .client = operation.client,
                  .status = finished.status,
                  .call = finished.call,
                  .end = finished.end.value_or(finished.call),
                  .latency_ns = finished.latency_ns};
  if (has_failed) {
    return failed_.push_back(std::move(notable));
  }
  if (slowest_.size() == slowest_max) {
    std::ranges::pop_heap(slowest_, std::ranges::greater{}, &Notable::latency_ns);
    slowest_.pop_back();
  }
  slowest_.push_back(std::move(notable));
  std::ranges::push_heap(slowest_, std::ranges::greater{}, &Notable::latency_ns);
}

std::vector<Notable> SlowOperations::all() const {
  std::vector<Notable> all = slowest_;
  all.append_range(failed_);
  std::ranges::stable_sort(all, {}, &Notable::call);
  return all;
}

std::vector<Notable> SlowOperations::slowest_first(std::size_t most) const {
  std::vector<Notable> sorted = all();
  std::ranges::stable_sort(sorted, std::ranges::greater{}, &Notable::latency_ns);
  sorted.resize(std::min(sorted.size(), most));
  return sorted;
}

std::string trace_command_for(std::string_view folder, std::string_view op) {
  return "quintet trace " + shell_word(folder) + " --op=" + shell_word(op);
}

}  // namespace kv::logs
