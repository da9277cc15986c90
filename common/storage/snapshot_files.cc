#include "common/storage/snapshot_files.h"

#include <fmt/format.h>

#include <charconv>
#include <utility>

#include "common/core/check.h"
#include "common/wire/checksum.h"
#include "common/wire/fixed.h"

namespace kv::storage {
namespace {

constexpr ByteView magic = "QTSNAP01";
constexpr std::uint32_t version = 1;
constexpr std::size_t head_bytes = 40;
constexpr std::size_t chunk_head_bytes = 16;
constexpr std::uint32_t last_mark = UINT32_MAX;
constexpr std::uint32_t chunk_bytes_max = 64 * 1024 * 1024;

std::uint64_t checksum_of_chunk(ByteView head, ByteView body, std::uint64_t before) {
  return wire::checksum(body, wire::checksum(head.substr(0, 8), before));
}

Bytes encode_head(std::uint64_t journal, std::uint64_t record) {
  Bytes head{magic};
  wire::append_fixed(head, version);
  wire::append_fixed(head, std::uint32_t{0});
  wire::append_fixed(head, journal);
  wire::append_fixed(head, record);
  wire::append_fixed(head, wire::checksum(head));
  return head;
}

Bytes encode_chunk_head(std::uint32_t length, std::uint32_t number, ByteView body,
                        std::uint64_t& chain) {
  Bytes head;
  wire::append_fixed(head, length);
  wire::append_fixed(head, number);
  chain = checksum_of_chunk(head, body, chain);
  wire::append_fixed(head, chain);
  return head;
}

/// Reads one file step by step. A step returns false after an error, which flaw() explains.
class Walk {
 public:
  Walk(File& file, std::string path, bool read_error_is_damage)
      : file_(file), path_(std::move(path)), read_error_is_damage_(read_error_is_damage) {}

  std::uint64_t at() const { return offset_; }

  bool take(std::size_t count, Bytes& out) {
    if (const auto error = file_.read_at(offset_, count, out)) {
      flaw_ = {.error = {"snapshot: cannot read " + path_ + ": " + error.message(), error},
               .is_damage = read_error_is_damage_ && !may_pass(error)};
      return false;
    }
    if (out.size() < count) {
      return damaged("ends too soon");
    }
    offset_ += count;
    return true;
  }

  bool damaged(const std::string& what) {
    flaw_ = {.error = {fmt::format("snapshot: {} at offset {} {}", path_, offset_, what)},
             .is_damage = true};
    return false;
  }

  const std::optional<SnapshotFiles::Flaw>& flaw() const { return flaw_; }

 private:
  File& file_;
  std::string path_;
  bool read_error_is_damage_;
  std::uint64_t offset_ = 0;
  std::optional<SnapshotFiles::Flaw> flaw_;
};

bool read_chunks(Walk& walk, const Bytes& wanted_head,
                 const std::function<void(ByteView)>& on_chunk) {
  Bytes head;
  if (!walk.take(head_bytes, head)) {
    return false;
  }
  if (head != wanted_head) {
    return walk.damaged("has a header that does not match this journal and format version");
  }
  std::uint64_t chain = wire::get_fixed<std::uint64_t>(head, head_bytes - 8);
  Bytes body;
  for (std::uint32_t number = 0;; ++number) {
    if (!walk.take(chunk_head_bytes, head)) {
      return false;
    }
    const auto length = wire::get_fixed<std::uint32_t>(head, 0);
    const bool last = length == last_mark;
    if (wire::get_fixed<std::uint32_t>(head, 4) != number || (!last && length > chunk_bytes_max)) {
      return walk.damaged("holds no piece " + std::to_string(number));
    }
    if (!walk.take(last ? 0 : length, body)) {
      return false;
    }
    chain = checksum_of_chunk(head, body, chain);
    if (wire::get_fixed<std::uint64_t>(head, 8) != chain) {
      return walk.damaged("does not match the checksum of piece " + std::to_string(number));
    }
    if (last) {
      return true;
    }
    on_chunk(body);
  }
}

}  // namespace

SnapshotFiles::SnapshotFiles(Disk& disk, std::string directory, std::uint64_t journal)
    : disk_(disk), directory_(std::move(directory)), journal_(journal) {}

SnapshotFiles::~SnapshotFiles() {
  abandon();
}

std::string SnapshotFiles::path_of(std::uint64_t record) const {
  return fmt::format("{}/{}{:016x}", directory_, prefix, record);
}

/// Returns 0 for a file that can't be opened. read() reports that if the file is needed.
std::uint64_t SnapshotFiles::kept_bytes() const {
  std::uint64_t bytes = 0;
  for (const Kept& kept : kept_) {
    bytes += kept.bytes;
  }
  return bytes;
}

Result<> SnapshotFiles::find() {
  kept_.clear();
  std::vector<std::string> names;
  if (const auto error = disk_.list(directory_, names)) {
    return Error{"snapshot: cannot read " + directory_ + ": " + error.message(), error};
  }
  for (const std::string& name : names) {
    const std::string path = directory_ + "/" + name;
    has_found_unfinished_ = has_found_unfinished_ || name == unfinished_name;
    if (!name.starts_with(prefix)) {
      continue;
    }
    std::uint64_t record = 0;
    const char* const end = name.data() + name.size();
    const auto parsed = std::from_chars(name.data() + prefix.size(), end, record, 16);
    if (parsed.ec == std::errc{} && parsed.ptr == end && path_of(record) == path) {
      kept_.insert(kept_.begin(), {record, path, disk_.file_bytes(path).value_or(0)});
    }
  }
  return {};
}

Result<> SnapshotFiles::remove_unfinished() {
  const bool exists = std::exchange(has_found_unfinished_, false);
  if (const auto error = exists ? disk_.remove(unfinished_path()) : std::error_code{}) {
    return Error{"snapshot: cannot remove " + unfinished_path() + ": " + error.message(), error};
  }
  return {};
}

Result<std::uint64_t> SnapshotFiles::restore(
    const std::function<void(ByteView)>& on_chunk,
    const std::function<void(const std::string&)>& on_damage) {
  const auto only_check = [](ByteView) {};
  while (!kept_.empty()) {
    const Kept newest = kept_.front();
    const std::optional<Flaw> flaw = read(newest, only_check);
    if (!flaw) {
      const std::optional<Flaw> later = read(newest, on_chunk);
      return later ? later->error : Result<std::uint64_t>{newest.record};
    }
    if (!flaw->is_damage) {
      return flaw->error;
    }
    on_damage(flaw->error.message);
    is_in_doubt_ = true;
    forget(newest);
  }
  return std::uint64_t{0};
}

std::uint64_t SnapshotFiles::needed_from() const {
  return kept_.size() < kept_max ? 0 : kept_[kept_max - 1].record;
}

std::optional<SnapshotFiles::Flaw> SnapshotFiles::read(
    const Kept& snapshot, const std::function<void(ByteView)>& on_chunk) const {
  return read(snapshot, Source::cache, on_chunk);
}

std::optional<SnapshotFiles::Flaw> SnapshotFiles::read_back(
    const Kept& snapshot, const std::function<void(ByteView)>& on_chunk) {
  std::optional<Flaw> flaw = read(snapshot, Source::disk, on_chunk);
  is_in_doubt_ = is_in_doubt_ || flaw;
  return flaw;
}

std::optional<SnapshotFiles::Flaw> SnapshotFiles::read(
    const Kept& snapshot, Source source, const std::function<void(ByteView)>& on_chunk) const {
  std::unique_ptr<File> file;
  std::uint64_t bytes = 0;
  auto error = disk_.open(snapshot.path, Disk::Open::read, file);
  if (!error) {
    error = file->size(bytes);
  }
  if (Bytes nothing; !error && source == Source::disk) {
    error = file->read_synced(0, 0, nothing);
  }
  if (error) {
    return Flaw{{"snapshot: cannot open " + snapshot.path + ": " + error.message(), error}};
  }
  Walk walk{*file, snapshot.path, /*read_error_is_damage=*/source == Source::cache};
  if (read_chunks(walk, encode_head(journal_, snapshot.record), on_chunk) && walk.at() != bytes) {
    walk.damaged("has data after its end");
  }
  return walk.flaw();
}

void SnapshotFiles::forget(const Kept& snapshot) {
  unneeded_.push_back(snapshot.path);
  std::erase_if(kept_, [path = snapshot.path](const Kept& kept) { return kept.path == path; });
}

std::error_code SnapshotFiles::begin(std::uint64_t record) {
  check(!file_);
  record_ = record;
  chunks_ = 0;
  has_reserved_ = false;
  if (const auto error = disk_.open(unfinished_path(), Disk::Open::create, file_)) {
    return error;
  }
  const Bytes head = encode_head(journal_, record);
  chain_ = wire::get_fixed<std::uint64_t>(head, head_bytes - 8);
  offset_ = head.size();
  synced_ = 0;
  return end_unless_good(file_->write_at(0, head));
}

/// finish() must be able to cut the rest off.
std::error_code SnapshotFiles::reserve(std::uint64_t bytes) {
  check(static_cast<bool>(file_));
  has_reserved_ = bytes > offset_ && !file_->resize(offset_);
  return has_reserved_ ? end_unless_good(file_->reserve(bytes)) : std::error_code{};
}

std::error_code SnapshotFiles::add(ByteView chunk, std::uint64_t unsynced_bytes_max) {
  check(file_ && !chunk.empty() && chunk.size() <= chunk_bytes_max);
  const Bytes head =
      encode_chunk_head(static_cast<std::uint32_t>(chunk.size()), chunks_, chunk, chain_);
  auto error = file_->write_at(offset_, head);
  if (!error) {
    error = file_->write_at(offset_ + head.size(), chunk);
  }
  offset_ += head.size() + chunk.size();
  ++chunks_;
  if (!error && offset_ - synced_ >= unsynced_bytes_max) {
    synced_ = offset_;
    error = file_->sync();
  }
  return end_unless_good(error);
}

std::error_code SnapshotFiles::finish() {
  check(static_cast<bool>(file_));
  auto error = file_->write_at(offset_, encode_chunk_head(last_mark, chunks_, {}, chain_));
  if (!error && has_reserved_) {
    error = file_->resize(offset_ + chunk_head_bytes);
  }
  if (!error) {
    error = file_->sync();
  }
  const std::string path = path_of(record_);
  if (!error && is_in_doubt_ && read_back({record_, unfinished_path()}, [](ByteView) {})) {
    error = std::make_error_code(unverified);
  }
  if (!error) {
    error = disk_.rename(unfinished_path(), path);
  }
  if (error) {
    return end_unless_good(error);
  }
  file_.reset();
  std::erase_if(kept_, [this](const Kept& kept) { return kept.record == record_; });
  std::erase(unneeded_, path);
  if ((error = disk_.sync_directory(directory_))) {
    unneeded_.push_back(path);  // its name may not be durable, so it does not count
    return error;
  }
  kept_.insert(kept_.begin(), {record_, path, offset_ + chunk_head_bytes});
  is_in_doubt_ = false;
  return remove_old();
}

std::error_code SnapshotFiles::remove_spare() {
  for (; kept_.size() > 1; kept_.pop_back()) {
    unneeded_.push_back(kept_.back().path);
  }
  return remove_old();
}

/// Files that can't be removed now are removed with the next snapshot.
std::error_code SnapshotFiles::remove_old() {
  for (; kept_.size() > kept_max; kept_.pop_back()) {
    unneeded_.push_back(kept_.back().path);
  }
  for (; !unneeded_.empty(); unneeded_.pop_back()) {
    if (const auto error = disk_.remove(unneeded_.back())) {
      return may_pass(error) ? std::error_code{} : error;
    }
  }
  return {};
}

std::error_code SnapshotFiles::end_unless_good(std::error_code error) {
  if (error) {
    abandon();
  }
  return error;
}

void SnapshotFiles::abandon() {
  if (file_) {
    file_.reset();
    // If the removal fails, the file only takes space. The next start removes it, and begin()
    // empties it.
    static_cast<void>(disk_.remove(unfinished_path()));
  }
}

}  // namespace kv::storage
