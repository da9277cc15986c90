#include "tools/logs/compare_stats.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <ranges>
#include <utility>

#include "tools/logs/model/intervals.h"

namespace kv::logs {
namespace {

std::int64_t floor_divided(std::int64_t value, std::int64_t by) {
  return value / by - (value % by < 0 ? 1 : 0);
}

/// Returns the index of the histogram bin for a latency. There are three bins for each doubling,
/// which begin at 1 us, 1.26 us, 1.59 us, 2 us, and so on.
std::size_t step_of(std::uint64_t nanoseconds) {
  const double micros = std::max(1.0, static_cast<double>(nanoseconds) * 1e-3);
  const double step = std::floor(std::log2(micros) * 3);
  return std::min(Series::latency_steps - 1, static_cast<std::size_t>(step));
}

/// The chart draws a wait as an outage only if it is longer than this many times the median
/// latency.
constexpr std::int64_t usual_latencies_max = 10;

Micros drawn_outage_min_of(const load::Histogram& latency) {
  return std::clamp<Micros>(usual_latencies_max * latency.quantile(0.5).count() / 1000,
                            OperationStats::drawn_outage_min, Standstills::outage_min);
}

std::vector<Interval> union_of(std::vector<Interval> some, const std::vector<Interval>& more) {
  some.append_range(more);
  return united(std::move(some));
}

}  // namespace

// --- moments -------------------------------------------------------------------------------------

void Moments::add(const Interval& interval) {
  if (interval.begin >= added_.begin && interval.end <= added_.end) {
    return;
  }
  added_ = {floor_divided(interval.begin, width_) * width_,
            (floor_divided(interval.end, width_) + 1) * width_ - 1};
  for (Micros at = interval.begin; at <= interval.end;) {
    while (chunks_.size() >= chunks_max &&
           !chunks_.contains(floor_divided(floor_divided(at, width_), chunk_moments))) {
      widen();
    }
    const std::int64_t first = floor_divided(at, width_);
    const std::int64_t last =
        std::min(floor_divided(interval.end, width_), floor_divided(first, 64) * 64 + 63);
    set(first, ~std::uint64_t{0} >> (63 - (last - first)));
    at = (last + 1) * width_;
  }
}

/// Adds the times marked in the bit mask `bits`, whose lowest bit stands for `moment`. All these
/// times must fall into one 64-bit word of the bitmap.
void Moments::set(std::int64_t moment, std::uint64_t bits) {
  const std::int64_t number = floor_divided(moment, chunk_moments);
  const auto bit = static_cast<std::size_t>(moment - number * chunk_moments);
  chunks_[number][bit / 64] |= bits << (bit % 64);
}

void Moments::widen() {
  width_ *= 2;
  for (const auto& [number, chunk] : std::exchange(chunks_, {})) {
    for (std::size_t word = 0; word < chunk.size(); ++word) {
      const std::int64_t first = number * chunk_moments + static_cast<std::int64_t>(word * 64);
      for (std::uint64_t bits = chunk[word]; bits != 0; bits &= bits - 1) {
        set(floor_divided(first + std::countr_zero(bits), 2));
      }
    }
  }
}

Micros Moments::first_from(Micros at) const {
  const std::int64_t from = floor_divided(at, width_);
  for (auto chunk = chunks_.lower_bound(floor_divided(from, chunk_moments)); chunk != chunks_.end();
       ++chunk) {
    const std::int64_t first = chunk->first * chunk_moments;
    for (std::int64_t bit = std::max<std::int64_t>(from - first, 0); bit < chunk_moments;
         bit = (bit / 64 + 1) * 64) {
      const std::uint64_t bits = chunk->second[static_cast<std::size_t>(bit / 64)] >> (bit % 64);
      if (bits != 0) {
        return (first + bit + std::countr_zero(bits)) * width_;
      }
    }
  }
  return INT64_MAX;
}

// --- standstills ---------------------------------------------------------------------------------

void Standstills::add(const Finished& operation, bool good) {
  const Micros end = operation.end.value_or(operation.call);
  open_.add({std::clamp(operation.call, end - open_max, end), end});
  if (good) {
    good_.add(end);
  } else if (!operation.end) {
    never_ended_.add(end);
  }
}

/// Calls `take` for each standstill (a time in which clients waited and nothing succeeded), but may
/// skip standstills shorter than `least`. `take` may raise `least` during the visit.
template <typename Take>
void Standstills::visit(const std::vector<Interval>& spans, const Micros& least, Take take) const {
  for (const Interval& span : spans) {
    for (Micros from = span.begin; from < span.end;) {
      const Micros next = std::min(good_.first_from(from + good_.precision()), span.end);
      if (next - from >= least) {
        visit_gap({from, next}, take);
      }
      from = next;
    }
  }
}

/// Finds the standstills in `gap`, the time between two successful operations. open_ holds the
/// times at which some request was waiting. open_ always contains `gap.begin`, because the
/// operation that succeeded at that time had been waiting. So the search begins at `gap.begin` plus
/// open_.precision().
template <typename Take>
void Standstills::visit_gap(const Interval& gap, Take take) const {
  const Micros step = open_.precision();
  const Micros lost = std::clamp(never_ended_.first_from(gap.begin), gap.begin, gap.end);
  const Micros first = std::min(open_.first_from(gap.begin + step), lost);
  Micros begin = first <= gap.begin + step ? gap.begin : first;
  for (Micros at = first; at < lost;) {
    const Micros next = std::min(open_.first_from(at + step), lost);
    const bool nobody_came = next == gap.end && open_.first_from(next) > next;
    if (nobody_came) {
      return take(Interval{begin, at});
    }
    if (next - at >= outage_min) {
      take(Interval{begin, at});
      begin = next;
    }
    at = next;
  }
  take(Interval{begin, gap.end});
}

Micros Standstills::longest_within(const std::vector<Interval>& spans) const {
  Micros longest = 0;
  visit(spans, longest,
        [&longest](const Interval& time) { longest = std::max(longest, time.end - time.begin); });
  return longest;
}

std::vector<Interval> Standstills::each_within(const std::vector<Interval>& spans,
                                               Micros least) const {
  std::vector<Interval> times;
  visit(spans, least, [&](const Interval& time) {
    if (time.end - time.begin >= least) {
      times.push_back(time);
    }
  });
  return times;
}

std::vector<Interval> Standstills::failures_within(const std::vector<Interval>& spans,
                                                   Micros least) const {
  std::vector<Interval> failures = each_within(spans, least);
  for (const Interval& asked : asked_within(spans)) {
    if (good_.first_from(asked.begin) > asked.end) {
      failures.push_back({asked.begin, asked.end + open_.precision()});
    }
  }
  return united(std::move(failures));
}

std::vector<Interval> Standstills::asked_within(const std::vector<Interval>& spans) const {
  std::vector<Interval> asked;
  for (const Interval& span : spans) {
    const Micros first = open_.first_from(span.begin);
    bool still_waits = false;  // a client still waits for an operation that never ended
    for (Micros at = first; at <= span.end; at = open_.first_from(at + open_.precision())) {
      if (at == first || (at - asked.back().end >= outage_min && !still_waits)) {
        asked.push_back({at, at});
      }
      asked.back().end = at;
      still_waits = never_ended_.first_from(at) <= at || (still_waits && good_.first_from(at) > at);
    }
  }
  return asked;
}

// --- the series ----------------------------------------------------------------------------------

void Series::add(Micros at, bool write, bool good, std::uint64_t latency_ns) {
  Bucket& bucket = buckets_[floor_divided(at, width_)];
  if (!good) {
    ++bucket.refused;
  } else {
    ++(write ? bucket.writes : bucket.reads);
    bucket.latency_max_ns = std::max(bucket.latency_max_ns, latency_ns);
    ++bucket.latencies[step_of(latency_ns)];
  }
  while (buckets_.size() > buckets_max) {
    widen();
  }
}

void Series::widen() {
  width_ *= 2;
  for (const auto& [number, bucket] : std::exchange(buckets_, {})) {
    Bucket& into = buckets_[floor_divided(number, 2)];
    into.reads += bucket.reads;
    into.writes += bucket.writes;
    into.refused += bucket.refused;
    into.latency_max_ns = std::max(into.latency_max_ns, bucket.latency_max_ns);
    std::ranges::transform(into.latencies, bucket.latencies, into.latencies.begin(), std::plus{});
  }
}

Series Series::fitted(Micros length, std::int64_t most) const {
  Series copy = *this;
  while (length / copy.width_ > most) {
    copy.widen();
  }
  return copy;
}

double Series::quantile_us(const Bucket& bucket, double share) {
  const auto all = static_cast<double>(bucket.reads + bucket.writes);
  double seen = 0;
  for (std::size_t i = 0; i < latency_steps; ++i) {
    seen += bucket.latencies[i];
    if (bucket.latencies[i] > 0 && seen >= share * all) {
      return std::exp2((static_cast<double>(i) + 0.5) / 3);
    }
  }
  return 0;
}

// --- all statistics together ---------------------------------------------------------------------

void OperationStats::add(const Finished& operation, std::size_t source) {
  const bool write = changes_something(operation.verb);
  const bool good = is_good(operation.status);
  const Micros end = operation.end.value_or(operation.call);
  const auto& asked = sources_[source];
  if (asked && (operation.call > asked->end + idle_min || end < asked->begin - idle_min)) {
    source = sources_.size();
    begin_source();
  }
  const Interval before = sources_[source].value_or(Interval{operation.call, end});
  sources_[source] = Interval{std::min(before.begin, operation.call), std::max(before.end, end)};
  ++asked_;
  ++by_status_[std::to_underlying(operation.status)];
  series_.add(end, write, good, operation.latency_ns);
  all_.add(operation, good);
  (write ? writes_ : reads_).add(operation, good);
  if (good) {
    (write ? write_latency_ : read_latency_)
        .record(load::Histogram::Nanoseconds{operation.latency_ns});
  }
  if (write && (!good || operation.status == Status::ok)) {
    changes_.add(operation, good);
  }
  if (write) {
    ++writes_asked_;
    sample_write(operation);
  }
  if (operation.status == Status::ok && write) {
    first_written_ = std::min(first_written_, end);
  } else if (operation.status == Status::ok && operation.verb == Verb::get) {
    last_found_ = std::max(last_found_, operation.call);
  }
}

/// Adds a write to the sample that later shows whether the cluster could write during a fault. Two
/// kinds of writes can't show that, and are skipped: a write that changed nothing, because one
/// replica may answer it alone, and a write that reached no server.
void OperationStats::sample_write(const Finished& operation) {
  const bool is_informative = operation.reached_a_server && operation.status != Status::not_found &&
                              operation.status != Status::conflict &&
                              operation.status != Status::bad_request;
  if (!is_informative || writes_asked_ % one_write_in_ != 0) {
    return;
  }
  sampled_writes_.push_back({.when = {operation.call, operation.end.value_or(INT64_MAX)},
                             .acknowledged = operation.status == Status::ok,
                             .node = operation.node});
  if (sampled_writes_.size() >= sampled_writes_max) {
    one_write_in_ *= 2;
    sampled_writes_ = sampled_writes_ | std::views::stride(2) | std::ranges::to<std::vector>();
  }
}

/// A restarted replica serves requests a moment before the log says that it is back. So a write
/// that was acknowledged just before the logged end of an outage does not count as made during the
/// outage.
std::vector<WritesMeanwhile> OperationStats::writes_during(
    const std::vector<Interval>& times, const std::vector<std::vector<Interval>>& ignored) const {
  const auto call_of = [](const SampledWrite& write) { return write.when.begin; };
  std::vector<SampledWrite> writes = sampled_writes_;
  std::erase_if(writes, [&ignored](const SampledWrite& write) {
    return write.node < ignored.size() &&
           covers(ignored[write.node], {write.when.begin, write.when.begin});
  });
  std::ranges::sort(writes, {}, call_of);
  std::vector<WritesMeanwhile> found;
  for (const Interval& time : times) {
    const Micros margin = std::min(outage_min, time.end / 4 - time.begin / 4);
    WritesMeanwhile& meanwhile = found.emplace_back(WritesMeanwhile::none_tried);
    for (auto write = std::ranges::lower_bound(writes, time.begin, {}, call_of);
         write != writes.end() && write->when.begin < time.end - margin; ++write) {
      if (write->acknowledged && write->when.end < time.end - margin) {
        meanwhile = WritesMeanwhile::acknowledged;
        break;
      }
      const bool waited = write->when.end >= time.end;
      meanwhile = !write->acknowledged || waited ? WritesMeanwhile::failed : meanwhile;
    }
  }
  return found;
}

std::uint64_t OperationStats::sampled_acknowledgements(const Interval& time) const {
  return static_cast<std::uint64_t>(
      std::ranges::count_if(sampled_writes_, [&time](const SampledWrite& write) {
        return write.acknowledged && write.when.end > time.begin && write.when.end <= time.end;
      }));
}

std::vector<Interval> OperationStats::spans() const {
  std::vector<Interval> spans;
  for (const std::optional<Interval>& source : sources_) {
    source ? spans.push_back(*source) : void();
  }
  return merged(std::move(spans));
}

std::vector<Interval> OperationStats::served_spans() const {
  return without(spans(), switched_off_);
}

double OperationStats::per_second(std::uint64_t count) const {
  const Micros length = total_length(spans());
  return length > 0 ? static_cast<double>(count) / (static_cast<double>(length) * 1e-6) : 0;
}

Micros OperationStats::longest_stall() const {
  return all_.longest_within(served_spans());
}

std::optional<Micros> OperationStats::without_writes() const {
  if (writes_asked_ == 0) {
    return std::nullopt;
  }
  const std::vector<Interval> served = served_spans();
  return total_length(
      union_of(writes_.each_within(served, outage_min), changes_.each_within(served, outage_min)));
}

std::optional<Micros> OperationStats::without_reads() const {
  return asked_ > writes_asked_
             ? std::optional{total_length(reads_.each_within(served_spans(), outage_min))}
             : std::nullopt;
}

std::vector<Interval> OperationStats::write_outages() const {
  const Micros least = drawn_outage_min_of(write_latency_);
  return union_of(writes_.failures_within(spans(), least), changes_.each_within(spans(), least));
}

std::vector<Interval> OperationStats::read_outages() const {
  return reads_.failures_within(spans(), drawn_outage_min_of(read_latency_));
}

}  // namespace kv::logs
