#include "common/replica/loop/snapshot_taker.h"

#include <algorithm>
#include <utility>

#include "common/wire/logfmt.h"

namespace kv::host {

SnapshotTaker::SnapshotTaker(Replica& replica, storage::Journal& journal,
                             storage::SnapshotWriter& writer, LoopEnvironment& environment,
                             Options options)
    : replica_(replica),
      journal_(journal),
      writer_(writer),
      environment_(environment),
      options_(std::move(options)) {}

void SnapshotTaker::advance(Instant now, bool may_begin) {
  if (stage_ == Stage::idle && may_begin && now >= not_before_ && wanted()) {
    return begin(now);
  }
  if (adds_chunk()) {
    pull_chunk();
  }
  // The snapshot waits for the records that it covers. Otherwise a crash could leave a journal that
  // ends before the snapshot.
  if (stage_ == Stage::awaiting_records && journal_.durable_records() >= record_) {
    writer_.finish();
    stage_ = Stage::finishing;
  }
  // Don't look at the writer's outcome while chunks are still being taken from the Replica. Even if
  // the writer has failed, the Replica must hand over all chunks of a snapshot that it has begun.
  const auto outcome = idle() || stage_ == Stage::pulling ? std::nullopt : writer_.outcome();
  if (outcome && takes_snapshot()) {
    end(now, *outcome);
  } else if (outcome) {
    end_drop(now, *outcome);
  }
}

Instant SnapshotTaker::due(Instant now, bool may_begin) const {
  if (adds_chunk()) {
    return now;
  }
  return stage_ == Stage::idle && may_begin && wanted() ? not_before_ : never;
}

JournalGrowth SnapshotTaker::growth() const {
  return {.disk_bytes = journal_.bytes_written() - disk_bytes_before_,
          .record_bytes = record_bytes_,
          .batches = journal_.syncs() - batches_before_,
          .snapshot_bytes = snapshot_bytes_};
}

void SnapshotTaker::begin(Instant now) {
  check(idle());  // a Replica has one open snapshot at most
  if (!replica_.begin_snapshot()) {
    return defer(now);
  }
  stage_ = Stage::pulling;
  record_ = journal_.next_record();
  disk_bytes_before_ = journal_.bytes_written();
  batches_before_ = journal_.syncs();
  record_bytes_ = snapshot_bytes_ = 0;
  deferred_since_.reset();
  is_wanted_ = is_in_doubt_ = false;
  writer_.begin(record_, expected_bytes_);
}

void SnapshotTaker::defer(Instant now) {
  environment_.on_snapshot(SnapshotEvent::deferred);
  not_before_ = now + options_.ask_again;
  const Instant since = deferred_since_.value_or(now);
  const bool late = now - since >= options_.late;
  deferred_since_ = late ? now : since;
  if (late) {
    environment_.log_event(Level::warn,
                           wire::LogFields{}
                               .add(wire::Event::snapshot_late)
                               .add("bytes", growth().disk_bytes)
                               .add("why",
                                    "a snapshot is due, but the protocol can't begin it yet, so "
                                    "the journal keeps growing. If this lasts, look for a "
                                    "replica or a role that is down: `quintet ctl status`")
                               .text());
  }
}

void SnapshotTaker::pull_chunk() {
  Bytes chunk = replica_.next_snapshot_piece();
  if (chunk.empty()) {
    stage_ = Stage::awaiting_records;
    return;
  }
  count_chunk(chunk);
  writer_.add(std::move(chunk));
}

void SnapshotTaker::end(Instant now, const Result<>& outcome) {
  stage_ = Stage::idle;
  failed_ = !outcome;
  refusals_ = failed_ && storage::is_full(outcome.error().code) ? refusals_ + 1 : 0;
  if (failed_) {
    not_before_ = now + (options_.is_due ? options_.retry : double_pause(snapshot_pause_));
  } else {
    snapshot_pause_ = {};
    environment_.on_snapshot(SnapshotEvent::taken);
  }
  // One snapshot may fail for lack of space that the disk had reported as free. The DiskKeeper then
  // frees space, and tries again. So that failure is not logged as an error.
  const bool is_usual = refusals_ == 1 && !options_.is_due;
  environment_.log_event(failed_ && !is_usual ? Level::error : Level::info,
                         wire::LogFields{}
                             .add(failed_ ? wire::Event::no_snapshot : wire::Event::snapshot)
                             .add("record", record_)
                             .add("why", failed_ ? outcome.error().message : "done")
                             .text());
}

void SnapshotTaker::drop() {
  check(idle());
  stage_ = Stage::dropping;
  writer_.drop();
}

void SnapshotTaker::end_drop(Instant now, const Result<>& outcome) {
  stage_ = Stage::idle;
  is_in_doubt_ = writer_.files().is_in_doubt();
  const auto log_why = [this](Level level, wire::Event event, std::string_view why) {
    environment_.log_event(level, wire::LogFields{}.add(event).add("why", why).text());
  };
  if (!outcome) {
    drops_from_ = now + double_pause(drop_pause_);
    return log_why(Level::error, wire::Event::snapshot_kept, outcome.error().message);
  }
  drop_pause_ = {};
  if (is_in_doubt_) {
    return log_why(
        Level::warn, wire::Event::snapshot_dropped,
        "a snapshot was damaged or unreadable, so it was dropped. The remaining files hold "
        "all its data, but check the disk");
  }
  log_why(
      Level::info, wire::Event::spare_copy_dropped,
      "disk space is short, so the older snapshot and journal were removed; the newest snapshot "
      "is intact");
}

/// The pause doubles with each failure in a row.
Duration SnapshotTaker::double_pause(Duration& pause) const {
  pause = std::clamp(2 * pause, options_.retry / 64, options_.retry);
  return pause;
}

}  // namespace kv::host
