#include "common/sim/machine/mounted_disk.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace kv::sim {
namespace {

bool is_all_zeros(ByteView bytes) {
  return !bytes.empty() && bytes.front() == '\0' &&
         std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0;
}

std::error_code no_such_file() {
  return std::make_error_code(std::errc::no_such_file_or_directory);
}

}  // namespace

template <typename Change>
std::error_code MountedDisk::with_power(Change change, std::uint64_t new_bytes) {
  if (lost_power()) {
    return std::make_error_code(std::errc::io_error);
  }
  const std::uint64_t wanted_bytes = new_bytes > 0 ? disk_.used_bytes() + new_bytes : 0;
  peak_bytes_ = std::max(peak_bytes_, wanted_bytes);
  if (read_only_ || (new_bytes > 0 && new_bytes > free_bytes({}).value_or(UINT64_MAX))) {
    return std::make_error_code(read_only_ ? std::errc::read_only_file_system
                                           : std::errc::no_space_on_device);
  }
  if (quota_bytes_ > 0 && wanted_bytes > quota_bytes_) {
    return {EDQUOT, std::generic_category()};
  }
  if (changes_left_) {
    --*changes_left_;
  }
  ++changes_;
  change();
  return {};
}

class MountedDisk::OpenFile final : public storage::File {
 public:
  OpenFile(MountedDisk& owner, sim::Disk::FileRef file) : owner_(owner), file_(std::move(file)) {}

  std::error_code write_at(std::uint64_t offset, ByteView bytes) override {
    const std::size_t zeros = is_all_zeros(bytes) ? bytes.size() : 0;  // zeros take no memory
    const auto write = [&] {
      sim::Disk::write(file_, static_cast<std::size_t>(offset), bytes.substr(zeros), zeros);
      owner_.written_bytes_ += bytes.size();
    };
    const std::uint64_t allocated = sim::Disk::allocated_bytes(file_);
    return owner_.with_power(write, std::max(allocated, offset + bytes.size()) - allocated);
  }

  std::error_code read_at(std::uint64_t offset, std::size_t count, Bytes& out) override {
    out = sim::Disk::read(file_, static_cast<std::size_t>(offset), count);
    return owner_.unreadable_ ? std::make_error_code(std::errc::io_error) : std::error_code{};
  }

  std::error_code sync() override {
    return owner_.with_power([this] {
      owner_.disk_.sync(file_);
      ++owner_.syncs_;
    });
  }

  std::error_code reserve(std::uint64_t bytes) override {
    const std::size_t length = sim::Disk::length(file_);
    const std::size_t more = bytes > length ? static_cast<std::size_t>(bytes) - length : 0;
    if (!owner_.allocates_) {
      return owner_.with_power([&] { sim::Disk::append_hole(file_, more); });
    }
    return owner_.with_power([&] { sim::Disk::write(file_, length, {}, more); }, more);
  }

  std::error_code size(std::uint64_t& bytes) const override {
    bytes = sim::Disk::length(file_);
    return {};
  }

  std::error_code resize(std::uint64_t bytes) override {
    return owner_.with_power([&] { owner_.disk_.resize(file_, static_cast<std::size_t>(bytes)); });
  }

 private:
  MountedDisk& owner_;
  sim::Disk::FileRef file_;
};

std::error_code MountedDisk::open(const std::string& path, Open how,
                                  std::unique_ptr<storage::File>& file) {
  if (how == Open::create) {
    return with_power([&] { file = std::make_unique<OpenFile>(*this, disk_.create(path)); });
  }
  if (!disk_.holds(path)) {
    return no_such_file();
  }
  file = std::make_unique<OpenFile>(*this, disk_.open(path));
  return {};
}

std::error_code MountedDisk::list(const std::string& directory, std::vector<std::string>& names) {
  names = disk_.names(directory + "/");
  for (std::string& name : names) {
    name.erase(0, directory.size() + 1);
  }
  return {};
}

std::error_code MountedDisk::rename(const std::string& from, const std::string& to) {
  return disk_.holds(from) ? with_power([&] { disk_.rename(from, to); }) : no_such_file();
}

std::error_code MountedDisk::remove(const std::string& path) {
  return disk_.holds(path) ? with_power([&] { disk_.remove(path); }) : no_such_file();
}

std::error_code MountedDisk::sync_directory(const std::string& /*path*/) {
  return with_power([this] {
    disk_.sync_folder();
    ++syncs_;
  });
}

/// Always succeeds, because only one process at a time runs on a simulated disk.
std::unique_ptr<storage::DirectoryLock> MountedDisk::lock(const std::string& /*path*/) {
  return std::make_unique<storage::DirectoryLock>();
}

std::optional<std::uint64_t> MountedDisk::free_bytes(const std::string& /*directory*/) {
  if (!full_ && volume_bytes_ == 0) {
    return std::nullopt;
  }
  return full_ ? 0 : volume_bytes_ - std::min(volume_bytes_, disk_.used_bytes());
}

}  // namespace kv::sim
