// The inside of a Journal, shared by the files that implement it: journal.cc runs it,
// journal_recovery.cc reads it after a restart.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <new>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "common/host/disk.h"
#include "common/host/journal.h"
#include "common/wire/journal_format.h"

namespace kv::host {

inline constexpr std::string_view segment_prefix = "segment-";
inline constexpr std::string_view spare_prefix = "spare-";

/// Names that sort in the order of the segments: 16 hexadecimal digits of the first block's number.
std::string segment_name(std::uint64_t first_block);

/// An error message in one line: the action, the file and the reason.
std::string failed(std::string_view what, const std::string& path, std::error_code error);

/// Aligned memory for direct writes.
class DiskBuffer {
 public:
  /// Makes room for `bytes`. When the buffer grows, its content is lost.
  char* room(std::size_t bytes) {
    if (bytes > bytes_) {
      memory_.reset(static_cast<char*>(::operator new[](bytes, alignment)));
      bytes_ = bytes;
    }
    return memory_.get();
  }

 private:
  static constexpr std::align_val_t alignment{direct_memory_alignment};
  struct Free {
    void operator()(char* memory) const { ::operator delete[](memory, alignment); }
  };

  std::unique_ptr<char[], Free> memory_;
  std::size_t bytes_ = 0;
};

struct Journal::State {
  struct Segment {
    std::string path;
    wire::SegmentHeader header;
  };
  struct Stretch {  // records of a segment, and how much of its file they take
    std::uint64_t from;
    std::uint64_t until;
    std::uint64_t bytes_max;
  };
  struct Spare {
    std::string path;
    std::unique_ptr<File> file;
  };

  State(Disk& the_disk, Options the_options) : disk(the_disk), options(std::move(the_options)) {}

  // --- set up, before the threads run
  bool open(std::string& why);
  bool read_headers(const std::vector<std::string>& names, std::string& why);
  bool begin_first_segment(const std::vector<std::string>& names, std::string& why);
  bool recover(std::uint64_t from, const std::function<void(ByteView)>& on_record,
               std::string& why);
  bool recover_segment(std::size_t number, std::uint64_t from,
                       const std::function<void(ByteView)>& on_record, std::string& why);
  std::error_code settle_end(ByteView bytes, const wire::SegmentEnd& end);
  bool read(std::uint64_t from, const std::function<void(ByteView)>& on_record, std::string& why);
  bool read_segment(const Segment& segment, const Stretch& stretch,
                    const std::function<void(ByteView)>& on_record, std::string& why) const;
  void start_threads();

  // --- the writer's thread
  void write_all_that_comes();
  bool write_records(std::span<const Bytes> records);
  bool write_batch(std::span<const Bytes> records);
  void tell_progress(bool more_to_write);
  bool roll();
  bool take_spare(Spare& spare);
  bool begin_segment(Spare spare);
  bool tell_that_another_follows();
  std::error_code end_old_segment(const wire::SegmentHeader& header);
  void close();

  // --- the maker's thread
  void make_what_is_needed();
  std::error_code make_spare();
  std::error_code open_spare(Spare& made);
  std::error_code fill_with_zeros(File& made) const;
  std::error_code free_segment(Segment& segment);

  std::string path_of(std::string_view name) const {
    return options.directory + "/" + std::string{name};
  }
  bool good(std::error_code error, std::string_view what, const std::string& path);
  template <typename Step>
  bool insist(std::string_view what, const std::string& path, Step step);
  template <typename Write>
  bool insist_on_writing(File& to_write, const std::string& path, Write write);
  std::error_code sync_file(File& to_sync) const {
    return options.sync == Sync::always ? to_sync.sync() : std::error_code{};
  }
  std::error_code sync_directory() const {
    return options.sync == Sync::always ? disk.sync_directory(options.directory)
                                        : std::error_code{};
  }
  /// Where the last batch of a segment must end: the last unit says that another segment follows.
  std::size_t batches_end() const { return options.segment_bytes - wire::journal_unit_bytes; }
  static bool is_current(const Segment& segment) {
    return segment.header.version == wire::SegmentHeader{}.version;
  }
  std::uint64_t room_left_locked() const;
  void free_old_locked();

  Disk& disk;
  Options options;
  std::unique_ptr<DirectoryLock> directory_lock;
  std::uint64_t journal_id = 0;

  // Used by the writer's thread only, once it runs.
  std::unique_ptr<File> file;
  std::string file_path;
  bool file_is_current = true;  // its format is the one that is written
  wire::JournalPlace place;
  DiskBuffer encoded;

  // Used by the maker's thread only, once it runs.
  std::string reusable;  // the path of a freed segment that becomes the spare
  std::uint64_t spares_made = 0;

  mutable std::mutex mutex;  // guards everything below
  std::condition_variable writer_wakes;
  std::condition_variable maker_wakes;
  std::vector<Bytes> queue;
  std::vector<Bytes> spent;       // written; the thread that allocated them frees them cheapest
  std::size_t pending_bytes = 0;  // appended and not durable yet
  std::size_t offset = 0;         // where the next batch goes in the current segment
  std::deque<Segment> segments;   // oldest first; the last is in use
  std::deque<Segment> freed;
  std::uint64_t unneeded = 0;  // lower records can be deleted …
  bool being_read = false;     // … but not while this is true
  std::unique_ptr<Spare> spare;
  bool writer_sleeps = false;
  bool writer_starves = false;  // it needs a spare segment
  std::error_code no_spare;     // why there is no spare, while the maker retries
  bool was_full = false;        // when room() was asked last
  std::error_code
      no_write;  // why the last write failed, while the writer retries; only the writer changes it
  bool running = false;  // the threads run
  bool closing = false;  // the writer ends when all is written
  bool closed = false;   // the maker ends
  bool dead = false;

  std::atomic<std::uint64_t> handed_over{0};
  std::atomic<std::uint64_t> durable{0};
  std::atomic<std::uint64_t> syncs{0};
  std::atomic<std::uint64_t> bytes_written{0};
  std::thread writer;
  std::thread maker;
};

}  // namespace kv::host
