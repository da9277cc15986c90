#include "common/storage/journal.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/core/check.h"

namespace kv::storage {
namespace {

std::size_t bytes_of_records(std::span<const Bytes> records) {
  std::size_t bytes = 0;
  for (const Bytes& record : records) {
    bytes += record.size();
  }
  return bytes;
}

/// Returns how many bytes a new segment of this length has for batches.
std::uint64_t usable_bytes(std::uint64_t bytes) {
  return bytes - 2 * wire::journal_unit_bytes;
}

}  // namespace

Journal::Journal(JournalFiles files, Limits limits, DiskDriver& driver)
    : limits_(limits),
      driver_(driver),
      files_(std::move(files)),
      spare_bytes_(files_.sizes().bytes_after(files_.segments().back().header.bytes)),
      plan_{.segment_bytes = files_.sizes().bytes_max(),
            .reusable_bytes_max = files_.sizes().bytes_max()} {}

Result<JournalFiles::Recovery> Journal::recover(std::uint64_t from,
                                                const JournalFiles::OnRecord& on_record) {
  check(!recovered_);
  auto recovery = files_.recover(from, on_record);
  if (recovery) {
    {
      const DiskDriver::Guard guard{driver_};
      recovered_ = true;
      bytes_written_ = recovery->bytes;
      publish_position_locked();
      next_record_ = durable_;
    }
    driver_.wake(DiskJob::segments);
  }
  return recovery;
}

Result<> Journal::read(std::uint64_t from, const JournalFiles::OnRecord& on_record) {
  JournalFiles::Range range;
  SegmentList segments;
  {
    const DiskDriver::Guard guard{driver_};
    check(!being_read_ && from <= durable_);
    range = {.from = from, .until = durable_, .last_bytes = used_bytes_};
    segments = files_.segments();
    being_read_ = true;
  }
  Result<> done = files_.read(segments, range, on_record);
  {
    const DiskDriver::Guard guard{driver_};
    being_read_ = false;
    free_old_locked();
  }
  driver_.wake(DiskJob::segments);
  return done;
}

void Journal::append(std::vector<Bytes>& records) {
  if (records.empty()) {
    return;
  }
  const std::size_t bytes = bytes_of_records(records);
  std::vector<Bytes> written;
  bool wake = false;
  {
    const DiskDriver::Guard guard{driver_};
    check(!records_end_);
    pending_bytes_ += bytes;
    next_record_ += records.size();
    if (queue_.empty()) {
      queue_.swap(records);
    } else {
      std::ranges::move(records, std::back_inserter(queue_));
    }
    written.swap(written_);
    wake = std::exchange(writer_idles_, false);
  }
  if (wake) {
    driver_.wake(DiskJob::records);
  }
  records.clear();
}

void Journal::truncate_before(std::uint64_t record) {
  {
    const DiskDriver::Guard guard{driver_};
    unneeded_ = std::max(unneeded_, record);
    free_old_locked();
  }
  driver_.wake(DiskJob::segments);
}

/// A freed segment is soon overwritten, so no one may be reading it.
void Journal::free_old_locked() {
  if (!being_read_) {
    std::ranges::move(files_.segments().take_before(unneeded_), std::back_inserter(freed_));
  }
}

std::uint64_t Journal::first_record() const {
  const DiskDriver::Guard guard{driver_};
  return files_.segments().first_record();
}

// --- space ---------------------------------------------------------------------------------------

/// Returns a lower bound of the reserved space that is left. Pending records need at most two
/// batches, and each batch adds the headers of its blocks and padding.
std::uint64_t Journal::space_left_locked() const {
  const std::uint64_t reserved =
      (next_segment_bytes_ > 0 ? usable_bytes(next_segment_bytes_) : bytes_left_) +
      (spare_ ? usable_bytes(spare_bytes_) : 0);
  const std::uint64_t cost =
      pending_bytes_ == 0 ? 0 : 2 * (pending_bytes_ + wire::journal_unit_bytes);
  return reserved - std::min(reserved, cost);
}

Journal::Space Journal::space() const {
  const DiskDriver::Guard guard{driver_};
  const std::uint64_t left = space_left_locked();
  const bool tight = left < std::min(limits_.segment_bytes / 4, plan_.reserve_bytes);
  const bool lacks_spare = no_spare_ || quota_denies_spare_locked();
  const auto will_end = [this](std::error_code error) {
    return plan_.space_comes && (!error || is_full(error));
  };
  const bool is_stuck = lacks_spare && !will_end(no_spare_);
  if ((no_write_ && !will_end(no_write_)) || (is_stuck && tight && writer_needs_spare_)) {
    return Space::none;
  }
  // When records become durable, some space looks free for a moment. So the disk counts as full
  // until there is a new spare.
  was_full_ = lacks_spare && (was_full_ || (is_stuck && tight));
  if (was_full_ || (is_paused_locked() && !plan_.space_comes)) {
    return Space::full;
  }
  // A small journal is always tight, so writes wait only below a quarter of a spare.
  awaits_spare_ = tight && (lacks_spare || left < spare_bytes_ / 4);
  const bool is_behind =
      pending_bytes_ >= limits_.queue_bytes_max || is_paused_locked() || no_write_;
  return awaits_spare_ || is_behind || plan_.trims ? Space::wait : Space::free;
}

bool Journal::lacks_space() const {
  const DiskDriver::Guard guard{driver_};
  return is_paused_locked() || is_full(no_write_) ||
         ((was_full_ || awaits_spare_) && (no_spare_ || quota_denies_spare_locked()));
}

bool Journal::is_refused_space() const {
  const DiskDriver::Guard guard{driver_};
  return is_full(no_write_) || is_full(no_spare_);
}

bool Journal::is_stalled() const {
  const DiskDriver::Guard guard{driver_};
  return is_full(no_write_) || (is_full(no_spare_) && writer_needs_spare_);
}

void Journal::end_segment() {
  const DiskDriver::Guard guard{driver_};
  wants_new_segment_ = spare_.has_value();
}

void Journal::pause_after(std::uint64_t bytes) {
  {
    const DiskDriver::Guard guard{driver_};
    const bool was_paused = is_paused_locked();
    pauses_after_ = bytes;
    if (!was_paused || is_paused_locked()) {
      return;
    }
  }
  driver_.wake(DiskJob::records);
}

/// Near the quota the queue stays short, because its records may become urgent, and exceed the
/// quota. Headers and padding can double their size.
bool Journal::backlogged() const {
  const DiskDriver::Guard guard{driver_};
  const std::uint64_t allowed = bytes_left_ + plan_.segment_bytes / 2;
  return pending_bytes_ >= limits_.queue_bytes_max ||
         (pending_bytes_ >= allowed &&
          (quota_denies_spare_locked() || pending_bytes_ >= allowed + quota_left_locked() / 2));
}

std::string Journal::why_no_space() const {
  const DiskDriver::Guard guard{driver_};
  const std::error_code error = no_write_ ? no_write_ : no_spare_;
  return !error || is_full(error) ? "the disk is full"
                                  : "the disk cannot be written: " + error.message();
}

// --- DiskJob::records ----------------------------------------------------------------------------

DiskStep Journal::write() {
  DiskStep step = take_batch();
  if (step == DiskStep::done && (ends_segment_ || !files_.writer().fits(batch_))) {
    step = begin_segment();
  }
  if (step != DiskStep::done) {
    return step;
  }
  const Result<> written = files_.writer().write(batch_);
  return written ? DiskStep::done : after_failure(written.error());
}

/// Takes as many records as fit into half the spare. A retry writes the same batch to the same
/// position, because any other batch could leave blocks of the failed one behind it.
DiskStep Journal::take_batch() {
  const DiskDriver::Guard guard{driver_};
  if (unsynced_.empty()) {
    taken_.swap(queue_);
    unsynced_ = taken_;
  }
  if (dead_ || unsynced_.empty()) {
    writer_idles_ = true;
    return dead_ || records_end_ ? DiskStep::ended : DiskStep::idle;
  }
  if (!batch_.empty()) {
    return DiskStep::done;
  }
  if (is_paused_locked() && durable_ >= plan_.urgent_records) {
    return DiskStep::idle;
  }
  ends_segment_ = std::exchange(wants_new_segment_, false) || ends_segment_locked();
  const std::uint64_t bytes_max =
      std::min<std::uint64_t>(wire::journal_batch_bytes_max, usable_bytes(spare_bytes_)) / 2;
  batch_ = next_batch(unsynced_, static_cast<std::size_t>(bytes_max));
  return DiskStep::done;
}

DiskStep Journal::begin_segment() {
  if (!next_segment_) {
    const DiskStep step = take_spare();
    if (!next_segment_) {
      ends_segment_ = false;
      return step;
    }
  }
  const auto begun = files_.writer().begin_segment(*next_segment_, batch_, [this] {
    const DiskDriver::Guard guard{driver_};
    ++segment_syncs_;  // the host sees it before any timeout, and with each heartbeat
  });
  if (!begun) {
    return after_failure(begun.error());
  }
  next_segment_.reset();
  ends_segment_ = false;
  const DiskDriver::Guard guard{driver_};
  next_segment_bytes_ = 0;
  ++usage_version_;
  files_.segments().add(*begun);
  publish_position_locked();
  return DiskStep::done;
}

/// If there is no spare, DiskJob::segments wakes this job later, or reports a full disk.
DiskStep Journal::take_spare() {
  {
    const DiskDriver::Guard guard{driver_};
    next_segment_ = std::exchange(spare_, std::nullopt);
    const bool has_asked = writer_needs_spare_;
    writer_needs_spare_ = !next_segment_ && !files_.writer().fits(batch_);
    if (next_segment_) {
      next_segment_bytes_ = segment_bytes_for(*next_segment_, batch_);
      spare_bytes_ = planned_spare_bytes_locked();
    } else if (!writer_needs_spare_) {
      return DiskStep::done;  // the plan has changed, so the long segment takes this batch too
    } else if (has_asked || !quota_denies_spare_locked()) {  // only at the quota does that job idle
      return records_end_ && no_spare_ ? DiskStep::ended : DiskStep::idle;
    }
  }
  driver_.wake(DiskJob::segments);
  return next_segment_ ? DiskStep::done : DiskStep::idle;
}

DiskStep Journal::sync() {
  SegmentWriter& segment = files_.writer();
  const std::uint64_t used_before = segment.used_bytes();
  if (const Result<> synced = segment.sync(); !synced) {
    return after_failure(synced.error());
  }
  on_synced();
  const std::size_t bytes = bytes_of_records(batch_);
  unsynced_ = unsynced_.subspan(std::exchange(batch_, {}).size());
  bool at_rest = false;
  {
    const DiskDriver::Guard guard{driver_};
    no_write_ = {};
    ++syncs_;
    bytes_written_ += segment.used_bytes() - used_before;
    check(bytes <= pending_bytes_);
    pending_bytes_ -= bytes;
    publish_position_locked();
    usage_version_ += files_.bookmark(segment.next_position()) ? 1 : 0;
    check(durable_ <= next_record_);  // only appended records become durable
    if (unsynced_.empty()) {
      written_.swap(taken_);
      at_rest = queue_.empty();
    }
  }
  if (unsynced_.empty()) {
    taken_.clear();
  }
  driver_.report_progress(at_rest);
  return DiskStep::done;
}

DiskStep Journal::after_failure(const Error& error) {
  if (!may_pass(error.code)) {
    return die(error);
  }
  bool is_new_error = false;
  {
    const DiskDriver::Guard guard{driver_};
    is_new_error = std::exchange(no_write_, error.code) != error.code;
  }
  if (is_new_error) {
    driver_.report_progress(false);
  }
  return locked(records_end_) ? DiskStep::ended : DiskStep::retry;
}

void Journal::publish_position_locked() {
  used_bytes_ = files_.writer().used_bytes();
  bytes_left_ = files_.writer().bytes_left();
  durable_ = files_.writer().synced_records();
}

// --- the end -------------------------------------------------------------------------------------

/// Reports the first error only.
DiskStep Journal::die(const Error& error) {
  {
    const DiskDriver::Guard guard{driver_};
    if (std::exchange(dead_, true)) {
      return DiskStep::ended;
    }
  }
  driver_.wake(DiskJob::records);  // that job may be waiting for a spare
  driver_.fail(error.message);
  return DiskStep::ended;
}

void Journal::end(DiskJob job) {
  bool is_urgent = false;
  {
    const DiskDriver::Guard guard{driver_};
    (job == DiskJob::records ? records_end_ : segments_end_) = true;
    is_urgent = job == DiskJob::records && needs_spare_urgently_locked();
  }
  if (is_urgent) {
    driver_.wake(DiskJob::segments);
  }
  driver_.wake(job);
}

/// A second call marks nothing.
void Journal::close_files() {
  if (std::exchange(recovered_, false) && !dead_ && pending_bytes_ == 0) {
    if (const Result<> marked = mark_orderly_stop(); !marked && !may_pass(marked.error().code)) {
      die(marked.error());
    }
  }
  files_.close();
}

/// An empty batch proves that the last one was acknowledged.
Result<> Journal::mark_orderly_stop() {
  SegmentWriter& segment = files_.writer();
  if (!segment.fits({})) {
    Result<Spare> spare =
        spare_ ? Result<Spare>{std::move(*spare_)} : files_.spares().make(spare_bytes_);
    if (!spare) {
      return spare.error();
    }
    if (const auto begun = segment.begin_segment(*spare, {}); !begun) {
      return begun.error();
    }
  }
  const Result<> written = segment.write({});
  return written ? segment.sync() : written;
}

}  // namespace kv::storage
