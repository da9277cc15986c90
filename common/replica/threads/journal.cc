#include "common/replica/threads/journal.h"

#include <utility>

#include "common/os/clock.h"

namespace kv::host {

Result<std::unique_ptr<Journal>> Journal::open(Disk& disk, Options options) {
  auto files = storage::JournalFiles::open(
      {disk, options.directory, options.sync},
      {.id = options.id, .segment_bytes = options.segment_bytes, .companions = options.companions});
  if (!files) {
    return files.error();
  }
  auto threads = std::make_unique<DiskThreads>(DiskThreads::Options{
      .retry = options.full_retry,
      .on_progress = std::move(options.on_progress),
      .on_rest = std::move(options.on_rest),
      .fatal = std::move(options.fatal),
  });
  std::unique_ptr<Journal> opened{new Journal{std::move(*files), options, std::move(threads)}};
  Journal& journal = *opened;
  journal.threads_->start(storage::DiskJob::records, "journal", [&journal] {
    journal.batch_began_ = run_now();
    const storage::DiskStep step = journal.write();
    return step == storage::DiskStep::done ? journal.sync() : step;
  });
  journal.threads_->start(storage::DiskJob::segments, "segments",
                          [&journal] { return journal.prepare_segments(); });
  return opened;
}

Journal::Journal(storage::JournalFiles files, const Options& options,
                 std::unique_ptr<DiskThreads> threads)
    : storage::Journal(std::move(files), {options.segment_bytes, options.queue_bytes_max},
                       *threads),
      threads_(std::move(threads)) {}

void Journal::on_synced() {
  sync_times_.add(run_now() - batch_began_);
}

void Journal::close() {
  for (const auto job : {storage::DiskJob::records, storage::DiskJob::segments}) {
    end(job);
    threads_->join(job);
  }
  close_files();
}

}  // namespace kv::host
