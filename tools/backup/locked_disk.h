// The real disk, for storage code that runs in a directory whose lock the caller already holds.
#pragma once

#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "common/os/disk/disk.h"

namespace kv::backup {

class LockedDisk final : public host::Disk {
 public:
  /// `discarded`: nothing on the disk changes. Recovery repairs a journal's end and removes
  /// unfinished files, but it reads nothing that it has written.
  enum class Writes : bool { discarded, real };

  explicit LockedDisk(Writes writes) : writes_(writes) {}

  std::error_code open(const std::string& path, Open how,
                       std::unique_ptr<host::File>& file) override;
  std::error_code make_directory(const std::string& path) override {
    return discards() ? std::error_code{} : disk_.make_directory(path);
  }
  std::error_code list(const std::string& directory, std::vector<std::string>& names) override {
    return disk_.list(directory, names);
  }
  std::error_code rename(const std::string& from, const std::string& to) override {
    return discards() ? std::error_code{} : disk_.rename(from, to);
  }
  std::error_code remove(const std::string& path) override {
    return discards() ? std::error_code{} : disk_.remove(path);
  }
  std::error_code sync_directory(const std::string& path) override {
    return discards() ? std::error_code{} : disk_.sync_directory(path);
  }
  std::unique_ptr<host::DirectoryLock> lock(const std::string& /*path*/) override {
    return std::make_unique<host::DirectoryLock>();
  }

 private:
  bool discards() const { return writes_ == Writes::discarded; }

  const Writes writes_;
  host::SystemDisk disk_;
};

}  // namespace kv::backup
