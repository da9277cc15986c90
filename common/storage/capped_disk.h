// Makes one directory of a disk behave like a volume of a given size. A replica uses it for a quota
// that the file system does not report (--disk-max).
//
// All files in the directory count with their lengths. A file that would grow beyond the size gets
// ENOSPC, and free_bytes() reports what is left. The disk's own limits apply too.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include "common/core/disk.h"

namespace kv::storage {

/// Use it only for files in `directory`. `disk` must outlive this object, and this object must
/// outlive its open files. For several threads, use host::SharedCappedDisk.
class CappedDisk : public Disk {
 public:
  CappedDisk(Disk& disk, std::string directory, std::uint64_t bytes_max);

  std::uint64_t bytes_max() const { return bytes_max_; }
  /// Call it only while no other thread uses the disk.
  void set_bytes_max(std::uint64_t bytes) { bytes_max_ = bytes; }

  std::error_code open(const std::string& path, Open how, std::unique_ptr<File>& file) override;
  std::error_code make_directory(const std::string& path) override {
    return disk_.make_directory(path);
  }
  std::error_code list(const std::string& directory, std::vector<std::string>& names) override {
    return disk_.list(directory, names);
  }
  std::error_code rename(const std::string& from, const std::string& to) override;
  std::error_code remove(const std::string& path) override { return disk_.remove(path); }
  std::error_code sync_directory(const std::string& path) override {
    return disk_.sync_directory(path);
  }
  std::unique_ptr<DirectoryLock> lock(const std::string& path) override { return disk_.lock(path); }
  std::optional<std::uint64_t> free_bytes(const std::string& directory) override;

 private:
  class CappedFile;

  using Work = std::function<std::error_code()>;

  /// Runs `work`, and no other such work meanwhile. Files grow and change their names only in here,
  /// so measure() counts each byte once. A write within a file's length does not call this.
  virtual std::error_code run_alone(const Work& work) { return work(); }
  std::error_code grow(std::uint64_t bytes, const Work& change);
  std::error_code measure();

  Disk& disk_;
  const std::string directory_;
  std::uint64_t bytes_max_;
  /// The result of the last measure(), plus all growth since then. Freed space shows only at the
  /// next measure().
  std::optional<std::uint64_t> used_bytes_;
};

}  // namespace kv::storage
