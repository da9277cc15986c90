// Statistics over many operations: how they ended, how long they took, and when nothing succeeded.
//
// Memory is bounded for any input. Times are kept as one bit for each millisecond, and latencies as
// a histogram. The series over time has a fixed number of buckets, which get wider as needed.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/kv/command.h"
#include "tools/load/histogram/load_histogram.h"
#include "tools/logs/files/log_time.h"

namespace kv::logs {

/// A set of times with a precision of one millisecond. In runs of more than about 18 hours, the
/// precision becomes 2 ms, then 4 ms, and so on.
class Moments {
 public:
  void add(Micros at) { add({at, at}); }
  /// Adds all times of the interval.
  void add(const Interval& interval);

  /// Returns the earliest time from `at` on, rounded down to the precision, or INT64_MAX if there
  /// is none.
  Micros first_from(Micros at) const;
  Micros precision() const { return width_; }

 private:
  static constexpr std::size_t chunks_max = 1000;
  static constexpr std::int64_t chunk_moments = 65'536;
  using Chunk = std::array<std::uint64_t, chunk_moments / 64>;

  void set(std::int64_t moment, std::uint64_t bits = 1);
  void widen();

  Micros width_ = 1000;  // the time that one bit stands for
  std::map<std::int64_t, Chunk> chunks_;
  /// The last interval added, rounded outwards to the precision. The next interval often lies
  /// inside this one, and then needs no work.
  Interval added_{1, 0};
};

/// Counts and latencies over time, in at most buckets_max buckets of the same width.
class Series {
 public:
  static constexpr std::size_t buckets_max = 1200;
  static constexpr Micros width_min = 50'000;
  static constexpr std::size_t latency_steps = 72;  // three steps for each doubling, from 1 us on

  struct Bucket {
    std::uint32_t reads = 0;
    std::uint32_t writes = 0;
    std::uint32_t refused = 0;  // operations that were rejected, or whose outcome is unknown
    std::uint64_t latency_max_ns = 0;
    std::array<std::uint32_t, latency_steps> latencies{};
  };

  /// Counts one operation in the bucket of time `at`. `latency_ns` is used only if the operation
  /// succeeded (`good`).
  void add(Micros at, bool write, bool good, std::uint64_t latency_ns);

  /// Returns a copy whose buckets are wide enough that a time of `length` spans at most `most`
  /// buckets, counting the empty ones.
  Series fitted(Micros length, std::int64_t most) const;

  Micros width() const { return width_; }
  /// The buckets by number. The time `at` falls into the bucket with the number at / width().
  const std::map<std::int64_t, Bucket>& buckets() const { return buckets_; }

  /// Returns a latency quantile of the bucket, with an error of about 12 %, or 0 if the bucket has
  /// no successful operation.
  static double quantile_us(const Bucket& bucket, double share);

 private:
  void widen();

  Micros width_ = width_min;
  std::map<std::int64_t, Bucket> buckets_;
};

/// Whether the store has executed the operation: the status is `ok`, `not_found` or `conflict`.
constexpr bool is_good(Status status) {
  return status <= Status::conflict;
}

struct Finished {
  Verb verb = Verb::get;
  Status status = Status::unknown;
  Micros call = 0;
  std::optional<Micros> end;  // empty if the operation never ended
  std::uint64_t latency_ns = 0;
  bool reached_a_server = true;  // false: the client gave up, or could not send
  std::uint32_t node = 0;        // the node that the client asked; 0: not known
};

/// Finds the standstills: the times in which a client waited and no operation succeeded. A
/// standstill lasts from a request until the next success. A short pause between failed requests
/// counts as waiting too.
class Standstills {
 public:
  /// Standstills shorter than this are left out of the total time without service. A pause between
  /// a client's requests that is shorter than this counts as waiting.
  static constexpr Micros outage_min = 250'000;
  /// If an operation lasts longer than this (an hour), only its last hour counts as waiting.
  static constexpr Micros open_max = 3'600'000'000;

  void add(const Finished& operation, bool good);
  /// Returns the length of the longest standstill within `spans`, which must be sorted.
  Micros longest_within(const std::vector<Interval>& spans) const;
  /// Returns each standstill within `spans` that lasts at least `least`. If two standstills touch,
  /// a single success lies between them.
  std::vector<Interval> each_within(const std::vector<Interval>& spans, Micros least) const;
  /// Returns the standstills that each_within() finds, and also the times of isolated failed
  /// requests, however quickly they failed.
  std::vector<Interval> failures_within(const std::vector<Interval>& spans, Micros least) const;
  /// Returns the times in `spans` in which clients waited, or paused for less than `outage_min`.
  std::vector<Interval> asked_within(const std::vector<Interval>& spans) const;

 private:
  template <typename Take>
  void visit(const std::vector<Interval>& spans, const Micros& least, Take take) const;
  template <typename Take>
  void visit_gap(const Interval& gap, Take take) const;

  Moments good_;
  Moments open_;
  Moments never_ended_;  // the request times of operations whose end is unknown
};

/// Whether writes succeeded while a replica or link was down.
enum class WritesMeanwhile : std::uint8_t { none_tried, failed, acknowledged };

class OperationStats {
 public:
  static constexpr Micros outage_min = Standstills::outage_min;
  /// The report's chart draws only outages that last at least this long.
  static constexpr Micros drawn_outage_min = Series::width_min;
  /// When the sample of writes reaches this size, every second write is dropped from it.
  static constexpr std::size_t sampled_writes_max = 100'000;

  static constexpr std::size_t statuses = static_cast<std::size_t>(last_of(Status{})) + 1;

  /// If a source of operations (such as a client's log) has no request for this long, its clients
  /// count as idle. Such a pause then lowers no rate, and is no part of an outage.
  static constexpr Micros idle_min = 10'000'000;

  /// Starts a new source of operations, for example another file.
  void begin_source() { sources_.emplace_back(); }
  /// The number of the current source.
  std::size_t source() const { return sources_.size() - 1; }

  void add(const Finished& operation) { add(operation, source()); }
  void add(const Finished& operation, std::size_t source);

  /// Sets the sorted times in which the servers were stopped on purpose. These times do not count
  /// as outages.
  void switch_off(std::vector<Interval> times) { switched_off_ = std::move(times); }

  std::uint64_t asked() const { return asked_; }
  std::uint64_t writes_asked() const { return writes_asked_; }
  std::uint64_t of(Status status) const { return by_status_[std::to_underlying(status)]; }
  std::uint64_t answered() const {  // operations that the store executed
    return of(Status::ok) + of(Status::not_found) + of(Status::conflict);
  }
  std::uint64_t writes_answered() const { return write_latency_.count(); }
  const load::Histogram& read_latency() const { return read_latency_; }
  const load::Histogram& write_latency() const { return write_latency_; }
  const Series& series() const { return series_; }

  /// Returns the times in which clients were sending requests, sorted and without overlaps.
  std::vector<Interval> spans() const;
  /// Like spans(), but without the times in which the servers were switched off.
  std::vector<Interval> served_spans() const;
  /// Divides `count` by the total length of spans(), in seconds.
  double per_second(std::uint64_t count) const;
  const Standstills& writes() const { return writes_; }
  const Standstills& reads() const { return reads_; }

  /// The longest time without a successful operation while a client waited: see Standstills.
  Micros longest_stall() const;
  /// These two methods add up the standstills that lasted at least 0.25 s: the first for writes,
  /// and the second for reads. The result is empty if there were no requests of that kind.
  std::optional<Micros> without_writes() const;
  std::optional<Micros> without_reads() const;
  /// Returns the sorted times in which clients waited and no write (or no read) succeeded, for the
  /// chart. The times include all outages that without_writes() and without_reads() count, and
  /// shorter waits that are far above the usual latency.
  std::vector<Interval> write_outages() const;
  std::vector<Interval> read_outages() const;
  /// Returns how many writes were acknowledged after `time.begin`, until `time.end`. In a run with
  /// more than `sampled_writes_max` writes, only an evenly spaced sample is counted. So the result
  /// may be too low, and only the ratio of two results is meaningful.
  std::uint64_t sampled_acknowledgements(const Interval& time) const;
  /// Returns for each of `times` whether writes succeeded during it. `ignored` holds sorted times
  /// for each node: a write that was sent to the node at such a time does not count.
  std::vector<WritesMeanwhile> writes_during(
      const std::vector<Interval>& times,
      const std::vector<std::vector<Interval>>& ignored = {}) const;
  /// Whether a write was acknowledged before the time `at`, and a read found a value after `at`.
  bool reads_back_across(Micros at) const { return first_written_ <= at && at <= last_found_; }

 private:
  struct SampledWrite {
    Interval when;
    bool acknowledged = false;
    std::uint32_t node = 0;
  };

  void sample_write(const Finished& operation);

  std::uint64_t asked_ = 0;
  std::uint64_t writes_asked_ = 0;
  std::array<std::uint64_t, statuses> by_status_{};
  load::Histogram read_latency_;
  load::Histogram write_latency_;
  Series series_;
  Standstills all_;
  Standstills writes_;
  /// The standstills of writes, ignoring writes that were answered `not_found` or `conflict`. A 2PC
  /// replica can give these answers alone, even while the cluster can't write. So such an answer
  /// must not count as the end of an outage.
  Standstills changes_;
  Standstills reads_;
  std::vector<SampledWrite> sampled_writes_;
  std::uint64_t one_write_in_ = 1;
  Micros first_written_ = INT64_MAX;
  Micros last_found_ = INT64_MIN;
  std::vector<Interval> switched_off_;
  /// For each source of operations, the time in which it sent requests; empty until its first
  /// request.
  std::vector<std::optional<Interval>> sources_ = {std::nullopt};
};

}  // namespace kv::logs
