#include "common/os/disk/file_system_errors.h"

#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>

#include "common/core/lasting.h"
#include "common/os/process/descriptor.h"

namespace kv::host {
namespace {

bool means_unsupported(int number) {
  return number == EINVAL || number == EOPNOTSUPP || number == ENOSYS || number == ENOLCK;
}

class UnsupportedOperation final : public std::error_category {
 public:
  explicit UnsupportedOperation(const char* operation) : operation_(operation) {}

  std::error_code error_for(int number) const {
    return {number, means_unsupported(number) ? *this : std::generic_category()};
  }

  const char* name() const noexcept override { return "file system"; }
  std::error_condition default_error_condition(int number) const noexcept override {
    return {number, std::generic_category()};
  }
  std::string message(int number) const override {
    return std::string{"its file system cannot "} + operation_ + " (" +
           std::generic_category().message(number) +
           "). Use a folder on a local disk, not a shared or network folder: move the clone, or "
           "name another folder (--data of a server, --dir of `quintet cluster`)";
  }

 private:
  const char* operation_;
};

}  // namespace

std::error_code directory_sync_error(int number) {
  static const Lasting<UnsupportedOperation> sync{"sync a directory"};
  return sync->error_for(number);
}

std::error_code lock_error(int number) {
  static const Lasting<UnsupportedOperation> lock{"lock a file"};
  return lock->error_for(number);
}

Result<> ensure_locks_work(const std::string& path) {
  const Descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!file.open() || ::flock(file.number(), LOCK_SH | LOCK_NB) == 0 || !means_unsupported(errno)) {
    return {};
  }
  const std::error_code error = lock_error(errno);
  return Error{"cannot use " + path + ": " + error.message(), error};
}

}  // namespace kv::host
