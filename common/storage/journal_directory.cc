#include "common/storage/journal_directory.h"

#include <fmt/format.h>

#include <algorithm>

namespace kv::storage {

bool is_numbered_name(std::string_view name, std::string_view prefix) {
  return name.starts_with(prefix) && name.size() == prefix.size() + 16 &&
         name.find_first_not_of("0123456789abcdef", prefix.size()) == name.npos;
}

bool is_name_of_spare(std::string_view name) {
  return name.starts_with(spare_prefix) && name.size() > spare_prefix.size() &&
         name.find_first_not_of("0123456789", spare_prefix.size()) == name.npos;
}

std::string JournalDirectory::segment_path(std::uint64_t first_block) const {
  return fmt::format("{}/{}{:016x}", path_, segment_prefix, first_block);
}

std::error_code JournalDirectory::fill_with_zeros(File& file, std::uint64_t bytes,
                                                  const std::function<bool()>& is_late) const {
  // The buffer is static, because this thread may start while the node is running out of memory.
  static char buffer[256 * 1024];
  const ByteView zeros{buffer, sizeof buffer};
  std::error_code error = file.reserve(bytes);
  for (std::uint64_t at = 0; !error && at < bytes; at += zeros.size()) {
    const auto count = static_cast<std::size_t>(std::min<std::uint64_t>(zeros.size(), bytes - at));
    error = file.write_at(at, zeros.substr(0, count));
    if (!error) {
      error = sync(file);  // sync in small steps, because the appends share the disk
    }
    if (is_late && is_late()) {
      break;
    }
  }
  return error;
}

Error journal_error(std::string_view action, const std::string& path, std::error_code error) {
  return {fmt::format("journal: cannot {} {}: {}", action, path, error.message()), error};
}

Result<> journal_result(std::string_view action, const std::string& path, std::error_code error) {
  return error ? Result<>{journal_error(action, path, error)} : Result<>{};
}

}  // namespace kv::storage
