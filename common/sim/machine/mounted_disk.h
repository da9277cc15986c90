// A simulated disk behind the interface that the real journal and snapshot files use.
//
// The power can fail in the middle of a call to the journal or the snapshot files. From then on,
// every change of the disk fails and has no effect. So the call returns an error, and the disk
// stays as it was when the power failed.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "common/core/disk.h"
#include "common/sim/machine/disk.h"

namespace kv::sim {

/// The disk has one directory. `disk` must outlive this object, and this object must outlive its
/// open files.
class MountedDisk final : public storage::Disk {
 public:
  explicit MountedDisk(sim::Disk& disk) : disk_(disk) {}

  /// Lets this many more writes, syncs and changes of names succeed. Then the power fails.
  void lose_power_after(std::uint64_t changes) { changes_left_ = changes; }
  void restore_power() { changes_left_.reset(); }
  bool lost_power() const { return changes_left_ == 0; }
  /// While the disk is full, no file can grow. Space that a file already has stays usable.
  void set_full(bool full) { full_ = full; }
  /// If `allocates` is false, File::reserve() sets a file's length without taking space.
  void set_allocates(bool allocates) { allocates_ = allocates; }
  /// Limits the space of all files together; 0: no limit.
  void set_volume_bytes(std::uint64_t bytes) { volume_bytes_ = bytes; }
  /// Limits the space like set_volume_bytes(), but free_bytes() does not show this limit, and the
  /// error is EDQUOT.
  void set_quota_bytes(std::uint64_t bytes) { quota_bytes_ = bytes; }
  /// While the disk is read-only, nothing can be changed or synced.
  void set_read_only(bool read_only) { read_only_ = read_only; }
  /// While the disk is unreadable, each read fails with EIO.
  void set_unreadable(bool unreadable) { unreadable_ = unreadable; }

  /// How many syncs of files and of the directory have succeeded.
  std::uint64_t syncs() const { return syncs_; }
  std::uint64_t written_bytes() const { return written_bytes_; }
  /// How many writes, syncs and changes of names have succeeded.
  std::uint64_t changes() const { return changes_; }
  /// Returns the largest total size that the files have reached, or tried to reach, since the last
  /// call.
  std::uint64_t take_peak_bytes() { return std::exchange(peak_bytes_, 0); }

  std::error_code open(const std::string& path, Open how,
                       std::unique_ptr<storage::File>& file) override;
  std::error_code make_directory(const std::string& /*path*/) override { return {}; }
  std::error_code list(const std::string& directory, std::vector<std::string>& names) override;
  std::error_code rename(const std::string& from, const std::string& to) override;
  std::error_code remove(const std::string& path) override;
  std::error_code sync_directory(const std::string& path) override;
  std::unique_ptr<storage::DirectoryLock> lock(const std::string& path) override;
  std::optional<std::uint64_t> free_bytes(const std::string& directory) override;

 private:
  class OpenFile;

  template <typename Change>
  std::error_code with_power(Change change, std::uint64_t new_bytes = 0);

  sim::Disk& disk_;
  std::optional<std::uint64_t> changes_left_;
  std::uint64_t volume_bytes_ = 0;
  std::uint64_t quota_bytes_ = 0;
  std::uint64_t syncs_ = 0;
  std::uint64_t written_bytes_ = 0;
  std::uint64_t changes_ = 0;
  std::uint64_t peak_bytes_ = 0;
  bool allocates_ = true;
  bool full_ = false;
  bool read_only_ = false;
  bool unreadable_ = false;
};

}  // namespace kv::sim
