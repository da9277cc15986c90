#include "common/storage/capped_disk.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace kv::storage {

/// Calls `change`, which lengthens a file by `bytes`, if that much space is left.
std::error_code CappedDisk::grow(std::uint64_t bytes, const Work& change) {
  if (!used_bytes_ || *used_bytes_ + bytes > bytes_max_) {
    if (const std::error_code error = measure()) {
      return error;
    }
  }
  const std::uint64_t wanted = used_bytes_.value_or(0) + bytes;
  if (wanted > bytes_max_) {
    return std::make_error_code(std::errc::no_space_on_device);
  }
  used_bytes_ = wanted;  // a change that fails may still have taken a part
  return change();
}

class CappedDisk::CappedFile final : public File {
 public:
  CappedFile(CappedDisk& owner, std::unique_ptr<File> file)
      : owner_(owner), file_(std::move(file)) {}

  std::error_code write_at(std::uint64_t offset, ByteView bytes) override {
    return reach(offset + bytes.size(), [&] { return file_->write_at(offset, bytes); });
  }
  std::error_code write_directly(std::uint64_t offset, ByteView bytes) override {
    return reach(offset + bytes.size(), [&] { return file_->write_directly(offset, bytes); });
  }
  std::error_code reserve(std::uint64_t bytes) override {
    return reach(bytes, [&] { return file_->reserve(bytes); });
  }
  std::error_code resize(std::uint64_t bytes) override {
    const std::error_code error = reach(bytes, [&] { return file_->resize(bytes); });
    length_ = std::min(length_, bytes);
    return error;
  }

  std::error_code read_at(std::uint64_t offset, std::size_t count, Bytes& out) override {
    return file_->read_at(offset, count, out);
  }
  std::error_code read_synced(std::uint64_t offset, std::size_t count, Bytes& out) override {
    return file_->read_synced(offset, count, out);
  }
  std::error_code sync() override { return file_->sync(); }
  std::error_code size(std::uint64_t& bytes) const override { return file_->size(bytes); }

 private:
  /// Calls `change`, which needs a file of at least `end` bytes.
  template <typename Change>
  std::error_code reach(std::uint64_t end, Change change) {
    if (const std::error_code error = end > length_ ? file_->size(length_) : std::error_code{}) {
      return error;
    }
    if (end <= length_) {
      return change();
    }
    return owner_.run_alone([&] { return owner_.grow(end - length_, change); });
  }

  CappedDisk& owner_;
  const std::unique_ptr<File> file_;
  std::uint64_t length_ = 0;  // the file is at least this long
};

CappedDisk::CappedDisk(Disk& disk, std::string directory, std::uint64_t bytes_max)
    : disk_(disk), directory_(std::move(directory)), bytes_max_(bytes_max) {}

std::error_code CappedDisk::open(const std::string& path, Open how, std::unique_ptr<File>& file) {
  const std::error_code error = disk_.open(path, how, file);
  if (!error && how != Open::read) {
    file = std::make_unique<CappedFile>(*this, std::move(file));
  }
  return error;
}

std::error_code CappedDisk::rename(const std::string& from, const std::string& to) {
  return run_alone([&] { return disk_.rename(from, to); });
}

std::optional<std::uint64_t> CappedDisk::free_bytes(const std::string& directory) {
  std::uint64_t left = 0;
  // After an error, the last result still serves.
  std::ignore = run_alone([&] {
    const std::error_code error = measure();
    left = bytes_max_ - std::min(bytes_max_, used_bytes_.value_or(0));
    return error;
  });
  return std::min(left, disk_.free_bytes(directory).value_or(left));
}

std::error_code CappedDisk::measure() {
  std::vector<std::string> names;
  if (const std::error_code error = disk_.list(directory_, names)) {
    return error;
  }
  std::uint64_t bytes = 0;
  for (const std::string& name : names) {
    bytes +=
        disk_.file_bytes(directory_ + "/" + name).value_or(0);  // it may just have been removed
  }
  used_bytes_ = bytes;
  return {};
}

}  // namespace kv::storage
