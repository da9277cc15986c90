#include "common/store/changes/subscriber_counts.h"

#include <algorithm>

#include "common/core/check.h"

namespace kv {

// --- the front door ------------------------------------------------------------------------------

bool SubscriberCounts::has_budget_for(std::size_t bytes) const {
  const MutexLock lock{mutex_};
  return own_bytes_ + bytes <= own_bytes_max;
}

void SubscriberCounts::add(Subscription kind, ByteView name) {
  count_own(kind, name, /*more=*/1, /*fewer=*/0);
}

void SubscriberCounts::remove(Subscription kind, ByteView name) {
  count_own(kind, name, /*more=*/0, /*fewer=*/1);
}

void SubscriberCounts::count_own(Subscription kind, ByteView name, std::uint32_t more,
                                 std::uint32_t fewer) {
  const bool is_pattern = kind == Subscription::pattern;
  {
    const MutexLock lock{mutex_};
    count_total(is_pattern, name, more, fewer);
    if (!wake_host_) {
      return;
    }
    count_version(is_pattern, name, more, fewer);
  }
  if (!has_changed_.exchange(true)) {
    wake_host_();
  }
}

void SubscriberCounts::count_version(bool is_pattern, ByteView name, std::uint32_t more,
                                     std::uint32_t fewer) {
  const auto [entry, is_new] = own_.try_emplace({is_pattern, Bytes{name}});
  own_bytes_ += is_new ? name.size() + name_overhead_bytes : 0;
  Own& own = entry->second;
  check(own.count >= fewer);
  by_version_.erase(own.version);
  zeros_.erase(own.version);
  own = {.count = own.count - fewer + more, .version = ++version_};
  by_version_.emplace_hint(by_version_.end(), version_, entry);
  if (own.count == 0) {
    zeros_.emplace_hint(zeros_.end(), version_, entry);
  }
}

void SubscriberCounts::count_total(bool is_pattern, ByteView name, std::size_t more,
                                   std::size_t fewer) {
  Totals& totals = is_pattern ? patterns_ : channels_;
  const auto entry = totals.try_emplace(Bytes{name}).first;
  check(entry->second >= fewer);
  entry->second = entry->second - fewer + more;
  if (entry->second == 0) {
    totals.erase(entry);
  }
  if (is_pattern) {
    pattern_copy_.reset();
  }
}

std::size_t SubscriberCounts::subscribers(ByteView channel) const {
  const MutexLock lock{mutex_};
  const auto entry = channels_.find(channel);
  return entry == channels_.end() ? 0 : entry->second;
}

std::vector<Bytes> SubscriberCounts::names(Subscription kind) const {
  const MutexLock lock{mutex_};
  std::vector<Bytes> all;
  for (const auto& [name, count] : kind == Subscription::channel ? channels_ : patterns_) {
    all.push_back(name);
  }
  return all;
}

std::shared_ptr<const SubscriberCounts::Patterns> SubscriberCounts::patterns() const {
  const MutexLock lock{mutex_};
  if (!pattern_copy_) {
    pattern_copy_ = std::make_shared<const Patterns>(patterns_.begin(), patterns_.end());
  }
  return pattern_copy_;
}

// --- the host ------------------------------------------------------------------------------------

std::uint64_t SubscriberCounts::take_version() {
  has_changed_ = false;
  const MutexLock lock{mutex_};
  return version_;
}

bool SubscriberCounts::has_own() const {
  const MutexLock lock{mutex_};
  return own_.size() > zeros_.size();
}

std::uint64_t SubscriberCounts::read_own(std::uint64_t version, std::size_t bytes_enough,
                                         std::vector<SubscriberCount>& out) const {
  const MutexLock lock{mutex_};
  std::size_t bytes = 0;
  for (auto next = by_version_.upper_bound(version); next != by_version_.end(); ++next) {
    if (bytes >= bytes_enough) {
      return next->first - 1;
    }
    const auto& [key, own] = *next->second;
    out.push_back({key.first, key.second, own.count});
    bytes += key.second.size() + name_overhead_bytes;
  }
  return version_;
}

void SubscriberCounts::set_known(std::uint64_t version) {
  const MutexLock lock{mutex_};
  known_ = std::max(known_, version);
  while (!waits_.empty() && waits_.begin()->first.first <= known_) {
    waits_.extract(waits_.begin()).mapped()();
  }
}

void SubscriberCounts::forget_zeros(std::uint64_t version) {
  const MutexLock lock{mutex_};
  for (; !zeros_.empty() && zeros_.begin()->first <= version; zeros_.erase(zeros_.begin())) {
    const auto [zero_version, entry] = *zeros_.begin();
    own_bytes_ -= entry->first.second.size() + name_overhead_bytes;
    own_.erase(entry);
    by_version_.erase(zero_version);
  }
}

void SubscriberCounts::count_peer(const SubscriberCount& now, std::uint32_t before) {
  const MutexLock lock{mutex_};
  count_total(now.is_pattern, now.name, now.count, before);
}

// --- waits ---------------------------------------------------------------------------------------

SubscriberCounts::Wait::Wait(SubscriberCounts& counts, std::function<void()> wake)
    : counts_(counts) {
  const MutexLock lock{counts_.mutex_};
  key_ = {counts_.version_, ++counts_.last_wait_};
  if (counts_.known_ < counts_.version_) {
    counts_.waits_.emplace(key_, std::move(wake));
  }
}

SubscriberCounts::Wait::~Wait() {
  const MutexLock lock{counts_.mutex_};
  counts_.waits_.erase(key_);
}

bool SubscriberCounts::Wait::is_over() const {
  const MutexLock lock{counts_.mutex_};
  return counts_.known_ >= key_.first;
}

}  // namespace kv
