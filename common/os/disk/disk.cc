#include "common/os/disk/disk.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "common/core/check.h"
#include "common/os/disk/file_system_errors.h"
#include "common/os/guest/forks.h"
#include "common/os/process/descriptor.h"
#include "common/os/process/standard_output.h"

namespace kv::host {
namespace {

std::error_code last_error() {
  return {errno, std::generic_category()};
}

class SystemFile final : public File {
 public:
  explicit SystemFile(int number) : descriptor_(number), counts_names_(has_name()) {}

  std::error_code write_at(std::uint64_t offset, ByteView bytes) override {
    go(Way::cached);
    const std::error_code error = write_all(offset, bytes);
    return error ? error : error_if_deleted();
  }

  /// A disk may need larger blocks than ours, and a file system may not support direct writes.
  std::error_code write_directly(std::uint64_t offset, ByteView bytes) override {
    check(offset % direct_file_alignment == 0 && bytes.size() % direct_file_alignment == 0 &&
          reinterpret_cast<std::uintptr_t>(bytes.data()) % direct_memory_alignment == 0);
    knows_direct_ = knows_direct_ && go(Way::direct);
    if (knows_direct_) {
      const std::error_code error = write_all(offset, bytes);
      knows_direct_ = error != std::errc::invalid_argument;
      if (knows_direct_) {
        return error;
      }
    }
    return write_at(offset, bytes);
  }

  std::error_code read_at(std::uint64_t offset, std::size_t count, Bytes& out) override {
    go(Way::cached);
    out.resize(count);
    std::size_t got = 0;
    while (got < count) {
      const ssize_t more = ::pread(descriptor_.number(), out.data() + got, count - got,
                                   static_cast<off_t>(offset + got));
      if (more < 0 && errno == EINTR) {
        continue;
      }
      if (more < 0) {
        return last_error();
      }
      if (more == 0) {
        break;
      }
      got += static_cast<std::size_t>(more);
    }
    out.resize(got);
    return {};
  }

  std::error_code sync() override {
    return ::fdatasync(descriptor_.number()) == 0 ? error_if_deleted() : last_error();
  }

  std::error_code read_synced(std::uint64_t offset, std::size_t count, Bytes& out) override {
    if (const std::error_code error = sync()) {
      return error;
    }
    ::posix_fadvise(descriptor_.number(), static_cast<off_t>(offset), static_cast<off_t>(count),
                    POSIX_FADV_DONTNEED);
    return read_at(offset, count, out);
  }

  /// Where the file system can't allocate, posix_fallocate() would write a byte into each block.
  std::error_code reserve(std::uint64_t bytes) override {
    overwrite_in_place();
    while (::fallocate(descriptor_.number(), 0, 0, static_cast<off_t>(bytes)) != 0) {
      if (errno == EOPNOTSUPP || errno == ENOSYS) {
        std::uint64_t length = 0;
        const std::error_code error = size(length);
        return error || length >= bytes ? error : resize(bytes);
      }
      if (errno != EINTR) {
        return last_error();
      }
    }
    return {};
  }

  std::error_code size(std::uint64_t& bytes) const override {
    struct stat status{};
    if (::fstat(descriptor_.number(), &status) != 0) {
      return last_error();
    }
    bytes = static_cast<std::uint64_t>(status.st_size);
    return {};
  }

  std::error_code resize(std::uint64_t bytes) override {
    return ::ftruncate(descriptor_.number(), static_cast<off_t>(bytes)) == 0 ? std::error_code{}
                                                                             : last_error();
  }

 private:
  enum class Way : std::uint8_t { cached, direct };

  /// It doesn't ask for the file's times: after that, newer kernels update them at the next write.
  bool has_name() const {
    struct statx status{};
    return ::statx(descriptor_.number(), "", AT_EMPTY_PATH, STATX_NLINK, &status) != 0 ||
           status.stx_nlink > 0;
  }

  /// Writes and syncs of a deleted file succeed, but the data ends with the process.
  std::error_code error_if_deleted() const {
    return counts_names_ && !has_name() ? std::make_error_code(std::errc::no_such_file_or_directory)
                                        : std::error_code{};
  }

  /// Makes btrfs overwrite in place, which it only allows while the file is empty. Other file
  /// systems ignore the flag.
  void overwrite_in_place() {
    int flags = 0;
    if (::ioctl(descriptor_.number(), FS_IOC_GETFLAGS, &flags) == 0) {
      flags |= FS_NOCOW_FL;
      ::ioctl(descriptor_.number(), FS_IOC_SETFLAGS, &flags);
    }
  }

  std::error_code write_all(std::uint64_t offset, ByteView bytes) {
    while (!bytes.empty()) {
      const ssize_t count =
          ::pwrite(descriptor_.number(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
      if (count < 0 && errno == EINTR) {
        continue;
      }
      if (count < 0) {
        return last_error();
      }
      bytes.remove_prefix(static_cast<std::size_t>(count));
      offset += static_cast<std::uint64_t>(count);
    }
    return {};
  }

  /// The mode rarely changes: except for its header, a segment is written directly.
  bool go(Way way) {
    if (way == way_) {
      return true;
    }
    const int flags = ::fcntl(descriptor_.number(), F_GETFL);
    const int wanted = way == Way::direct ? flags | O_DIRECT : flags & ~O_DIRECT;
    if (flags < 0 || ::fcntl(descriptor_.number(), F_SETFL, wanted) != 0) {
      return false;
    }
    way_ = way;
    return true;
  }

  Descriptor descriptor_;
  const bool counts_names_;  // some file systems report no names for any file
  Way way_ = Way::cached;
  bool knows_direct_ = true;
};

class SystemLock final : public DirectoryLock {
 public:
  explicit SystemLock(int number) : descriptor_(number) { close_on_fork(number); }
  /// Closing is not enough: a child of vfork() or system() shares the lock until its exec().
  ~SystemLock() override {
    if (creator_.is_this()) {
      ::flock(descriptor_.number(), LOCK_UN);
    }
  }
  bool take() { return ::flock(descriptor_.number(), LOCK_EX | LOCK_NB) == 0; }

 private:
  Descriptor descriptor_;
  CreatorProcess creator_;
};

}  // namespace

std::error_code SystemDisk::open(const std::string& path, Open how, std::unique_ptr<File>& file) {
  int flags = O_CLOEXEC;
  switch (how) {
    case Open::read:
      flags |= O_RDONLY;
      break;
    case Open::write:
      flags |= O_RDWR;
      break;
    case Open::create:
      flags |= O_RDWR | O_CREAT | O_TRUNC;
      break;
  }
  const int number = ::open(path.c_str(), flags, 0600);
  if (number < 0) {
    return last_error();
  }
  file = std::make_unique<SystemFile>(number);
  return {};
}

std::error_code SystemDisk::make_directory(const std::string& path) {
  const std::filesystem::path wanted{path};
  std::error_code error;
  if (path.empty() || std::filesystem::is_directory(wanted, error)) {
    return {};
  }
  const std::string parent = wanted.parent_path();
  if (const auto above = make_directory(parent)) {
    return above;
  }
  std::filesystem::create_directory(wanted, error);
  return error ? error : sync_directory(parent.empty() ? "." : parent);
}

std::error_code SystemDisk::list(const std::string& directory, std::vector<std::string>& names) {
  names.clear();
  std::error_code error;
  std::filesystem::directory_iterator at{directory, error};
  while (!error && at != std::filesystem::directory_iterator{}) {
    names.push_back(at->path().filename());
    at.increment(error);
  }
  std::ranges::sort(names);
  return error;
}

std::error_code SystemDisk::rename(const std::string& from, const std::string& to) {
  return std::rename(from.c_str(), to.c_str()) == 0 ? std::error_code{} : last_error();
}

/// A file system that frees a large file at once delays the journal's syncs by hundreds of
/// milliseconds. So the file shrinks in steps, once it durably has no name. If a step fails,
/// closing the file frees the rest.
std::error_code SystemDisk::remove(const std::string& path) {
  constexpr off_t step_bytes = off_t{4} * 1024 * 1024;
  constexpr off_t large_bytes = 8 * step_bytes;
  const Descriptor file{::open(path.c_str(), O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)};
  if (::unlink(path.c_str()) != 0) {
    return last_error();
  }
  struct stat status{};
  bool shrinks = file.open() && ::fstat(file.number(), &status) == 0 && status.st_nlink == 0 &&
                 status.st_size > large_bytes &&
                 !sync_directory(std::filesystem::path{path}.parent_path());
  for (off_t left = status.st_size - step_bytes; shrinks && left > 0; left -= step_bytes) {
    shrinks = ::ftruncate(file.number(), left) == 0 && ::fdatasync(file.number()) == 0;
  }
  return {};
}

std::error_code SystemDisk::sync_directory(const std::string& path) {
  const Descriptor directory{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (!directory.open()) {
    return last_error();
  }
  return ::fsync(directory.number()) == 0 ? std::error_code{} : directory_sync_error(errno);
}

std::unique_ptr<DirectoryLock> SystemDisk::lock(const std::string& path) {
  auto lock =
      std::make_unique<SystemLock>(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644));
  return lock->take() ? std::move(lock) : nullptr;
}

/// Some shared folders report a size of 0.
std::optional<std::uint64_t> SystemDisk::free_bytes(const std::string& directory) {
  struct statvfs volume{};
  if (::statvfs(directory.c_str(), &volume) != 0 || volume.f_blocks == 0) {
    return std::nullopt;
  }
  return std::uint64_t{volume.f_bavail} * volume.f_frsize;
}

/// It opens nothing, so it needs no descriptor, and does not wait at a named pipe.
std::optional<std::uint64_t> SystemDisk::file_bytes(const std::string& path) {
  std::error_code error;
  const std::uint64_t bytes = std::filesystem::file_size(path, error);
  return error ? std::nullopt : std::optional{bytes};
}

void die_of_disk(const std::string& what) {
  print_error({"fatal: ", what});
  std::_Exit(EXIT_FAILURE);
}

}  // namespace kv::host
