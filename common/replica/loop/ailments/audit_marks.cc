#include "common/replica/loop/ailments/audit_marks.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <memory>
#include <optional>
#include <string_view>

namespace kv::host {
namespace {

constexpr std::string_view damaged_name = "damaged";
constexpr std::string_view disputed_prefix = "disputed";

std::string file_name_of(const Difference& dispute) {
  return fmt::format("{}-{}-{}-{}", disputed_prefix, dispute.peer.value, dispute.disk,
                     dispute.index);
}

std::optional<Difference> dispute_named(std::string_view name) {
  Difference dispute;
  const char* const end = name.data() + name.size();
  const char* at = name.data() + std::min(name.size(), disputed_prefix.size());
  const auto take = [&](auto& number) {
    at = at == end ? end : std::from_chars(at + 1, end, number).ptr;
  };
  take(dispute.peer.value);
  take(dispute.disk);
  take(dispute.index);
  return file_name_of(dispute) == name ? std::optional{dispute} : std::nullopt;
}

}  // namespace

Result<AuditMarks> read_marks(storage::Disk& disk, const std::string& directory) {
  std::vector<std::string> names;
  if (const std::error_code error = disk.list(directory, names)) {
    return Error{"cannot list the data directory " + directory + ": " + error.message(), error};
  }
  AuditMarks marks;
  for (const std::string& name : names) {
    marks.is_damaged = marks.is_damaged || name == damaged_name;
    if (const std::optional<Difference> dispute = dispute_named(name)) {
      marks.disputes.push_back(*dispute);
    }
  }
  return marks;
}

Result<> store_marks(storage::Disk& disk, const std::string& directory, const AuditMarks& marks) {
  const Result<AuditMarks> stored = read_marks(disk, directory);
  if (!stored) {
    return stored.error();
  }
  const auto path_of = [&](const std::string& name) { return directory + "/" + name; };
  std::error_code error;
  const auto create = [&](const std::string& name) {
    std::unique_ptr<storage::File> file;
    error = error ? error : disk.open(path_of(name), storage::Disk::Open::create, file);
  };
  if (marks.is_damaged) {
    create(std::string{damaged_name});
  } else {
    std::ranges::for_each(marks.disputes, create, file_name_of);
  }
  for (const Difference& old : stored->disputes) {
    if (!error && !marks.is_damaged && !std::ranges::contains(marks.disputes, old)) {
      error = disk.remove(path_of(file_name_of(old)));
    }
  }
  error = error ? error : disk.sync_directory(directory);
  if (error) {
    return Error{"cannot update the files that record damaged or disputed data in " + directory +
                     ": " + error.message(),
                 error};
  }
  return {};
}

}  // namespace kv::host
