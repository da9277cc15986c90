// The file system functions that the journal and the snapshots need. host::SystemDisk has the
// real ones. The simulator's disk tears writes and loses power.
//
// Every call waits for the disk and returns the system's error. Only interrupted and short calls
// are continued. Several threads may use a Disk, but one File only one at a time.
#pragma once

#include <cerrno>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include "common/core/bytes.h"

namespace kv::storage {

/// Direct writes begin at a multiple of this, and their length is a multiple too.
inline constexpr std::size_t direct_memory_alignment = 4096;
inline constexpr std::size_t direct_file_alignment = 512;

class File {
 public:
  File() = default;
  File(const File&) = delete;
  File& operator=(const File&) = delete;
  virtual ~File() = default;

  /// Writes all of `bytes`. The file grows if necessary.
  virtual std::error_code write_at(std::uint64_t offset, ByteView bytes) = 0;
  /// Like write_at(), for aligned bytes. It bypasses the page cache if the file supports that,
  /// which is cheaper for data that is synced at once and not read soon.
  virtual std::error_code write_directly(std::uint64_t offset, ByteView bytes) {
    return write_at(offset, bytes);
  }
  /// Replaces `out` with up to `count` bytes: fewer only at the end of the file.
  virtual std::error_code read_at(std::uint64_t offset, std::size_t count, Bytes& out) = 0;
  /// Waits until the written data and the file's length survive a loss of power.
  virtual std::error_code sync() = 0;
  /// Like read_at() after sync(), but reads from the disk itself. The page cache may hold data of a
  /// write that the system gave up. With a `count` of 0, the next reads of the file come from the
  /// disk.
  virtual std::error_code read_synced(std::uint64_t offset, std::size_t count, Bytes& out) {
    const std::error_code error = sync();
    return error ? error : read_at(offset, count, out);
  }
  /// Allocates the first `bytes` bytes of the file, and extends it with zeros. Later writes can
  /// still run out of space on file systems that can't allocate (NFSv3, many shared folders), or
  /// that write to new blocks every time (zfs; btrfs and xfs after a reflink copy).
  virtual std::error_code reserve(std::uint64_t bytes) = 0;
  virtual std::error_code size(std::uint64_t& bytes) const = 0;
  /// Cuts off the file's end, or appends zeros that take no space.
  virtual std::error_code resize(std::uint64_t /*bytes*/) {
    return std::make_error_code(std::errc::not_supported);
  }
};

/// Locks a directory for this process while the object exists.
class DirectoryLock {
 public:
  DirectoryLock() = default;
  DirectoryLock(const DirectoryLock&) = delete;
  DirectoryLock& operator=(const DirectoryLock&) = delete;
  virtual ~DirectoryLock() = default;
};

class Disk {
 public:
  enum class Open : std::uint8_t {
    read,
    write,   // must exist; for reading and writing
    create,  // is created, for its owner alone, or emptied if it exists
  };

  Disk() = default;
  Disk(const Disk&) = delete;
  Disk& operator=(const Disk&) = delete;
  virtual ~Disk() = default;

  virtual std::error_code open(const std::string& path, Open how, std::unique_ptr<File>& file) = 0;
  /// Creates the parent directories too.
  virtual std::error_code make_directory(const std::string& path) = 0;
  /// The names in the directory, sorted.
  virtual std::error_code list(const std::string& directory, std::vector<std::string>& names) = 0;
  virtual std::error_code rename(const std::string& from, const std::string& to) = 0;
  virtual std::error_code remove(const std::string& path) = 0;
  /// Waits until created, renamed and removed names in this directory survive a loss of power.
  virtual std::error_code sync_directory(const std::string& path) = 0;
  /// Null if another process has the lock, or the file at `path` can't be created.
  virtual std::unique_ptr<DirectoryLock> lock(const std::string& path) = 0;
  /// The free space of the directory's volume; nothing if it is unknown.
  virtual std::optional<std::uint64_t> free_bytes(const std::string& /*directory*/) {
    return std::nullopt;
  }
  /// The length of a file; nothing if it is unknown.
  virtual std::optional<std::uint64_t> file_bytes(const std::string& path) {
    std::unique_ptr<File> file;
    std::uint64_t bytes = 0;
    return open(path, Open::read, file) || file->size(bytes) ? std::nullopt : std::optional{bytes};
  }
};

/// True if the error only means that the disk is full.
inline bool is_full(std::error_code error) {
  return error == std::errc::no_space_on_device ||
         error == std::error_code{EDQUOT, std::generic_category()};
}

/// True if the error may go away: space, descriptors or memory ran out, or the disk is read-only
/// for now. Then repeat the whole operation later.
inline bool may_pass(std::error_code error) {
  return is_full(error) || error == std::errc::read_only_file_system ||
         error == std::errc::too_many_files_open ||
         error == std::errc::too_many_files_open_in_system || error == std::errc::not_enough_memory;
}

}  // namespace kv::storage
