#include "common/host/journal.h"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <iterator>
#include <mutex>
#include <optional>
#include <span>
#include <thread>
#include <utility>

#include "common/core/check.h"
#include "common/host/thread_name.h"
#include "common/storage/journal_files.h"

namespace kv::host {

struct Journal::State {
  State(storage::JournalFiles the_files, Options the_options)
      : options(std::move(the_options)), files(std::move(the_files)) {}

  // The writer's thread, which owns files.writer().
  void write_all_that_comes();
  bool write_records(std::span<const Bytes> records);
  bool write_batch(std::span<const Bytes> batch);
  bool begin_segment(std::span<const Bytes> batch);
  std::optional<storage::Spare> take_spare();
  template <typename Step>
  bool insist(Step step);
  void publish_position_locked();
  void tell_progress(bool more_to_write);

  // The maker's thread, which owns files.spares().
  void make_what_is_needed();
  Result<> make_spare();

  void die(const Error& error);
  void close();
  /// What a new segment has for batches.
  std::uint64_t segment_room() const {
    return std::max(options.segment_bytes, storage::JournalFiles::segment_bytes_least) -
           2 * wire::journal_unit_bytes;
  }
  std::uint64_t room_left_locked() const;
  void free_old_locked();

  const Options options;
  storage::JournalFiles files;

  mutable std::mutex mutex;  // guards files.segments() and everything below
  std::condition_variable writer_wakes;
  std::condition_variable maker_wakes;
  std::vector<Bytes> queue;
  std::vector<Bytes> spent;       // written; the thread that allocated them frees them cheapest
  std::size_t pending_bytes = 0;  // appended and not durable yet
  std::uint64_t used_bytes = 0;   // of the last segment
  std::uint64_t room_bytes = 0;
  std::deque<storage::SegmentFile> freed;
  std::uint64_t unneeded = 0;  // lower records can be deleted …
  bool being_read = false;     // … but not while this is true
  std::optional<storage::Spare> spare;
  bool writer_sleeps = false;
  bool writer_starves = false;  // it needs a spare segment
  std::error_code no_spare;     // why there is no spare, while the maker retries
  std::error_code no_write;     // the same while the writer retries; only the writer changes it
  bool was_full = false;        // when room() was asked last
  bool closing = false;         // the writer ends when all is written
  bool closed = false;          // the maker ends
  bool dead = false;

  std::atomic<std::uint64_t> handed_over{0};
  std::atomic<std::uint64_t> durable{0};
  std::atomic<std::uint64_t> syncs{0};
  std::atomic<std::uint64_t> bytes_written{0};
  std::thread writer;
  std::thread maker;
};

/// Reports the first error to `fatal`.
void Journal::State::die(const Error& error) {
  {
    const std::lock_guard lock{mutex};
    if (std::exchange(dead, true)) {
      return;
    }
    writer_wakes.notify_all();
    maker_wakes.notify_all();
  }
  options.fatal(error.message);
}

// --- the writer's thread -------------------------------------------------------------------------

/// Repeats a step while its error may pass. False if it failed in another way, or if the journal is
/// closed meanwhile.
template <typename Step>
bool Journal::State::insist(Step step) {
  for (;;) {
    const Result<> done = step();
    const std::error_code passing =
        !done && may_pass(done.error().code) ? done.error().code : std::error_code{};
    if (no_write != passing) {
      {
        const std::lock_guard lock{mutex};
        no_write = passing;
      }
      options.on_progress();
    }
    if (done) {
      return true;
    }
    if (!passing) {
      die(done.error());
      return false;
    }
    std::unique_lock lock{mutex};
    if (writer_wakes.wait_for(lock, options.full_retry, [this] { return dead || closing; })) {
      return false;
    }
  }
}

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

/// Writes the records in batches that fit a segment. False if the journal has failed, or is closed
/// while the disk is full.
bool Journal::State::write_records(std::span<const Bytes> records) {
  const std::size_t bytes_max =
      std::min<std::size_t>(wire::journal_batch_bytes_max, segment_room()) / 2;
  while (!records.empty()) {
    const std::span<const Bytes> batch = storage::next_batch(records, bytes_max);
    if (!write_batch(batch)) {
      return false;
    }
    records = records.subspan(batch.size());
    tell_progress(!records.empty());
  }
  return true;
}

bool Journal::State::write_batch(std::span<const Bytes> batch) {
  storage::SegmentWriter& segment = files.writer();
  if (!segment.fits(batch) && !begin_segment(batch)) {
    return false;
  }
  const std::uint64_t used_before = segment.used_bytes();
  if (!insist([&] {
        const Result<> written = segment.write(batch);
        return written ? segment.sync() : written;
      })) {
    return false;
  }
  syncs.fetch_add(1, std::memory_order_relaxed);
  bytes_written.fetch_add(segment.used_bytes() - used_before, std::memory_order_relaxed);
  std::size_t bytes = 0;
  for (const Bytes& record : batch) {
    bytes += record.size();
  }
  const std::lock_guard lock{mutex};
  pending_bytes -= bytes;
  publish_position_locked();
  return true;
}

bool Journal::State::begin_segment(std::span<const Bytes> batch) {
  std::optional<storage::Spare> next = take_spare();
  if (!next) {
    return false;
  }
  return insist([this, batch, &taken = *next]() -> Result<> {
    const auto begun = files.writer().begin_segment(taken, batch);
    if (!begun) {
      return begun.error();
    }
    const std::lock_guard lock{mutex};
    files.segments().add(*begun);
    publish_position_locked();
    return {};
  });
}

std::optional<storage::Spare> Journal::State::take_spare() {
  std::unique_lock lock{mutex};
  writer_starves = true;  // the maker reports a full disk
  writer_wakes.wait(lock, [&] { return dead || spare || (closing && no_spare); });
  writer_starves = false;
  maker_wakes.notify_all();
  return dead ? std::nullopt : std::exchange(spare, std::nullopt);
}

void Journal::State::publish_position_locked() {
  used_bytes = files.writer().used_bytes();
  room_bytes = files.writer().room_bytes();
  durable.store(files.writer().synced_records(), std::memory_order_release);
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
    orderly = !dead && pending_bytes == 0 && files.writer().fits({});
  }
  if (maker.joinable()) {
    maker.join();
    if (orderly) {
      write_batch({});  // proves that the last batch was acknowledged
    }
  }
  files.close();
}

// --- the maker's thread --------------------------------------------------------------------------

void Journal::State::make_what_is_needed() {
  std::unique_lock lock{mutex};
  while (!dead && !closed) {
    if (freed.empty() && spare) {
      maker_wakes.wait(lock);
      continue;
    }
    // Others only append to the deque, which leaves its first element in place.
    storage::SegmentFile* const old = freed.empty() ? nullptr : &freed.front();
    lock.unlock();
    const Result<> done = old != nullptr ? files.spares().free(*old) : make_spare();
    if (!done && !may_pass(done.error().code)) {
      return die(done.error());
    }
    lock.lock();
    if (done && old != nullptr) {
      freed.pop_front();
    }
    if (!done && (old != nullptr || freed.empty()) && !closed && !dead) {
      maker_wakes.wait_for(lock, options.full_retry);
    }
  }
}

/// Creates the spare segment, or tells the writer why there is none.
Result<> Journal::State::make_spare() {
  Result<storage::Spare> made = files.spares().make();
  {
    const std::lock_guard lock{mutex};
    no_spare = made ? std::error_code{} : made.error().code;
    if (made) {
      spare = std::move(*made);
    }
    writer_wakes.notify_all();
  }
  options.on_progress();
  return made ? Result<>{} : Result<>{made.error()};
}

// --- the journal ---------------------------------------------------------------------------------

Result<std::unique_ptr<Journal>> Journal::open(Disk& disk, Options options) {
  auto files = storage::JournalFiles::open(
      {disk, options.directory, options.sync},
      {.id = options.id, .segment_bytes = options.segment_bytes, .companions = options.companions});
  if (!files) {
    return files.error();
  }
  return std::unique_ptr<Journal>{
      new Journal{std::make_unique<State>(std::move(*files), std::move(options))}};
}

std::unique_ptr<Journal> Journal::open(Disk& disk, Options options, std::string& why) {
  auto opened = open(disk, std::move(options));
  return opened.succeeded(why) ? std::move(*opened) : nullptr;
}

Journal::Journal(std::unique_ptr<State> state) : state_(std::move(state)) {}

Journal::~Journal() {
  close();
}

void Journal::close() {
  state_->close();
}

std::uint64_t Journal::id() const {
  return state_->files.id();
}

std::uint64_t Journal::first_record() const {
  const std::lock_guard lock{state_->mutex};
  return state_->files.segments().first_record();
}

Result<> Journal::recover(std::uint64_t from, const std::function<void(ByteView)>& on_record) {
  State& state = *state_;
  check(!state.writer.joinable());
  const auto recovery = state.files.recover(from, on_record);
  if (!recovery) {
    return recovery.error();
  }
  state.bytes_written = recovery->bytes;
  state.publish_position_locked();  // no other thread runs yet
  state.handed_over = state.durable.load();
  state.writer = std::thread{[&state] {
    name_this_thread("journal");
    state.write_all_that_comes();
  }};
  state.maker = std::thread{[&state] {
    name_this_thread("segments");
    state.make_what_is_needed();
  }};
  return {};
}

Result<> Journal::read(std::uint64_t from, const std::function<void(ByteView)>& on_record) {
  State& state = *state_;
  std::unique_lock lock{state.mutex};
  const storage::JournalFiles::Range range{
      .from = from, .until = state.durable, .last_bytes = state.used_bytes};
  check(range.until == state.handed_over && from <= range.until);
  state.being_read = true;
  const storage::SegmentList segments = state.files.segments();
  lock.unlock();
  Result<> done = state.files.read(segments, range, on_record);
  lock.lock();
  state.being_read = false;
  state.free_old_locked();
  return done;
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
  const std::uint64_t room = room_bytes + (spare ? segment_room() : 0);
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
  if (!being_read) {
    std::ranges::move(files.segments().take_before(unneeded), std::back_inserter(freed));
  }
  maker_wakes.notify_all();
}

}  // namespace kv::host
