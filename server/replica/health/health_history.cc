#include "server/replica/health/health_history.h"

#include <algorithm>

namespace kv::server {

void HealthHistory::look(Instant now, const Counts& counts) {
  if (was_paused(now)) {
    awake_since_ = disk_progress_at_ = now;
    good_probe_at_ = round_trip_at_ = std::nullopt;
  }
  looked_at_ = now;
  if (counts.served > counts_.served && good_probe_at_ &&
      now - *good_probe_at_ < answers_count_for) {
    round_trip_at_ = now;
  }
  if (!counts.records_wait || !counts_.records_wait ||
      counts.durable_records != counts_.durable_records) {
    disk_progress_at_ = now;
  }
  counts_ = {std::max(counts.served, counts_.served), counts.durable_records, counts.records_wait};
}

bool HealthHistory::begin_probe(Instant now) {
  const bool succeed = good_probe_at_ && !probe_failure_;
  if (probes_open_ >= probes_open_max || (succeed && now - probe_sent_at_ < probe_interval)) {
    return false;
  }
  ++probes_open_;
  probe_sent_at_ = now;
  return true;
}

void HealthHistory::on_probe(Instant now, Instant sent, const Reply& reply) {
  --probes_open_;
  // Ignore a probe that was sent before a pause. Its confirmation may have waited in a socket for
  // the whole pause.
  if (sent < awake_since_ || was_paused(now)) {
    return;
  }
  if (reply.status >= Status::aborted) {
    probe_failure_ = {reply.why.empty() ? std::string{name_of(reply.status)} : reply.why,
                      reply.reason};
    return;
  }
  probe_failure_.reset();
  good_probe_at_ = round_trip_at_ = now;
}

HealthHistory::Summary HealthHistory::summary(Instant now) const {
  if (was_paused(now)) {
    return {.awake_since = now};
  }
  return {.awake_since = awake_since_,
          .round_trip_at = round_trip_at_,
          .disk_stall = counts_.records_wait ? now - disk_progress_at_ : Duration{},
          .probe_failure = probe_failure_};
}

}  // namespace kv::server
