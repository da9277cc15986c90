// The real file system, behind the interface of common/core/disk.h.
#pragma once

#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "common/core/disk.h"

namespace kv::host {

using storage::direct_file_alignment;
using storage::direct_memory_alignment;
using storage::DirectoryLock;
using storage::Disk;
using storage::File;
using storage::is_full;
using storage::may_pass;

class SystemDisk final : public Disk {
 public:
  std::error_code open(const std::string& path, Open how, std::unique_ptr<File>& file) override;
  std::error_code make_directory(const std::string& path) override;
  std::error_code list(const std::string& directory, std::vector<std::string>& names) override;
  std::error_code rename(const std::string& from, const std::string& to) override;
  std::error_code remove(const std::string& path) override;
  std::error_code sync_directory(const std::string& path) override;
  std::unique_ptr<DirectoryLock> lock(const std::string& path) override;
  std::optional<std::uint64_t> free_bytes(const std::string& directory) override;
  std::optional<std::uint64_t> file_bytes(const std::string& path) override;
};

/// Called when the disk fails: prints the reason and ends the process. To continue could
/// acknowledge data that is lost, because a second sync can succeed without writing anything.
[[noreturn]] void die_of_disk(const std::string& what);

}  // namespace kv::host
