#include "tools/backup/locked_disk.h"

#include <utility>

namespace kv::backup {
namespace {

class UnchangedFile final : public host::File {
 public:
  explicit UnchangedFile(std::unique_ptr<File> file) : file_(std::move(file)) {}

  std::error_code read_at(std::uint64_t offset, std::size_t count, Bytes& out) override {
    return file_->read_at(offset, count, out);
  }
  std::error_code size(std::uint64_t& bytes) const override { return file_->size(bytes); }
  std::error_code write_at(std::uint64_t /*offset*/, ByteView /*bytes*/) override { return {}; }
  std::error_code sync() override { return {}; }
  std::error_code reserve(std::uint64_t /*bytes*/) override { return {}; }

 private:
  std::unique_ptr<File> file_;
};

}  // namespace

std::error_code LockedDisk::open(const std::string& path, Open how,
                                 std::unique_ptr<host::File>& file) {
  if (!discards()) {
    return disk_.open(path, how, file);
  }
  if (how == Open::create) {
    return std::make_error_code(std::errc::read_only_file_system);
  }
  const std::error_code error = disk_.open(path, Open::read, file);
  if (!error) {
    file = std::make_unique<UnchangedFile>(std::move(file));
  }
  return error;
}

}  // namespace kv::backup
