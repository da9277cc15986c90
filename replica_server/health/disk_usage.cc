#include "replica_server/health/disk_usage.h"

#include <filesystem>
#include <system_error>

namespace kv::rpc {

void DiskUsage::start(const std::string& directory) {
  measure(directory);
  ticker_.start("disk usage", std::chrono::seconds{1}, [this, directory] { measure(directory); });
}

void DiskUsage::measure(const std::string& directory) {
  std::error_code error;
  if (const std::filesystem::space_info space = std::filesystem::space(directory, error); !error) {
    free_bytes_ = space.available;
  }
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
}

void DiskUsage::append_to(std::vector<host::Metric>& metrics) const {
  const auto append = [&metrics](const char* name, const char* help, std::uint64_t bytes) {
    metrics.push_back({host::Metric::Kind::gauge, name, help, {}, static_cast<double>(bytes)});
  };
  append("disk_bytes", "The size of the files in --data", bytes_);
  append("disk_free_bytes", "The free space of the file system of --data", free_bytes_);
}

}  // namespace kv::rpc
