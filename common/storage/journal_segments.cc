// DiskJob::segments: makes spares, frees old segments, and keeps the journal within its plan.
#include <algorithm>
#include <utility>

#include "common/storage/journal.h"

namespace kv::storage {
namespace {

std::uint64_t whole_units_of(std::uint64_t bytes) {
  return bytes - bytes % wire::journal_unit_bytes;
}

/// Returns how much of `available` the next spare takes. The last spare that fits is the reserve
/// of the full disk, so the one before leaves enough for it. A little stays free for small files.
std::uint64_t share_of(std::uint64_t available, std::uint64_t reserve) {
  available -= std::min(available, reserve / 32);
  return whole_units_of(available < 2 * reserve ? available : available - reserve);
}

}  // namespace

// --- the plan ------------------------------------------------------------------------------------

void Journal::follow(JournalPlan plan) {
  const SegmentSizes& sizes = files_.sizes();
  plan.segment_bytes =
      std::clamp(whole_units_of(plan.segment_bytes), sizes.first_bytes(), sizes.bytes_max());
  plan.reserve_bytes = std::max(whole_units_of(plan.reserve_bytes), sizes.first_bytes());
  {
    const DiskDriver::Guard guard{driver_};
    if (std::exchange(plan_, plan) == plan || !recovered_) {
      return;
    }
  }
  driver_.wake(DiskJob::segments);
}

void Journal::measure() {
  {
    const DiskDriver::Guard guard{driver_};
    ++measurements_wanted_;
    if (!recovered_) {
      return;
    }
  }
  driver_.wake(DiskJob::segments);
}

std::optional<JournalUsage> Journal::usage(std::uint64_t record) const {
  const DiskDriver::Guard guard{driver_};
  if (measurements_done_ != measurements_wanted_) {
    return std::nullopt;
  }
  const SegmentList& segments = files_.segments();
  return JournalUsage{.capacity_bytes = capacity_bytes_,
                      .segment_bytes = segments.file_bytes() + next_segment_bytes_,
                      .last_segment_bytes = segments.back().file_bytes(),
                      .spare_bytes = spare_files_bytes_locked(),
                      .bytes_before = segments.file_bytes_before(record),
                      .written_bytes = segments.bytes_written_before_last() + used_bytes_,
                      .trimmable_bytes = segments.trimmable_bytes(),
                      .last_unused_bytes = bytes_left_,
                      .is_complete = segments.first_record() == 0,
                      .is_refused_space = is_full(no_spare_) || is_full(no_write_),
                      .awaits_record = ends_segment_locked() && pending_bytes_ == 0,
                      .pending_bytes = pending_bytes_};
}

std::uint64_t Journal::spare_files_bytes_locked() const {
  std::uint64_t bytes = (spare_ ? spare_->bytes : 0) + unlisted_bytes_;
  for (const SegmentFile& freed : freed_) {
    bytes += freed.file_bytes();
  }
  return bytes;
}

/// Returns what the quota leaves for spares.
std::uint64_t Journal::quota_left_locked() const {
  const std::uint64_t used = files_.segments().file_bytes() + next_segment_bytes_;
  return plan_.quota_bytes - std::min(plan_.quota_bytes, used);
}

std::uint64_t Journal::planned_spare_bytes_locked() const {
  const std::uint64_t last =
      next_segment_bytes_ > 0 ? next_segment_bytes_ : files_.segments().back().header.bytes;
  return std::min(files_.sizes().bytes_after(last), plan_.segment_bytes);
}

bool Journal::quota_denies_spare_locked() const {
  return !spare_ &&
         quota_left_locked() < std::min(planned_spare_bytes_locked(), plan_.reserve_bytes);
}

bool Journal::needs_spare_urgently_locked() const {
  return writer_needs_spare_ && (durable_ < plan_.urgent_records || records_end_);
}

bool Journal::ends_segment_locked() const {
  return plan_.ends_long_segment && spare_ && !is_too_long_locked(spare_->bytes) &&
         is_too_long_locked(files_.segments().back().header.bytes);
}

// --- the steps -----------------------------------------------------------------------------------

DiskStep Journal::prepare_segments() {
  const Chore chore = next_chore();
  if (chore == Chore::none || chore == Chore::end) {
    return chore == Chore::end ? DiskStep::ended : DiskStep::idle;
  }
  const Result<> done = carry_out(chore);
  bool is_watched = false;
  {
    const DiskDriver::Guard guard{driver_};
    unlisted_bytes_ = files_.spares().kept_bytes();
    ++usage_version_;
    is_watched = measurements_wanted_ > 0;
  }
  if (!done && !may_pass(done.error().code)) {
    return die(done.error());
  }
  if (!done) {
    publish_spare(done.error());
  } else if (is_watched) {
    driver_.report_progress(false);
  }
  return done ? DiskStep::done : DiskStep::retry;
}

Journal::Chore Journal::next_chore() {
  const DiskDriver::Guard guard{driver_};
  if (dead_ || segments_end_) {
    return Chore::end;
  }
  if (measurements_done_ != measurements_wanted_) {
    return Chore::measure;
  }
  SpareSegments& spares = files_.spares();
  const std::uint64_t quota = quota_left_locked();
  const bool is_urgent = needs_spare_urgently_locked();
  if (spare_ && !is_urgent && (spare_->bytes > quota || is_too_long_locked(spare_->bytes))) {
    spares.take_back(*spare_);
    spare_.reset();
    unlisted_bytes_ = spares.kept_bytes();
  }
  const std::uint64_t beside_spare = quota - std::min(quota, spare_ ? spare_->bytes : 0);
  spares.set_limits(plan_.segment_bytes, std::min(plan_.reusable_bytes_max, beside_spare));

  const bool wants_spare = !spare_ && (is_urgent || !quota_denies_spare_locked());
  // A snapshot can free many segments. The spare comes first if it is ready, or if records wait for
  // it, unless it may need the disk space of those segments.
  const bool fits_beside = spare_files_bytes_locked() + plan_.segment_bytes <= quota && !no_spare_;
  const bool reuses = spares.has_reusable() && (fits_beside || (no_spare_ && !spares.has_excess()));
  if (wants_spare && (reuses || (fits_beside && writer_needs_spare_))) {
    return Chore::make_spare_first;
  }
  if (spares.has_excess()) {
    return Chore::remove_excess;
  }
  if (!freed_.empty()) {
    return Chore::free_segment;
  }
  if (plan_.trims && files_.segments().trimmable_bytes() > 0) {
    return Chore::trim_segment;
  }
  return wants_spare ? Chore::make_spare : Chore::none;
}

Result<> Journal::carry_out(Chore chore) {
  switch (chore) {
    case Chore::measure:
      measure_capacity();
      return {};
    case Chore::make_spare_first: {
      Result<> made = make_spare();
      return made || first_freed() == nullptr ? made : free_segment();
    }
    case Chore::make_spare:
      return make_spare();
    case Chore::remove_excess:
      return files_.spares().remove_excess();
    case Chore::free_segment:
      return free_segment();
    case Chore::trim_segment:
      return trim_segment();
    case Chore::none:
    case Chore::end:
      break;
  }
  return {};
}

/// This job makes and removes the journal's files, so it sees them and the free space at one
/// moment.
void Journal::measure_capacity() {
  const std::uint64_t number = locked(measurements_wanted_);
  const std::uint64_t free = files_.free_bytes();
  const DiskDriver::Guard guard{driver_};
  capacity_bytes_ =
      files_.segments().file_bytes() + next_segment_bytes_ + spare_files_bytes_locked() + free;
  measurements_done_ = number;
}

/// Other threads only append to the deque, which leaves its first element in place.
SegmentFile* Journal::first_freed() {
  const DiskDriver::Guard guard{driver_};
  return freed_.empty() ? nullptr : &freed_.front();
}

Result<> Journal::free_segment() {
  Result<> freed = files_.spares().free(*first_freed());
  if (freed) {
    const DiskDriver::Guard guard{driver_};
    freed_.pop_front();
    unlisted_bytes_ = files_.spares().kept_bytes();
  }
  return freed;
}

/// If the trim fails, the end still counts as freed. The next measurement lowers the capacity by
/// that amount.
Result<> Journal::trim_segment() {
  std::optional<std::pair<SegmentFile, wire::JournalPosition>> trimmed;
  {
    const DiskDriver::Guard guard{driver_};
    trimmed = files_.segments().trim_one();
    ++measurements_wanted_;
  }
  return trimmed ? files_.trim(trimmed->first, trimmed->second) : Result<>{};
}

/// It tries the shortest spare even if the volume reports no space: root may use reserved blocks.
Result<> Journal::make_spare() {
  const std::uint64_t free = files_.free_bytes();
  std::uint64_t bytes = 0;
  {
    const DiskDriver::Guard guard{driver_};
    const std::uint64_t planned = planned_spare_bytes_locked();
    const std::uint64_t least = std::min(planned, plan_.reserve_bytes);
    const std::uint64_t quota = whole_units_of(quota_left_locked());
    bytes = std::min(std::clamp(share_of(free, least), least, planned),
                     std::max(quota, files_.sizes().first_bytes()));
    unlisted_bytes_ += files_.spares().has_reusable() ? 0 : bytes;
  }
  Result<Spare> made = files_.spares().make(bytes, [this] { return is_spare_late(); });
  if (!made) {
    return made.error();
  }
  publish_spare(std::move(made));
  measure_capacity();  // so that the next plan can keep newly freed space for a snapshot
  return {};
}

/// True if writes will soon wait for the spare. Then it gets no more zeros, and each sync in its
/// rest must also write the file's metadata.
bool Journal::is_spare_late() const {
  const DiskDriver::Guard guard{driver_};
  if (writer_needs_spare_ || segments_end_) {
    return true;
  }
  if (next_segment_bytes_ > 0) {
    return awaits_spare_;
  }
  const std::uint64_t segment_bytes = files_.segments().back().header.bytes;
  if (segment_bytes == files_.sizes().first_bytes() && segment_bytes < spare_bytes_) {
    return false;  // a new journal always awaits its first spare, which is short
  }
  // While the segments grow, even an empty one has less than half of the spare's length.
  const std::uint64_t low_bytes = std::min(spare_bytes_ / 2, segment_bytes / 4 * 3);
  return awaits_spare_ || (pending_bytes_ > 0 && space_left_locked() < low_bytes);
}

/// Passes a new spare to DiskJob::records, or the reason why there is none.
void Journal::publish_spare(Result<Spare> spare) {
  bool awaited = false;
  {
    const DiskDriver::Guard guard{driver_};
    if (spare) {
      spare_bytes_ = spare->bytes;
      spare_ = std::move(*spare);
      unlisted_bytes_ = files_.spares().kept_bytes();
    }
    no_spare_ = spare_ ? std::error_code{} : spare.error().code;
    awaited = writer_needs_spare_;
  }
  if (awaited) {
    driver_.wake(DiskJob::records);
  }
  driver_.report_progress(false);
}

}  // namespace kv::storage
