#include "server/replica/health/disk_usage.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

namespace kv::server {

void DiskUsage::start(const std::string& directory, std::uint64_t bytes_max) {
  measure(directory, bytes_max);
  ticker_.start("disk usage", std::chrono::seconds{1},
                [this, directory, bytes_max] { measure(directory, bytes_max); });
}

void DiskUsage::measure(const std::string& directory, std::uint64_t bytes_max) {
  std::error_code error;
  std::uint64_t bytes = 0;
  for (std::filesystem::directory_iterator file{directory, error}, end; !error && file != end;
       file.increment(error)) {
    std::error_code is_gone;  // the journal deletes and renames files meanwhile
    const std::uint64_t size = file->file_size(is_gone);
    bytes += is_gone ? 0 : size;
  }
  if (!error) {
    bytes_ = bytes;
  }
  if (const std::filesystem::space_info space = std::filesystem::space(directory, error); !error) {
    const std::uint64_t left =
        bytes_max == 0 ? UINT64_MAX : bytes_max - std::min(bytes_max, bytes_.load());
    free_bytes_ = std::min<std::uint64_t>(space.available, left);
  }
}

void DiskUsage::append_to(std::vector<host::Metric>& metrics) const {
  const auto append = [&metrics](const char* name, const char* help, std::uint64_t bytes) {
    metrics.push_back({host::Metric::Kind::gauge, name, help, {}, static_cast<double>(bytes)});
  };
  append("disk_bytes", "The size of the files in --data", bytes_);
  append("disk_free_bytes", "The free space of the file system of --data, within --disk-max",
         free_bytes_);
}

}  // namespace kv::server
