#include "common/os/log.h"

#include <pthread.h>
#include <spdlog/async.h>
#include <spdlog/async_logger.h>
#include <spdlog/sinks/base_sink.h>

#include <algorithm>
#include <condition_variable>
#include <csignal>
#include <cstring>
#include <ctime>
#include <new>
#include <optional>
#include <utility>

#include "common/core/check.h"
#include "common/core/mutex.h"
#include "common/os/clock.h"
#include "common/os/guest/anchored_path.h"
#include "common/os/guest/forks.h"
#include "common/os/log_file.h"
#include "common/os/log_limit.h"
#include "common/os/log_sample.h"
#include "common/os/process/signal_watch.h"
#include "common/os/process/standard_output.h"
#include "common/os/request_budget.h"
#include "common/wire/logfmt.h"

namespace kv::host {
namespace {

constexpr Duration complaint_interval = std::chrono::minutes{1};
constexpr std::size_t queue_batches_wanted = 64;

// So long before the deadline of the process, a slow reader gets no more lines, and then not even
// the count of those that were dropped.
constexpr Duration lines_end_early = std::chrono::milliseconds{1000};
constexpr Duration notice_ends_early = std::chrono::milliseconds{200};

constexpr Duration close_look_interval = std::chrono::milliseconds{50};
constexpr Duration held_write_timeout_min = std::chrono::seconds{1};

/// The header of each message from a writer to the sink.
struct BatchHead {
  std::uint64_t dropped_before = 0;  // lines to report before the batch
  bool is_last = false;              // from close()
};

/// The writing thread blocks all signals. A pipe without a reader is then an error of write(), and
/// other threads handle SIGTERM.
void block_signals() {
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, nullptr);
}

std::uint64_t lines_in(std::string_view text) {
  return static_cast<std::uint64_t>(std::ranges::count(text, '\n'));
}

}  // namespace

// --- TimeStamp -----------------------------------------------------------------------------------

void TimeStamp::renew(std::time_t second) {
  std::tm utc{};
  std::strftime(text_, sizeof text_, "%FT%T.000000Z", gmtime_r(&second, &utc));
  second_ = second;
}

std::string_view TimeStamp::of(WallTime time) {
  if (time == time_) {
    return {text_, bytes};
  }
  time_ = time;
  const auto since_1970 = time.time_since_epoch();
  const auto second = std::chrono::floor<std::chrono::seconds>(since_1970);
  if (second.count() != second_) {
    renew(second.count());
  }
  // This runs for every line. A 32-bit number divides twice as fast as a 64-bit one.
  auto rest = static_cast<std::uint32_t>((since_1970 - second).count());
  for (std::size_t digit = 1; digit <= 6; ++digit, rest /= 10) {
    text_[bytes - 1 - digit] = static_cast<char>('0' + rest % 10);
  }
  return {text_, bytes};
}

// --- the sink: one thread, which writes ----------------------------------------------------------

/// Runs on spdlog's thread, except with Options::writes_at_once and where another rule is given.
struct Log::Sink : spdlog::sinks::base_sink<spdlog::details::null_mutex> {
  explicit Sink(const Options& from)
      : options{from},
        after_time{" warn " + options.context + (options.context.empty() ? "" : " ")} {}
  Sink(const Sink&) = delete;
  Sink& operator=(const Sink&) = delete;

  void sink_it_(const spdlog::details::log_msg& message) override {
    use_next_file();
    const std::string_view payload{message.payload.data(), message.payload.size()};
    BatchHead head;
    std::memcpy(&head, payload.data(), sizeof head);
    if (head.is_last) {
      return finish();
    }
    const std::string_view all_lines = payload.substr(sizeof head);
    const std::string_view lines = options.has_size_limit ? within_limit(all_lines) : all_lines;
    report(head.dropped_before);
    const std::size_t written = write(lines, lines_end_early);
    count_dropped(lines_in(lines.substr(written)));
    if (options.on_lines) {
      options.on_lines(all_lines);
    }
    bytes_pending -= payload.size();
    if (--batches_pending == 0 && written == lines.size()) {
      report(unreported.exchange(0));  // an idle server has no next batch
    }
  }
  void flush_() override {}

  /// From any thread.
  Result<Descriptor> open(const std::string& path) const {
    return LogFile::open(path, options.for_owner_alone, options.hidden_from_others);
  }

  void use_next_file() {
    const MutexLock lock{next_file_mutex};
    if (next_file) {
      file.use(std::move(*next_file), path_to_reopen);
      next_file.reset();
    }
  }

  /// A deleted file keeps its space while it is open, and nobody can read it. A renamed one may
  /// continue until reopen(), unless it is full. If no new file opens, the next batch tries again.
  std::string_view within_limit(std::string_view lines) {
    if (file.is_deleted() || (limit.is_reached() && file.is_renamed(path_to_reopen))) {
      if (Result<Descriptor> opened = open(path_to_reopen)) {
        file.use(std::move(*opened), path_to_reopen);
      } else {
        complain(opened.error().message.c_str());
      }
    }
    return limit.choose(lines, file.space());
  }

  /// Writes how many lines were dropped. If that fails, they count as unreported again.
  void report(std::uint64_t count, Duration ends_early = lines_end_early) {
    if (count == 0) {
      return;
    }
    std::string line{stamp.of(wall_now())};
    line += after_time;
    line += wire::LogFields{}.add(wire::Event::dropped_lines).add("count", count).text();
    line += '\n';
    if (write(line, ends_early) < line.size()) {
      unreported += count;
    }
  }

  void finish() {
    report(unreported.exchange(0), notice_ends_early);
    if (unreported > 0) {
      print_warning(
          {"log: ", std::to_string(unreported), " lines are missing at the end of ", options.path});
    }
    const MutexLock lock{finish_mutex};
    finished = true;
    finish_came.notify_all();
  }

  /// Returns how many bytes were written: all, unless there was an error, which it has reported.
  std::size_t write(std::string_view lines, Duration ends_early) {
    const auto gives_up = [this, ends_early](bool is_writable, bool within_line) {
      const Instant closing = closing_since;
      const Instant now = run_now();
      const Instant deadline = process_deadline();
      return (deadline != never &&
              now >= deadline - (within_line ? notice_ends_early : ends_early)) ||
             (!is_writable && closing != never &&
              now - std::max(file.last_progress(), closing) >= options.close_timeout);
    };
    const char* why = "";
    const std::size_t written = file.write(lines, gives_up, why);
    if (written < lines.size()) {
      complain(why);
    }
    return written;
  }

  void complain(const char* why) {
    const Instant now = run_now();
    if (complained && now - *complained < complaint_interval) {
      return;
    }
    complained = now;
    print_warning(
        {"log: cannot write ", options.path, ": ", why, "; lines are dropped and counted"});
  }

  /// For the thread that closes. False if the writing thread is stuck in a write. That happens with
  /// a blocking standard error: poll() promises space for a byte, not for a line.
  bool await_finish() {
    const Duration timeout = std::max(options.close_timeout, held_write_timeout_min);
    MutexLock lock{finish_mutex};
    while (!finish_came.wait_for(lock, close_look_interval,
                                 [this]() QUINTET_REQUIRES(finish_mutex) { return finished; })) {
      const Instant held = file.held_since();
      if (held != never && run_now() - std::max(held, closing_since.load()) >= timeout) {
        return false;
      }
    }
    return true;
  }

  /// From any thread.
  void count_dropped(std::uint64_t lines) {
    dropped += lines;
    unreported += lines;
  }

  const Options options;
  const std::string path_to_reopen = options.path == "-" ? "-" : anchored(options.path);
  const std::string after_time;
  LogFile file;
  LogLimit limit{after_time};
  Mutex next_file_mutex;
  std::optional<Descriptor> next_file QUINTET_GUARDED_BY(next_file_mutex);  // from reopen()

  std::atomic<std::size_t> bytes_pending{0};
  std::atomic<std::size_t> batches_pending{0};
  std::atomic<std::uint64_t> dropped{0};
  std::atomic<std::uint64_t> unreported{0};   // dropped and not reported in the log yet
  std::atomic<Instant> closing_since{never};  // the time of close()

  Mutex finish_mutex;
  std::condition_variable finish_came;
  bool finished QUINTET_GUARDED_BY(finish_mutex) = false;
  const Queue* abandoned = nullptr;  // stays until the process ends, with its thread and this sink

  TimeStamp stamp;
  std::optional<Instant> complained;
};

/// spdlog's part: a ring of batches and the thread that empties it. The ring is larger than
/// pending_batches_max. So it is never full, and adding never waits.
struct Log::Queue {
  explicit Queue(const std::shared_ptr<Sink>& sink)
      : pool{std::make_shared<spdlog::details::thread_pool>(pending_batches_max + 3, 1,
                                                            block_signals)},
        logger{std::make_shared<spdlog::async_logger>("log", sink, pool)} {
    // This only happens if there is no memory, which ends the process.
    logger->set_error_handler([](const std::string&) { throw std::bad_alloc{}; });
  }

  std::shared_ptr<spdlog::details::thread_pool> pool;  // its destructor empties the ring
  std::shared_ptr<spdlog::async_logger> logger;
  CreatorProcess creator;
};

/// The lines of all writers, in one order. Thread-safe.
class Log::SharedBatch {
 public:
  explicit SharedBatch(Log& log) : log_{log}, batch_(sizeof(BatchHead), '\0') {}

  /// The line gets its time here, under the lock.
  void add(Level level, std::string_view fields) {
    const MutexLock lock{mutex_};
    const WallTime now = wall_now();
    const LogSample::Choice choice =
        log_.options_.steps ? sample_.choose(now, level, fields) : LogSample::Choice{};
    for (const std::string& notice : choice.notices) {
      append(now, Level::info, notice);
    }
    if (choice.keeps) {
      append(now, level, fields);
    }
    if (batch_.size() >= LogWriter::batch_bytes) {
      hand_over();
    }
  }

  void flush() {
    const MutexLock lock{mutex_};
    hand_over();
  }

 private:
  void append(WallTime time, Level level, std::string_view fields) QUINTET_REQUIRES(mutex_) {
    const std::string& context = log_.options_.context;
    batch_.append(stamp_.of(time)).append(" ").append(name_of(level)).append(" ");
    batch_.append(context).append(context.empty() ? "" : " ").append(fields).append("\n");
    ++lines_;
  }

  void hand_over() QUINTET_REQUIRES(mutex_) {
    if (lines_ > 0) {
      log_.hand_over(batch_.data(), batch_.size(), std::exchange(lines_, 0));
      batch_.resize(sizeof(BatchHead));
    }
  }

  Log& log_;
  Mutex mutex_;
  TimeStamp stamp_ QUINTET_GUARDED_BY(mutex_);
  LogSample sample_ QUINTET_GUARDED_BY(mutex_);
  std::string batch_ QUINTET_GUARDED_BY(mutex_);  // a BatchHead, then lines
  std::uint64_t lines_ QUINTET_GUARDED_BY(mutex_) = 0;
};

// --- Log -----------------------------------------------------------------------------------------

Result<std::unique_ptr<Log>> Log::open(const Options& options) {
  auto sink = std::make_shared<Sink>(options);
  Result<Descriptor> opened = sink->open(options.path);
  if (!opened) {
    return opened.error();
  }
  sink->file.use(std::move(*opened), options.path);
  return std::unique_ptr<Log>{new Log{options, std::move(sink)}};
}

Log::Log(Options options, std::shared_ptr<Sink> sink)
    : options_{std::move(options)},
      sink_{std::move(sink)},
      queue_{new Queue{sink_}},
      shared_{wants(Level::debug) ? std::make_unique<SharedBatch>(*this) : nullptr},
      request_budget_{std::make_unique<RequestBudget>(options_.level == Level::info)} {}

Log::~Log() {
  close();
}

void Log::close() {
  if (!queue_) {
    return;
  }
  if (!queue_->creator.is_this()) {  // a forked child lacks the thread
    sink_->abandoned = queue_.release();
    return;
  }
  sink_->closing_since = run_now();
  const BatchHead last{.is_last = true};
  queue_->logger->log(spdlog::level::info,
                      spdlog::string_view_t{reinterpret_cast<const char*>(&last), sizeof last});
  if (sink_->await_finish()) {
    queue_.reset();
  } else {
    sink_->abandoned = queue_.release();  // its destructor would wait for the thread
  }
}

Result<> Log::reopen() {
  Result<Descriptor> opened = sink_->open(sink_->path_to_reopen);
  if (!opened) {
    const Error failure{opened.error().message + "; continuing in the old file"};
    print_warning({"log: ", failure.message});
    return failure;
  }
  {
    const MutexLock lock{sink_->next_file_mutex};
    sink_->next_file = std::move(*opened);
  }
  // Wakes the writing thread. If there is no buffer space for this message, that thread is awake.
  char nothing[sizeof(BatchHead)];
  hand_over(nothing, sizeof nothing, 0);
  return {};
}

std::uint64_t Log::lines_dropped() const {
  return sink_->dropped;
}

std::size_t Log::bytes_pending() const {
  return sink_->bytes_pending;
}

void Log::hand_over(char* batch, std::size_t bytes, std::uint64_t lines) {
  check(queue_ != nullptr);
  Sink& sink = *sink_;
  const bool bytes_fit = sink.bytes_pending.fetch_add(bytes) + bytes <= options_.pending_bytes_max;
  const bool one_more_fits = sink.batches_pending.fetch_add(1) < pending_batches_max;
  if (!bytes_fit || !one_more_fits || !queue_->creator.is_this()) {
    sink.bytes_pending -= bytes;
    --sink.batches_pending;
    sink.count_dropped(lines);
    return;
  }
  const BatchHead head{.dropped_before = sink.unreported.exchange(0)};
  std::memcpy(batch, &head, sizeof head);
  const spdlog::string_view_t message{batch, bytes};
  if (options_.writes_at_once && !sink.file.has_reader()) {
    return sink.sink_it_({{}, {}, {}, spdlog::level::info, message});
  }
  queue_->logger->log(spdlog::level::info, message);
}

// --- LogWriter -----------------------------------------------------------------------------------

LogWriter::LogWriter(Log& log)
    : log_{log},
      full_bytes_{std::clamp(log.options_.pending_bytes_max / queue_batches_wanted, batch_bytes,
                             batch_bytes_max)},
      batch_(sizeof(BatchHead), '\0') {
  for (const Level level : {Level::debug, Level::info, Level::warn, Level::error}) {
    std::string& text = after_time_[std::to_underlying(level)];
    text = " " + std::string{name_of(level)} + " ";
    if (!log.options_.context.empty()) {
      text += log.options_.context + " ";
    }
  }
}

LogWriter::~LogWriter() {
  flush();
}

void LogWriter::write(Level level, std::string_view fields, Duration age) {
  if (!wants(level)) {
    return;
  }
  if (log_.shared_) {
    log_.shared_->add(level, fields);
  } else {
    batch_.append(stamp_.of(wall_now() - age)).append(after_time_[std::to_underlying(level)]);
    batch_.append(fields).push_back('\n');
  }
  ++lines_;
  if (batch_.size() >= full_bytes_ || level == Level::error) {
    flush();
  }
}

void LogWriter::flush() {
  if (lines_ == 0) {
    return;
  }
  if (log_.shared_) {
    log_.shared_->flush();
  } else {
    log_.hand_over(batch_.data(), batch_.size(), lines_);
  }
  lines_ = 0;
  batch_.resize(sizeof(BatchHead));
  if (batch_.capacity() > 2 * batch_bytes_max) {
    batch_.shrink_to_fit();  // after a huge line
  }
}

}  // namespace kv::host
