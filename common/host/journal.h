// Stores a replica's records on disk: appended in order, durable in order, and read again after a
// crash.
//
// It runs storage::JournalFiles on two threads. One creates segments before they are needed; the
// other appends and syncs. Records that arrive during a sync share the next one. So a single record
// is written at once, and many records share one sync.
//
// If a write or sync fails, the process ends: see die_of_disk(). Errors that may_pass() are
// retried. Space is reserved in advance, so room() reports a full disk while the accepted records
// still fit. On file systems where every write takes new blocks, it reports it only when nothing is
// left.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/host/disk.h"
#include "common/storage/journal_directory.h"

namespace kv::host {

class Journal {
 public:
  using Sync = storage::Sync;

  /// What may be appended now.
  enum class Room : std::uint8_t {
    free,  // anything
    wait,  // no new client requests for a moment: the disk is behind. on_progress reports the end
    full,  // no client writes: the disk has no space, or is read-only for now
    none,  // nothing: even accepted records have no space, so nothing becomes durable
  };
  static constexpr bool has_space(Room room) { return room != Room::full && room != Room::none; }

  struct Options {
    std::string directory;  // created if missing
    std::uint64_t id = 1;   // the ID for a new journal; draw it at random
    std::uint64_t segment_bytes = 32 * 1024 * 1024;
    /// From this size on, room() is `wait`. A soft limit: append() never refuses.
    std::size_t queue_bytes_max = 16 * 1024 * 1024;
    Sync sync = Sync::always;
    /// How often to retry after space or descriptors ran out.
    Duration full_retry = std::chrono::seconds{1};
    /// Names, or beginnings of names, of files that only exist if there was a journal.
    std::vector<std::string> companions;
    /// Called on the journal's threads when durable_records() or room() may have changed. It must
    /// not call the journal.
    std::function<void()> on_progress = [] {};
    /// Optional. Called instead, on the writer's thread, when all records are durable. It may call
    /// append() and the queries, so the caller can continue without a thread switch.
    std::function<void()> on_rest;
    /// Called at most once, on any of the journal's threads. If it returns, as in tests, nothing
    /// further becomes durable.
    std::function<void(const std::string&)> fatal = die_of_disk;
  };

  /// Locks the directory and finds the journal, or creates one. It fails if another process has the
  /// directory, the journal is damaged, or only its companions are there.
  static Result<std::unique_ptr<Journal>> open(Disk& disk, Options options);
  static std::unique_ptr<Journal> open(Disk& disk, Options options, std::string& why);

  Journal(const Journal&) = delete;
  Journal& operator=(const Journal&) = delete;
  ~Journal();  // as close()

  std::uint64_t id() const;
  /// The number of the oldest record that is still there.
  std::uint64_t first_record() const;

  /// Reads every record from number `from` on, in order, drops a torn end, and prepares the journal
  /// for append(). Call it once, before anything else. It fails if there is damage or `from` is not
  /// in the journal. Then don't use what was read.
  Result<> recover(std::uint64_t from, const std::function<void(ByteView)>& on_record);
  bool recover(std::uint64_t from, const std::function<void(ByteView)>& on_record,
               std::string& why) {
    return recover(from, on_record).succeeded(why);
  }

  /// Reads every record from number `from` on again, in order. Call it only while all records are
  /// durable, from the thread that appends. It fails if the disk does, or if the records are
  /// missing (damaged or truncated).
  Result<> read(std::uint64_t from, const std::function<void(ByteView)>& on_record);
  bool read(std::uint64_t from, const std::function<void(ByteView)>& on_record, std::string& why) {
    return read(from, on_record).succeeded(why);
  }

  /// Appends records in order, and empties `records`. Each has at most wire::record_bytes_max
  /// bytes. Call it from one thread.
  void append(std::vector<Bytes>& records);

  /// The number of the next record, so the number of all records ever appended.
  std::uint64_t next_record() const;
  /// All records below this number are durable. With Sync::never: were written.
  std::uint64_t durable_records() const;
  /// Bytes on disk of all batches since recover(), and of the batches that recover() read.
  std::uint64_t bytes_written() const;
  /// How many batches were synced.
  std::uint64_t syncs() const;
  Room room() const;
  /// Why there is no space, for example `the disk is full`. Only if has_space() is false.
  std::string why_no_space() const;
  /// The queue for the disk has reached queue_bytes_max: don't add anything.
  bool backlogged() const;

  /// Records below `record` are no longer needed, since a snapshot covers them. Whole segments are
  /// deleted or reused soon.
  void truncate_before(std::uint64_t record);

  /// Waits until everything is durable (unless the disk is full or has failed), and marks an
  /// orderly stop.
  void close();

 private:
  struct State;
  explicit Journal(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace kv::host
