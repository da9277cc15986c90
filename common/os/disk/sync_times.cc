#include "common/os/disk/sync_times.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

namespace kv::host {

void SyncTimes::add(Duration took) {
  const auto bucket = std::ranges::lower_bound(bounds_us, took.count()) - bounds_us.begin();
  buckets_.at(static_cast<std::size_t>(bucket)).add();
  sum_us_.add(static_cast<std::uint64_t>(took.count()));
}

void SyncTimes::append_to(std::vector<Metric>& metrics) const {
  const auto append = [&metrics](const char* name, std::string label, double value) {
    metrics.push_back({Metric::Kind::histogram, name, "To write and sync a batch of the journal",
                       std::move(label), value});
  };
  double count = 0;
  for (std::size_t i = 0; i < buckets_.size(); ++i) {
    count += static_cast<double>(buckets_[i].read());
    append("sync_seconds_bucket",
           i < bounds_us.size() ? fmt::format("le=\"{:g}\"", bounds_us[i] / 1e6) : "le=\"+Inf\"",
           count);
  }
  append("sync_seconds_sum", {}, static_cast<double>(sum_us_.read()) / 1e6);
  append("sync_seconds_count", {}, count);
}

}  // namespace kv::host
