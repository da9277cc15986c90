#include "common/os/request_budget.h"

#include <algorithm>
#include <utility>

#include "common/wire/logfmt.h"

namespace kv::host {
namespace {

constexpr Duration debt_max = RequestBudget::burst * RequestBudget::request_interval;
/// A gap ends when so much of the debt is paid. So a steady load has one gap, not many.
constexpr Duration credit_after_gap = std::chrono::seconds{1};

}  // namespace

RequestBudget::Notice RequestBudget::on_arrival(Instant now) {
  if (!has_limit_) {
    return std::nullopt;
  }
  const MutexLock lock{mutex_};
  // A gap must begin after each logged request, or that one would lose its answer.
  if (is_in_gap() || now <= last_request_) {
    return std::nullopt;
  }
  last_request_ = now;
  paid_at_ = std::max(paid_at_, now);
  if (paid_at_ - now < debt_max) {
    return std::nullopt;
  }
  gap_begin_ = now;
  gap_end_ = never;
  return wire::LogFields{}.add(wire::Event::skips_lines).add("of", "info").text();
}

void RequestBudget::spend() {
  if (has_limit_) {
    const MutexLock lock{mutex_};
    paid_at_ += request_interval;
  }
}

RequestBudget::Counts& RequestBudget::my_counts() {
  static std::atomic<std::size_t> threads{0};
  thread_local const std::size_t thread = threads++;
  return counts_[thread % counts_.size()];
}

bool RequestBudget::admits(Notable kind, Instant now) {
  std::atomic<Instant>& paid_at = notable_paid_at_[std::to_underlying(kind)];
  for (Instant old = paid_at; old - now < notable_burst * notable_interval;) {
    if (paid_at.compare_exchange_weak(old, std::max(old, now) + notable_interval)) {
      my_counts().spared_lines += kind == Notable::malformed ? 1 : 2;
      return true;
    }
  }
  return false;
}

bool RequestBudget::admits_malformed(Instant now) {
  ++my_counts().spared_lines;  // it has no line for its answer
  return admits(Notable::malformed, now);
}

RequestBudget::Notice RequestBudget::review(Instant now, bool is_stopping) {
  const MutexLock lock{mutex_};
  if (!is_in_gap()) {
    return std::nullopt;
  }
  std::int64_t requests = 0;
  for (Counts& counts : counts_) {
    requests += static_cast<std::int64_t>(counts.requests.exchange(0));
    missing_lines_ -= static_cast<std::int64_t>(counts.spared_lines.exchange(0));
  }
  missing_lines_ += 2 * requests;
  last_request_ = requests > 0 ? now : last_request_;
  paid_at_ = std::min(paid_at_ + requests * request_interval, now + debt_max);
  if (paid_at_ - now > debt_max - credit_after_gap && !is_stopping) {
    return std::nullopt;
  }
  gap_end_ = now;
  wire::LogFields notice;
  notice.add(wire::Event::skipped_lines).add("of", "info");
  notice.add("count", std::max<std::int64_t>(std::exchange(missing_lines_, 0), 0));
  return notice.add("quiet_us", (now - last_request_).count()).text();
}

}  // namespace kv::host
