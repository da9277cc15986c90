#include "common/sim/machine/disk.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"

namespace kv::sim {

Disk::FileRef Disk::create(const std::string& name) {
  auto created = std::make_shared<File>();
  change({.removed = "", .added = name, .file = created});
  return created;
}

Bytes Disk::read(const FileRef& file, std::size_t offset, std::size_t count) {
  const std::size_t end = std::max(offset, std::min(offset + count, file->seen.length));
  Bytes bytes{file->seen.stored({offset, end})};
  bytes.resize(end - offset);
  return bytes;
}

void Disk::write(const FileRef& file, std::size_t offset, ByteView bytes, std::size_t zeros) {
  const Extent extent{offset, offset + bytes.size() + zeros};
  file->unsynced.push_back({extent, Bytes{file->seen.stored(extent)}, file->seen.length});
  file->seen.put(offset, bytes, zeros);
  file->hole_begins = std::max(file->hole_begins, extent.end);
}

void Disk::append_hole(const FileRef& file, std::size_t bytes) {
  const std::size_t allocated = allocated_bytes(file);
  write(file, length(file), {}, bytes);
  file->hole_begins = allocated;
}

void Disk::write(const std::string& name, std::size_t offset, ByteView bytes, std::size_t zeros) {
  write(holds(name) ? open(name) : create(name), offset, bytes, zeros);
}

void Disk::sync(const FileRef& file) {
  if (!file->unsynced.empty()) {
    last_sync_ = {.file = file, .extent = file->unsynced.back().extent};
  }
  file->unsynced.clear();
}

void Disk::resize(const FileRef& file, std::size_t length) {
  sync(file);
  file->seen.length = length;
  file->seen.bytes.resize(std::min(file->seen.bytes.size(), length));
}

std::uint64_t Disk::used_bytes() const {
  std::uint64_t bytes = 0;
  for (const auto& [name, file] : folder_) {
    bytes += allocated_bytes(file);
  }
  return bytes;
}

void Disk::rename(const std::string& from, const std::string& to) {
  change({.removed = from, .added = to, .file = folder_.at(from)});
}

void Disk::remove(const std::string& name) {
  check(holds(name));
  change({.removed = name, .added = "", .file = nullptr});
}

void Disk::sync_folder() {
  for (const FolderChange& change : folder_changes_) {
    apply(folder_on_medium_, change);
  }
  folder_changes_.clear();
}

ByteView Disk::read(const std::string& name) {
  return file(name).seen.laid_out();
}

std::vector<std::string> Disk::names(std::string_view prefix) const {
  std::vector<std::string> names;
  for (auto at = folder_.lower_bound(prefix); at != folder_.end(); ++at) {
    if (!at->first.starts_with(prefix)) {
      break;
    }
    names.push_back(at->first);
  }
  return names;
}

void Disk::crash(Random& random) {
  const std::uint64_t kept = random.below(folder_changes_.size() + 1);
  for (std::uint64_t i = 0; i < kept; ++i) {
    apply(folder_on_medium_, folder_changes_[i]);
  }
  folder_ = folder_on_medium_;
  folder_changes_.clear();
  for (const auto& [_, file] : folder_) {
    crash_file(*file, static_cast<Loss>(random.below(4)), random);
  }
}

std::string Disk::rot(Random& random) {
  std::vector<std::string> filled;
  for (const auto& [name, file] : folder_) {
    check(file->unsynced.empty());
    if (file->seen.length > 0) {
      filled.push_back(name);
    }
  }
  if (filled.empty()) {
    return {};
  }
  const std::string* last_synced = name_of_last_synced();
  const bool last = last_synced != nullptr && random.chance(0.5);
  std::string name = last ? *last_synced : filled[random.below(filled.size())];
  File& victim = file(name);
  const Extent where = last ? last_sync_.extent : Extent{0, victim.seen.length};
  const std::uint64_t bit = random.between(where.begin * 8, where.end * 8 - 1);
  char& byte = victim.seen.laid_out()[bit / 8];
  byte = static_cast<char>(byte ^ (1 << (bit % 8)));
  rotten_.insert(name);
  return name;
}

/// Returns the name of the file that was synced last, or null if that file is gone or was replaced.
const std::string* Disk::name_of_last_synced() const {
  const FileRef last_synced = last_sync_.file.lock();
  const auto found =
      std::ranges::find(folder_, last_synced, [](const auto& entry) { return entry.second; });
  const Extent& extent = last_sync_.extent;
  const bool there =
      found != folder_.end() && extent.begin < extent.end && extent.end <= last_synced->seen.length;
  return there ? &found->first : nullptr;
}

void Disk::wipe() {
  *this = Disk{};
}

Disk Disk::copy() const {
  check(folder_changes_.empty());
  Disk copy;
  for (const auto& [name, file] : folder_) {
    check(file->unsynced.empty());
    copy.folder_[name] = std::make_shared<File>(*file);
  }
  copy.folder_on_medium_ = copy.folder_;
  copy.rotten_ = rotten_;
  return copy;
}

void Disk::change(FolderChange change) {
  apply(folder_, change);
  folder_changes_.push_back(std::move(change));
}

ByteView Disk::Content::stored(Extent extent) const {
  const std::size_t begin = std::min(extent.begin, bytes.size());
  return ByteView{bytes}.substr(begin, extent.end - extent.begin);
}

Disk::Content Disk::File::medium() const {
  Content medium = seen;
  for (auto write = unsynced.rbegin(); write != unsynced.rend(); ++write) {
    const auto& [begin, end] = write->extent;
    medium.put(begin, write->replaced, end - begin - write->replaced.size());
    medium.length = write->length;
    medium.bytes.resize(std::min(medium.bytes.size(), write->length));
  }
  return medium;
}

void Disk::Content::put(std::size_t offset, ByteView what, std::size_t zeros) {
  check(offset <= length);
  const std::size_t end = offset + what.size();
  if (!what.empty()) {
    bytes.reserve(length);  // a segment has its full length from the start
    bytes.resize(std::max(bytes.size(), offset));
    bytes.replace(offset, std::min(what.size(), bytes.size() - offset), what);
  }
  if (end < bytes.size()) {
    const std::size_t overwritten = std::min(zeros, bytes.size() - end);
    bytes.replace(end, overwritten, overwritten, '\0');
  }
  length = std::max(length, end + zeros);
}

/// Copies the bytes from `begin` to `end`, or to the end of `from` if that comes first. Bytes
/// before `begin` that were never written become zeros.
void Disk::Content::copy(const Content& from, std::size_t begin, std::size_t end) {
  end = std::min(end, from.length);
  if (begin >= end) {
    return;
  }
  const std::size_t stored = std::clamp(from.bytes.size(), begin, end);
  length = std::max(length, begin);
  const ByteView what = ByteView{from.bytes}.substr(std::min(begin, from.bytes.size()));
  put(begin, what.substr(0, stored - begin), end - stored);
}

Bytes& Disk::Content::laid_out() {
  bytes.resize(length);
  return bytes;
}

void Disk::crash_file(File& file, Loss loss, Random& random) {
  if (file.unsynced.empty()) {
    return;
  }
  Content medium = file.medium();
  for (const auto& [extent, replaced, length] : file.unsynced) {
    const std::size_t first = extent.begin / sector_bytes;
    const std::size_t count = (extent.end + sector_bytes - 1) / sector_bytes - first;
    const std::uint64_t reached = random.below(count + 1);
    for (std::size_t i = 0; i < count; ++i) {
      const bool lost = loss == Loss::all || (loss == Loss::tail && i >= reached) ||
                        (loss == Loss::some && random.chance(0.5));
      if (!lost) {
        const std::size_t begin = (first + i) * sector_bytes;
        medium.copy(file.seen, std::max(begin, extent.begin),
                    std::min(begin + sector_bytes, extent.end));
      }
    }
    if (loss == Loss::tail && reached < count) {
      cut_off(medium, first + reached, random);
    }
  }
  file.unsynced.clear();
  file.seen = std::move(medium);
}

/// Simulates a power failure while the disk writes the unit (eight sectors) that contains `sector`.
/// The unit keeps its content, or reads as all zeros or all ones.
void Disk::cut_off(Content& medium, std::size_t sector, Random& random) {
  const std::size_t begin = sector * sector_bytes / unit_bytes * unit_bytes;
  const std::size_t end = std::min(begin + unit_bytes, medium.length);
  const std::uint64_t left = random.below(3);
  if (begin < end && left > 0) {
    medium.put(begin, Bytes(end - begin, left == 1 ? '\0' : '\xff'), 0);
  }
}

void Disk::apply(Folder& folder, const FolderChange& change) {
  if (!change.removed.empty()) {
    folder.erase(change.removed);
  }
  if (!change.added.empty()) {
    folder[change.added] = change.file;
  }
}

}  // namespace kv::sim
