#include "common/host/journal.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/core/check.h"
#include "common/host/journal_state.h"
#include "common/host/thread_name.h"

namespace kv::host {
namespace {

using wire::SegmentHeader;

constexpr std::size_t zeros_at_once = 256 * 1024;

}  // namespace

std::string segment_name(std::uint64_t first_block) {
  return fmt::format("{}{:016x}", segment_prefix, first_block);
}

std::string failed(std::string_view what, const std::string& path, std::error_code error) {
  return "journal: cannot " + std::string{what} + " " + path + ": " + error.message();
}

void Journal::State::start_threads() {
  running = true;
  writer = std::thread{[this] {
    name_this_thread("journal");
    write_all_that_comes();
  }};
  maker = std::thread{[this] {
    name_this_thread("segments");
    make_what_is_needed();
  }};
}

/// False if there was an error; then it was reported to `fatal`.
bool Journal::State::good(std::error_code error, std::string_view what, const std::string& path) {
  if (!error) {
    return true;
  }
  {
    const std::lock_guard lock{mutex};
    if (std::exchange(dead, true)) {
      return false;
    }
    writer_wakes.notify_all();
    maker_wakes.notify_all();
  }
  options.fatal(failed(what, path, error));
  return false;
}

/// Repeats a step while space or descriptors are missing. False if it failed in another way, which
/// is reported to `fatal`, or if the journal is closed meanwhile.
template <typename Step>
bool Journal::State::insist(std::string_view what, const std::string& path, Step step) {
  for (;;) {
    const std::error_code error = step();
    const bool again = running && may_pass(error);
    if (no_write != (again ? error : std::error_code{})) {
      {
        const std::lock_guard lock{mutex};
        no_write = again ? error : std::error_code{};
      }
      options.on_progress();
    }
    if (!again) {
      return good(error, what, path);
    }
    std::unique_lock lock{mutex};
    if (writer_wakes.wait_for(lock, options.full_retry, [this] { return dead || closing; })) {
      return false;
    }
  }
}

/// Writes and syncs. A sync that found no space may have dropped the data, so it is written again.
/// Everything before it was synced.
template <typename Write>
bool Journal::State::insist_on_writing(File& to_write, const std::string& path, Write write) {
  return insist("write", path, [&] {
    const std::error_code error = write();
    return error ? error : sync_file(to_write);
  });
}

// --- the writer's thread -------------------------------------------------------------------------

void Journal::State::write_all_that_comes() {
  for (;;) {
    std::vector<Bytes> records;
    {
      std::unique_lock lock{mutex};
      writer_sleeps = true;
      writer_wakes.wait(lock, [&] { return dead || closing || !queue.empty(); });
      writer_sleeps = false;
      if (dead || queue.empty()) {
        return;
      }
      records.swap(queue);
    }
    if (!write_records(records)) {
      return;
    }
    const std::lock_guard lock{mutex};
    spent.swap(records);
  }
}

/// Writes the records in batches of allowed size. False if the journal has failed, or is closed
/// while the disk is full.
bool Journal::State::write_records(std::span<const Bytes> records) {
  const std::size_t room_max = std::min<std::size_t>(wire::journal_batch_bytes_max,
                                                     batches_end() - wire::journal_unit_bytes);
  while (!records.empty()) {
    std::size_t count = 0;
    std::size_t bytes = 0;
    while (count < records.size() && (count == 0 || bytes + records[count].size() < room_max / 2)) {
      bytes += records[count].size() + sizeof(std::uint32_t);
      ++count;
    }
    if (!write_batch(records.first(count))) {
      return false;
    }
    records = records.subspan(count);
    tell_progress(!records.empty());
  }
  return true;
}

bool Journal::State::write_batch(std::span<const Bytes> records) {
  const std::size_t bytes = wire::journal_batch_bytes(records);
  check(bytes <= batches_end() - wire::journal_unit_bytes);
  const std::size_t end = records.empty() ? options.segment_bytes : batches_end();
  if (offset + bytes > end && !roll()) {
    return false;
  }
  char* const batch = encoded.room(bytes);
  wire::write_journal_batch(batch, place, records);
  // Without a sync, the data should stay in the page cache.
  const ByteView whole{batch, bytes};
  if (!insist_on_writing(*file, file_path, [&] {
        return options.sync == Sync::always ? file->write_directly(offset, whole)
                                            : file->write_at(offset, whole);
      })) {
    return false;
  }
  syncs.fetch_add(1, std::memory_order_relaxed);
  bytes_written.fetch_add(bytes, std::memory_order_relaxed);
  std::size_t handed = 0;
  for (const Bytes& record : records) {
    handed += record.size();
  }
  {
    const std::lock_guard lock{mutex};
    offset += bytes;
    pending_bytes -= handed;
    durable.store(place.record, std::memory_order_release);
  }
  return true;
}

void Journal::State::tell_progress(bool more_to_write) {
  if (!more_to_write && options.on_rest) {
    const std::lock_guard lock{mutex};
    more_to_write = !queue.empty();
  }
  if (!more_to_write && options.on_rest) {
    options.on_rest();
  } else {
    options.on_progress();
  }
}

/// Continues in a new segment. Call it only after the sync of the last batch: the existence of a
/// named segment proves that the one before is complete.
bool Journal::State::roll() {
  Spare next;
  return take_spare(next) && begin_segment(std::move(next));
}

bool Journal::State::take_spare(Spare& next) {
  std::unique_lock lock{mutex};
  writer_starves = true;  // the maker reports a full disk
  writer_wakes.wait(lock, [&] { return dead || spare || (closing && no_spare); });
  writer_starves = false;
  if (dead || !spare) {
    return false;
  }
  next = std::move(*spare);
  spare.reset();
  maker_wakes.notify_all();
  return true;
}

bool Journal::State::begin_segment(Spare next) {
  const SegmentHeader header{.journal = journal_id, .bytes = options.segment_bytes, .start = place};
  const std::string path = path_of(segment_name(place.block));
  if (!insist_on_writing(
          *next.file, next.path,
          [&] { return next.file->write_at(0, wire::encode_segment_header(header)); }) ||
      !insist("rename", next.path, [&] { return disk.rename(next.path, path); }) ||
      !insist("sync", options.directory, [&] { return sync_directory(); })) {
    return false;
  }
  if (file && path != file_path && !tell_that_another_follows()) {
    return false;
  }
  file = std::move(next.file);
  file_path = path;
  file_is_current = true;
  const std::lock_guard lock{mutex};
  if (!segments.empty() && segments.back().path == path) {
    segments.pop_back();  // it was of an older format and empty, and the new one has its name
  }
  segments.push_back({path, header});
  offset = wire::journal_unit_bytes;
  return true;
}

/// Marks the end of the current segment, unless the marker of an orderly stop is there. It is not
/// synced: if it is lost, and the next segment too, that segment had nothing in it.
bool Journal::State::tell_that_another_follows() {
  if (!file_is_current) {
    std::unique_lock lock{mutex};
    const SegmentHeader old = segments.back().header;
    lock.unlock();
    return good(end_old_segment(old), "write", file_path);
  }
  if (offset > batches_end()) {
    return true;
  }
  char* const turn = encoded.room(wire::journal_unit_bytes);
  wire::write_journal_turn(turn, place);
  const std::error_code error = file->write_at(offset, {turn, wire::journal_unit_bytes});
  return may_pass(error) || good(error, "write", file_path);
}

/// Marks the end of `file`, a segment of version 1 that ends at `place`, unless it is full. If
/// space is missing, the next start does it.
std::error_code Journal::State::end_old_segment(const SegmentHeader& header) {
  const std::uint64_t end = (1 + place.block - header.start.block) * wire::journal_block_bytes;
  if (end >= header.bytes) {
    return {};
  }
  std::error_code error = file->write_at(end, wire::encode_journal_turn_of_version_1(place));
  error = error ? error : sync_file(*file);
  return may_pass(error) ? std::error_code{} : error;
}

void Journal::State::close() {
  {
    const std::lock_guard lock{mutex};
    closing = true;
    writer_wakes.notify_all();
  }
  if (writer.joinable()) {
    writer.join();  // until then it may need another segment
  }
  bool orderly = false;
  {
    const std::lock_guard lock{mutex};
    closed = true;
    maker_wakes.notify_all();
    orderly = file && !dead && pending_bytes == 0 &&
              offset + wire::journal_unit_bytes <= options.segment_bytes;
  }
  if (maker.joinable()) {
    maker.join();
    if (orderly) {
      write_batch({});  // proves that the last batch was acknowledged
    }
  }
  file.reset();
  directory_lock.reset();
}

// --- the maker's thread --------------------------------------------------------------------------

void Journal::State::make_what_is_needed() {
  std::unique_lock lock{mutex};
  while (!dead && !closed) {
    if (freed.empty() && spare) {
      maker_wakes.wait(lock);
      continue;
    }
    const bool frees = !freed.empty();
    Segment segment = frees ? std::move(freed.front()) : Segment{};
    if (frees) {
      freed.pop_front();
    }
    lock.unlock();
    const std::error_code error = frees ? free_segment(segment) : make_spare();
    if (error && !may_pass(error)) {
      good(error, frees ? "free" : "make a segment in", frees ? segment.path : options.directory);
      return;
    }
    lock.lock();
    if (error && frees) {
      freed.push_front(std::move(segment));
    }
    if (error && (frees || freed.empty()) && !closed && !dead) {
      maker_wakes.wait_for(lock, options.full_retry);
    }
  }
}

/// Creates the spare segment, or tells the writer why there is none.
std::error_code Journal::State::make_spare() {
  Spare made;
  const std::error_code error = open_spare(made);
  {
    const std::lock_guard lock{mutex};
    no_spare = error;
    if (!error) {
      spare = std::make_unique<Spare>(std::move(made));
    }
    writer_wakes.notify_all();
  }
  options.on_progress();
  return error;
}

/// Creates a file with the space of a segment and writes all of it, so that later syncs only write
/// data.
std::error_code Journal::State::open_spare(Spare& made) {
  if (!reusable.empty()) {
    made.path = reusable;
    const std::error_code error = disk.open(made.path, Disk::Open::write, made.file);
    if (!error) {
      reusable.clear();
    }
    return error;
  }
  made.path = path_of(std::string{spare_prefix} + std::to_string(spares_made));
  std::error_code error = disk.open(made.path, Disk::Open::create, made.file);
  if (error) {
    return error;
  }
  error = fill_with_zeros(*made.file);
  if (error) {
    made.file.reset();
    /// If the file stays, it is created again.
    const std::error_code removed = disk.remove(made.path);
    return removed && !may_pass(removed) ? removed : error;
  }
  ++spares_made;
  return {};
}

std::error_code Journal::State::fill_with_zeros(File& made) const {
  std::error_code error = made.reserve(options.segment_bytes);
  // Not allocated: this thread starts while a node may still be running out of memory.
  static char room[zeros_at_once];
  const ByteView zeros{room, sizeof room};
  for (std::uint64_t at = 0; !error && at < options.segment_bytes; at += zeros.size()) {
    const auto count = std::min<std::uint64_t>(zeros.size(), options.segment_bytes - at);
    error = made.write_at(at, zeros.substr(0, count));
    if (!error) {
      error = sync_file(made);  // in small steps, because the appends' syncs share the disk
    }
  }
  return error;
}

/// Renames the segment first, durably, so that a crash leaves no gap in the sequence of segments.
/// May be called again after an error.
std::error_code Journal::State::free_segment(Segment& segment) {
  const std::string path = path_of(std::string{spare_prefix} + std::to_string(spares_made));
  if (const auto error = disk.rename(segment.path, path)) {
    return error;
  }
  ++spares_made;
  segment.path = path;
  if (const auto error = sync_directory()) {
    return error;
  }
  const SegmentHeader& header = segment.header;
  if (reusable.empty() && header.bytes == options.segment_bytes && is_current(segment)) {
    reusable = path;
    return {};
  }
  return disk.remove(path);
}

// --- the journal ---------------------------------------------------------------------------------

std::unique_ptr<Journal> Journal::open(Disk& disk, Options options, std::string& why) {
  check(options.segment_bytes % wire::journal_unit_bytes == 0);
  auto state = std::make_unique<State>(disk, std::move(options));
  if (!state->open(why)) {
    return nullptr;
  }
  return std::unique_ptr<Journal>{new Journal{std::move(state)}};
}

Journal::Journal(std::unique_ptr<State> state) : state_(std::move(state)) {}

Journal::~Journal() {
  close();
}

void Journal::close() {
  state_->close();
}

std::uint64_t Journal::id() const {
  return state_->journal_id;
}

std::uint64_t Journal::first_record() const {
  const std::lock_guard lock{state_->mutex};
  return state_->segments.empty() ? 0 : state_->segments.front().header.start.record;
}

bool Journal::recover(std::uint64_t from, const std::function<void(ByteView)>& on_record,
                      std::string& why) {
  check(!state_->writer.joinable());
  return state_->recover(from, on_record, why);
}

void Journal::append(std::vector<Bytes>& records) {
  if (records.empty()) {
    return;
  }
  const std::uint64_t count = records.size();
  std::size_t bytes = 0;
  for (const Bytes& record : records) {
    bytes += record.size();
  }
  std::vector<Bytes> spent;
  bool wake = false;
  {
    const std::lock_guard lock{state_->mutex};
    check(!state_->closing);
    state_->pending_bytes += bytes;
    if (state_->queue.empty()) {
      state_->queue.swap(records);
    } else {
      std::ranges::move(records, std::back_inserter(state_->queue));
    }
    spent.swap(state_->spent);
    wake = std::exchange(state_->writer_sleeps, false);
  }
  if (wake) {
    state_->writer_wakes.notify_one();
  }
  state_->handed_over.fetch_add(count, std::memory_order_relaxed);
  records.clear();
}

std::uint64_t Journal::next_record() const {
  return state_->handed_over.load(std::memory_order_relaxed);
}

std::uint64_t Journal::durable_records() const {
  return state_->durable.load(std::memory_order_acquire);
}

/// A lower bound. Pending records need two batches at most, and each adds the headers of its blocks
/// and padding.
std::uint64_t Journal::State::room_left_locked() const {
  const std::uint64_t room =
      batches_end() - std::min(batches_end(), offset) + (spare ? batches_end() : 0);
  const std::uint64_t cost =
      pending_bytes == 0 ? 0 : 2 * (pending_bytes + wire::journal_unit_bytes);
  return room - std::min(room, cost);
}

std::uint64_t Journal::bytes_written() const {
  return state_->bytes_written.load(std::memory_order_relaxed);
}

std::uint64_t Journal::syncs() const {
  return state_->syncs.load(std::memory_order_relaxed);
}

Journal::Room Journal::room() const {
  const std::lock_guard lock{state_->mutex};
  const bool tight = state_->room_left_locked() < state_->options.segment_bytes / 4;
  if (state_->no_write || (state_->no_spare && tight && state_->writer_starves)) {
    return Room::none;
  }
  // Records that become durable leave some room again, for a moment: only a new spare ends it.
  state_->was_full = state_->no_spare && (tight || state_->was_full);
  if (state_->was_full) {
    return Room::full;
  }
  return tight || state_->pending_bytes >= state_->options.queue_bytes_max ? Room::wait
                                                                           : Room::free;
}

std::string Journal::why_no_space() const {
  const std::lock_guard lock{state_->mutex};
  const std::error_code error = state_->no_write ? state_->no_write : state_->no_spare;
  return !error || is_full(error) ? "the disk is full"
                                  : "the disk cannot be written: " + error.message();
}

bool Journal::backlogged() const {
  const std::lock_guard lock{state_->mutex};
  return state_->pending_bytes >= state_->options.queue_bytes_max;
}

void Journal::truncate_before(std::uint64_t record) {
  const std::lock_guard lock{state_->mutex};
  state_->unneeded = std::max(state_->unneeded, record);
  state_->free_old_locked();
}

/// A freed segment is soon overwritten, so no one may be reading it.
void Journal::State::free_old_locked() {
  while (!being_read && segments.size() > 1 && segments[1].header.start.record <= unneeded) {
    freed.push_back(std::move(segments.front()));
    segments.pop_front();
  }
  maker_wakes.notify_all();
}

bool Journal::read(std::uint64_t from, const std::function<void(ByteView)>& on_record,
                   std::string& why) {
  return state_->read(from, on_record, why);
}

}  // namespace kv::host
