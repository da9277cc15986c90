// A journal for tests, which they can wait for.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "common/replica/threads/journal.h"
#include "tests/common/storage/memory_disk.h"
#include "tests/must.h"

namespace kv::opened_journal {

using host::Journal;
using host::MemoryDisk;
using Records = std::vector<Bytes>;

/// Waits, without a clock, until something is true about a journal.
class Progress {
 public:
  void happened() {
    const std::lock_guard lock{mutex_};
    changed_.notify_all();
  }

  template <typename Condition>
  void wait_until(Condition condition) {
    std::unique_lock lock{mutex_};
    while (!condition()) {
      changed_.wait_for(lock, std::chrono::milliseconds{1});
    }
  }

 private:
  std::mutex mutex_;  // only for the waiting
  std::condition_variable changed_;
};

/// A journal on a disk, with the records that it read when it was opened.
struct Opened {
  Progress progress;
  std::string fatal;
  std::unique_ptr<Journal> journal;
  Records read;
  std::string why;

  bool open(host::Disk& disk, std::uint64_t from = 0, std::uint64_t segment_bytes = 16 * 1024,
            const std::string& directory = "d") {
    auto opened = Journal::open(disk, {.directory = directory,
                                       .id = 9,
                                       .segment_bytes = segment_bytes,
                                       .queue_bytes_max = 8 * 1024,
                                       .full_retry = std::chrono::milliseconds{1},
                                       .on_progress = [this] { progress.happened(); },
                                       .fatal = [this](const std::string& what) { fatal = what; }});
    journal = opened ? std::move(*opened) : nullptr;
    const auto keep = [this](ByteView record) { read.emplace_back(record); };
    why = opened ? error_text(journal->recover(from, keep)) : error_text(opened);
    return why.empty();
  }

  void append(Records records) { journal->append(records); }
  void append_durably(Records records) {
    append(std::move(records));
    wait_durable();
  }
  void wait_durable() {
    progress.wait_until([&] { return journal->durable_records() == journal->next_record(); });
  }
};

inline Records numbered(std::uint64_t from, std::uint64_t to, std::size_t length = 0) {
  Records records;
  for (; from < to; ++from) {
    records.push_back(std::to_string(from) + Bytes(length, '.'));
  }
  return records;
}

}  // namespace kv::opened_journal
