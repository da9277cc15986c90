// A disk in memory that can be torn, full, failing or slow, for tests of the journal and of
// snapshots.
#pragma once

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/core/random.h"
#include "common/os/disk/disk.h"

namespace kv::host {

/// Can be used by several threads.
class MemoryDisk final : public Disk {
 public:
  std::error_code open(const std::string& path, Open how, std::unique_ptr<File>& file) override;
  std::error_code make_directory(const std::string&) override { return {}; }
  std::error_code list(const std::string& directory, std::vector<std::string>& names) override;
  std::error_code rename(const std::string& from, const std::string& to) override;
  std::error_code remove(const std::string& path) override;
  std::error_code sync_directory(const std::string& path) override;
  std::unique_ptr<DirectoryLock> lock(const std::string& path) override;

  /// The disk after a loss of power now. Everything that was synced is there. Of the rest, each
  /// sector and each name is kept or lost at random. A unit of 4096 bytes that was being written
  /// may be wiped, with synced data in it.
  std::unique_ptr<MemoryDisk> after_power_loss(Random& random) const;
  /// The disk after a crash of the process only: everything is there, synced or not.
  std::unique_ptr<MemoryDisk> after_kill() const;

  void set_space(std::uint64_t bytes);  // of all files together
  void copy_on_write();                 // from now on, overwriting takes new space too
  void set_read_only(bool read_only);   // writes fail
  void set_descriptors(bool there_are_some);
  std::uint64_t refused_opens() const;  // because there were no descriptors
  /// The next sync of a segment fails. As with kernels, no later sync reports or writes that data.
  /// Spares are left out, because another thread syncs them at any time.
  void fail_next_sync();
  void hold_syncs();  // until release_syncs()
  void release_syncs();
  std::uint64_t syncs() const;
  std::uint64_t bytes_used() const;

  /// The current bytes of a file, synced. Tests read and damage them.
  Bytes content(const std::string& path) const;
  void set_content(const std::string& path, Bytes content);

 private:
  friend class MemoryFile;
  struct Written {
    std::uint64_t offset;
    Bytes bytes;
  };
  struct Content {
    Bytes now;
    Bytes synced;
    std::vector<Written> pending;
  };
  using Names = std::map<std::string, std::shared_ptr<Content>>;

  std::uint64_t bytes_used_locked() const;
  void changed_names();
  std::error_code grow(Content& content, std::uint64_t bytes);
  std::error_code take_descriptor();

  mutable std::mutex mutex_;
  std::condition_variable released_;
  Names names_;
  std::vector<Names> names_since_sync_{{}};  // the first has the synced names
  std::map<std::string, std::weak_ptr<DirectoryLock>> locks_;
  std::uint64_t space_ = UINT64_MAX;
  std::uint64_t syncs_ = 0;
  std::uint64_t refused_opens_ = 0;
  bool copy_on_write_ = false;
  bool read_only_ = false;
  bool descriptors_ = true;
  bool held_ = false;
  bool failing_ = false;
};

}  // namespace kv::host
