#include "common/os/disk/private_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

namespace kv::host {
namespace {

Error cannot_write(const std::string& path) {
  return {path + ": cannot be written: " + std::strerror(errno)};
}

}  // namespace

Result<Descriptor> open_private_file(const std::string& path) {
  constexpr mode_t mode = S_IRUSR | S_IWUSR;
  Descriptor file{::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, mode)};
  struct stat status{};
  if (!file.open() || ::fstat(file.number(), &status) != 0) {
    return Error{cannot_write(path).message + ". Name a file in an existing, writable folder"};
  }
  // For our own file, fchmod() fails only on a file system without modes, such as FAT.
  if (S_ISREG(status.st_mode) && ::fchmod(file.number(), mode) != 0 &&
      status.st_uid != ::geteuid()) {
    return Error{path + " belongs to another user, who could read its values: name another file"};
  }
  return file;
}

Result<> write_private_file(const std::string& path, std::string_view text) {
  const Result<Descriptor> file = open_private_file(path);
  if (!file) {
    return file.error();
  }
  if (::ftruncate(file->number(), 0) != 0 && errno != EINVAL) {  // EINVAL: a pipe or device
    return cannot_write(path);
  }
  while (!text.empty()) {
    const ssize_t count = ::write(file->number(), text.data(), text.size());
    if (count < 0 && errno != EINTR) {
      return cannot_write(path);
    }
    text.remove_prefix(count < 0 ? 0 : static_cast<std::size_t>(count));
  }
  return {};
}

}  // namespace kv::host
