// Runs the journal (common/storage/journal.h) on two threads. One thread creates the journal's
// files (segments), and the other appends records and syncs them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "common/core/time.h"
#include "common/os/disk/disk.h"
#include "common/os/disk/sync_times.h"
#include "common/replica/threads/disk_threads.h"
#include "common/storage/journal.h"
#include "common/storage/journal_directory.h"

namespace kv::host {

class Journal final : public storage::Journal {
 public:
  using Sync = storage::Sync;

  struct Options {
    std::string directory;  // created if missing
    std::uint64_t id = 1;   // the ID for a new journal; choose it at random
    /// Segments grow to this length.
    std::uint64_t segment_bytes = storage::SegmentSizes::bytes_max_default;
    /// When this many bytes wait to be written, space() returns `wait`. The limit is soft: append()
    /// never refuses.
    std::size_t queue_bytes_max = 16 * 1024 * 1024;
    Sync sync = Sync::always;
    /// The pause before another attempt, after disk space or file descriptors ran out.
    Duration full_retry = std::chrono::seconds{1};
    /// The names, or prefixes of names, of files that are only ever created beside a journal. If
    /// such a file exists without a journal, the journal was lost, and open() fails.
    std::vector<std::string> companions;
    /// Called on the journal's threads when durable_records() or space() may have changed. The
    /// callback must not call the journal.
    std::function<void()> on_progress = [] {};
    /// If set, the writer's thread calls this instead of on_progress when all records are durable.
    /// The callback may call append() and the journal's queries, so the caller can continue without
    /// a thread switch.
    std::function<void()> on_rest;
    /// Called at most once, on any of the journal's threads. If it returns, nothing further
    /// becomes durable.
    std::function<void(const std::string&)> fatal = die_of_disk;
  };

  /// Locks the directory, and opens the journal in it or creates one. Fails if another process has
  /// locked the directory, if the journal is damaged, or if Options::companions exist without a
  /// journal.
  static Result<std::unique_ptr<Journal>> open(Disk& disk, Options options);

  Journal(const Journal&) = delete;
  Journal& operator=(const Journal&) = delete;
  ~Journal() override { close(); }

  /// Waits until everything is durable (unless the disk is full or has failed), and records on the
  /// disk that the journal was closed cleanly.
  void close();

  /// Any thread may call this.
  const SyncTimes& sync_times() const { return sync_times_; }

 private:
  Journal(storage::JournalFiles files, const Options& options,
          std::unique_ptr<DiskThreads> threads);

  void on_synced() override;

  std::unique_ptr<DiskThreads> threads_;
  Instant batch_began_{};  // only the thread that writes records uses this
  SyncTimes sync_times_;
};

}  // namespace kv::host
