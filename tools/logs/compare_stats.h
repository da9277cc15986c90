// Statistics over many operations: how they ended, how long they took, and when nothing succeeded.
//
// Memory is limited for any input. Times are kept as bits for each millisecond, latencies as a
// histogram, and the series over time in a fixed number of buckets, which get wider as needed.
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

/// The times at which something happened, with a precision of one millisecond; in runs of more than
/// about 18 hours two, four …
class Moments {
 public:
  void add(Micros at) { add({at, at}); }

  /// All times of the interval.
  void add(const Interval& interval);

  /// The earliest time from `at` on, rounded down to the precision; INT64_MAX if there is none.
  Micros first_from(Micros at) const;
  Micros precision() const { return width_; }

 private:
  static constexpr std::size_t chunks_max = 1000;
  static constexpr std::int64_t chunk_moments = 65'536;
  using Chunk = std::array<std::uint64_t, chunk_moments / 64>;

  template <typename Take>
  static void each_bit(const Chunk& chunk, Take take);
  void set(std::int64_t moment, std::uint64_t bits = 1);
  void make_room(Micros at);
  void widen();

  Micros width_ = 1000;  // of one bit
  std::map<std::int64_t, Chunk> chunks_;
  Interval added_{1, 0};  // what was added last, since the next times are mostly the same
  std::int64_t last_number_ = 0;
  Chunk* last_ = nullptr;  // the chunk that was used last, since the next time is mostly close
};

/// Counts and latencies over time, in at most buckets_max buckets of the same width.
class Series {
 public:
  static constexpr std::size_t buckets_max = 1200;
  static constexpr Micros width_least = 50'000;
  static constexpr std::size_t latency_steps = 72;  // three for each doubling, from 1 us on

  struct Bucket {
    std::uint32_t reads = 0;
    std::uint32_t writes = 0;
    std::uint32_t refused = 0;  // certainly not executed, or unknown
    std::uint64_t latency_max_ns = 0;
    std::array<std::uint32_t, latency_steps> latencies{};
  };

  /// `latency_ns` only counts for successful operations.
  void add(Micros at, bool write, bool good, std::uint64_t latency_ns);

  /// A copy with wider buckets, if a time of `length` would have more than `most`, empty ones too.
  Series fitted(Micros length, std::int64_t most) const;

  Micros width() const { return width_; }
  const std::map<std::int64_t, Bucket>& buckets() const { return buckets_; }  // index: at / width()

  /// With an error of about an eighth; zero if there are no values.
  static double quantile_us(const Bucket& bucket, double share);

 private:
  void widen();

  Micros width_ = width_least;
  std::map<std::int64_t, Bucket> buckets_;
  std::int64_t last_number_ = 0;
  Bucket* last_ = nullptr;
};

/// Whether the store has executed the operation: it was successful, or found nothing, or another
/// value.
constexpr bool is_good(Status status) {
  return status <= Status::conflict;
}

struct Finished {
  Verb verb = Verb::get;
  Status status = Status::unknown;
  Micros call = 0;
  std::optional<Micros> end;  // nothing: no end
  std::uint64_t latency_ns = 0;
  bool reached_a_server = true;  // false: the client gave up, or could not send
  std::uint32_t node = 0;        // that the client asked; 0: not known
};

/// When requests were open, and when one succeeded. Service stands still only while a client waits
/// for it: from a request until the next success. Pauses between failed requests count if they are
/// short.
class Standstills {
 public:
  /// Shorter times without service are not added up, and shorter pauses of clients are waiting.
  static constexpr Micros outage_least = 250'000;
  /// Of a longer operation only the end counts.
  static constexpr Micros open_max = 3'600'000'000;

  void add(const Finished& operation, bool good);
  /// Within these spans, which are sorted.
  Micros longest_within(const std::vector<Interval>& spans) const;
  /// The single standstills of at least `least` within these spans. Two that touch have one success
  /// between them.
  std::vector<Interval> each_within(const std::vector<Interval>& spans, Micros least) const;
  /// The same, and also the requests that failed alone, however quickly. A pause between two
  /// failures belongs to them.
  std::vector<Interval> failures_within(const std::vector<Interval>& spans, Micros least) const;
  /// When clients were waiting in that span, or paused for less than outage_least.
  std::vector<Interval> asked_within(const Interval& span) const;

 private:
  template <typename Take>
  void visit(const std::vector<Interval>& spans, const Micros& least, Take take) const;
  template <typename Take>
  void visit_gap(const Interval& gap, Take take) const;

  Moments good_;
  Moments open_;
  Moments never_ended_;  // their calls: the client waited for a time that is not known
};

/// Whether writes succeeded while something was down.
enum class WritesMeanwhile : std::uint8_t { none_tried, failed, acknowledged };

class OperationStats {
 public:
  static constexpr Micros outage_least = Standstills::outage_least;
  /// The chart shows no shorter outage.
  static constexpr Micros drawn_outage_least = Series::width_least;
  /// If there are more writes, every second one is dropped from the sample, repeatedly.
  static constexpr std::size_t sampled_writes_max = 100'000;

  static constexpr std::size_t statuses = static_cast<std::size_t>(last_of(Status{})) + 1;

  /// A source without requests for so long is idle, so nobody waits.
  static constexpr Micros idle_least = 10'000'000;

  /// The next operations come from another source, for example another file.
  void begin_source() { sources_.emplace_back(); }
  /// The number of the current source.
  std::size_t source() const { return sources_.size() - 1; }

  void add(const Finished& operation) { add(operation, source()); }
  void add(const Finished& operation, std::size_t source);

  /// In these times, which are sorted, the servers were stopped on purpose. That is no outage.
  void switch_off(std::vector<Interval> times) { switched_off_ = std::move(times); }

  std::uint64_t asked() const { return asked_; }
  std::uint64_t writes_asked() const { return writes_asked_; }
  std::uint64_t of(Status status) const { return by_status_[static_cast<std::size_t>(status)]; }
  std::uint64_t answered() const {  // successful, or not found
    return of(Status::ok) + of(Status::not_found) + of(Status::conflict);
  }
  std::uint64_t writes_answered() const { return write_latency_.count(); }
  load::Histogram latency() const;
  const load::Histogram& read_latency() const { return read_latency_; }
  const load::Histogram& write_latency() const { return write_latency_; }
  const Series& series() const { return series_; }

  /// When clients were sending requests: sorted, without overlaps.
  std::vector<Interval> spans() const;
  /// The same without the times in which the servers were switched off.
  std::vector<Interval> served_spans() const;
  /// For each second of the spans.
  double per_second(std::uint64_t count) const;
  double per_second() const { return per_second(answered()); }
  const Standstills& writes() const { return writes_; }
  const Standstills& reads() const { return reads_; }

  /// The longest time without a successful operation while a client waited: see Standstills.
  Micros longest_stall() const;
  /// The sum of all such times of at least 0.25 s. Nothing if there were no such requests.
  std::optional<Micros> without_writes() const;
  std::optional<Micros> without_reads() const;
  /// For the chart: when clients waited in vain. Sorted. It has all outages that the sums count,
  /// and shorter ones that are far above the usual latency.
  std::vector<Interval> write_outages() const;
  std::vector<Interval> read_outages() const;
  /// How many writes were acknowledged after `time.begin`, until `time.end`. Above
  /// sampled_writes_max it counts a sample, so only the ratio of two counts has a meaning.
  std::uint64_t sampled_acknowledgements(const Interval& time) const;
  /// For each of these times. `ignored` has sorted times for each node; a write that is sent to the
  /// node then does not count.
  std::vector<WritesMeanwhile> writes_during(
      const std::vector<Interval>& times,
      const std::vector<std::vector<Interval>>& ignored = {}) const;
  /// Whether a write was acknowledged before that time, and a read found a value after it.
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
  /// Without the answers `not_found` and `conflict`. A replica of 2PC gives these alone, so they
  /// don't end an outage.
  Standstills changes_;
  Standstills reads_;
  std::vector<SampledWrite> sampled_writes_;
  std::uint64_t one_write_in_ = 1;
  Micros first_written_ = INT64_MAX;
  Micros last_found_ = INT64_MIN;
  std::vector<Interval> switched_off_;
  std::vector<std::optional<Interval>> sources_ = {std::nullopt};  // nothing: no requests so far
};

}  // namespace kv::logs
