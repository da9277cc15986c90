#include "tools/backup/new_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "common/os/disk/disk.h"

namespace kv::backup {
namespace {

/// Small steps: a replica's journal may share the disk, and would wait behind a long sync.
constexpr std::uint64_t unsynced_bytes_max = std::uint64_t{4} * 1024 * 1024;

Error exists_already(const std::string& path) {
  return {path + " exists, and a backup replaces nothing: choose another name"};
}

/// For the system call that has just failed.
Error cannot_write(const std::string& path) {
  const std::error_code error{errno, std::generic_category()};
  if (error == std::errc::file_exists) {
    return exists_already(path);
  }
  return {"cannot write " + path + ": " + error.message(), error};
}

std::string directory_of(const std::string& path) {
  const std::string directory = std::filesystem::path{path}.parent_path();
  return directory.empty() ? "." : directory;
}

std::string link_to(const host::Descriptor& descriptor) {
  return "/proc/self/fd/" + std::to_string(descriptor.number());
}

}  // namespace

Result<NewFile> NewFile::create(const std::string& path) {
  struct stat status{};
  if (::lstat(path.c_str(), &status) == 0) {
    return exists_already(path);
  }
  if (errno != ENOENT) {
    return cannot_write(path);
  }
  host::Descriptor nameless{
      ::open(directory_of(path).c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, S_IRUSR | S_IWUSR)};
  if (nameless.open() && ::access(link_to(nameless).c_str(), F_OK) == 0) {
    return NewFile{path, "", std::move(nameless)};
  }
  std::string temporary = path + ".unfinished-XXXXXX";
  host::Descriptor named{::mkostemp(temporary.data(), O_CLOEXEC)};
  if (!named.open()) {
    return cannot_write(path);
  }
  return NewFile{path, std::move(temporary), std::move(named)};
}

NewFile::NewFile(std::string path, std::string temporary, host::Descriptor descriptor)
    : path_(std::move(path)),
      temporary_(std::move(temporary)),
      descriptor_(std::move(descriptor)) {}

NewFile::NewFile(NewFile&& other) noexcept
    : path_(std::move(other.path_)),
      temporary_(std::exchange(other.temporary_, {})),
      descriptor_(std::move(other.descriptor_)),
      unsynced_bytes_(other.unsynced_bytes_) {}

NewFile::~NewFile() {
  if (!temporary_.empty()) {
    ::unlink(temporary_.c_str());
  }
}

Result<> NewFile::append(ByteView bytes) {
  unsynced_bytes_ += bytes.size();
  while (!bytes.empty()) {
    const ssize_t count = ::write(descriptor_.number(), bytes.data(), bytes.size());
    if (count < 0 && errno != EINTR) {
      return cannot_write(path_);
    }
    bytes.remove_prefix(count < 0 ? 0 : static_cast<std::size_t>(count));
  }
  if (unsynced_bytes_ >= unsynced_bytes_max) {
    unsynced_bytes_ = 0;
    if (::fdatasync(descriptor_.number()) != 0) {
      return cannot_write(path_);
    }
  }
  return {};
}

Result<Bytes> NewFile::read(std::uint64_t offset, std::size_t count) const {
  Bytes bytes(count, '\0');
  std::size_t got = 0;
  for (ssize_t more = 1; more != 0 && got < count;) {
    more = ::pread(descriptor_.number(), bytes.data() + got, count - got,
                   static_cast<off_t>(offset + got));
    if (more < 0 && errno != EINTR) {
      const std::error_code error{errno, std::generic_category()};
      return Error{"cannot be read: " + error.message(), error};
    }
    got += more < 0 ? 0 : static_cast<std::size_t>(more);
  }
  bytes.resize(got);
  return bytes;
}

Result<> NewFile::publish() {
  if (::fsync(descriptor_.number()) != 0 || !take_name()) {
    return cannot_write(path_);
  }
  if (const std::error_code error = host::SystemDisk{}.sync_directory(directory_of(path_))) {
    ::unlink(path_.c_str());
    return Error{"cannot sync the directory of " + path_ + ": " + error.message(), error};
  }
  return {};
}

/// Each of these calls fails if the name exists. Some file systems only have one of the last two.
bool NewFile::take_name() {
  if (temporary_.empty()) {
    return ::linkat(AT_FDCWD, link_to(descriptor_).c_str(), AT_FDCWD, path_.c_str(),
                    AT_SYMLINK_FOLLOW) == 0;
  }
  if (::renameat2(AT_FDCWD, temporary_.c_str(), AT_FDCWD, path_.c_str(), RENAME_NOREPLACE) == 0) {
    temporary_.clear();
    return true;
  }
  return ::link(temporary_.c_str(), path_.c_str()) == 0;
}

}  // namespace kv::backup
