// The disk of one node. Synced data survives a crash; data that was only written may not.
//
// A file has two states: what its process sees, and what the medium holds. The class stores the
// first state, and the bytes that each unsynced write replaced.
//
// At a crash, each unsynced sector of 512 bytes is either written or not, independently of the
// others, and never half written. Any number of the folder's latest unsynced changes may be lost
// too. A crash can also destroy synced data, because a disk writes in units of eight sectors. If
// the power fails during such a write, the whole unit may read as zeros or ones, including synced
// data.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/random.h"

namespace kv::sim {

inline constexpr std::size_t sector_bytes = 512;
inline constexpr std::size_t unit_bytes = 8 * sector_bytes;

class Disk {
  struct File;

 public:
  /// An open file. It keeps its content when it is renamed or removed.
  using FileRef = std::shared_ptr<File>;

  /// The new file is empty, and replaces any file of that name.
  FileRef create(const std::string& name);
  FileRef open(const std::string& name) const { return folder_.at(name); }
  static std::size_t length(const FileRef& file) { return file->seen.length; }
  /// Returns `count` bytes, or fewer at the end of the file.
  static Bytes read(const FileRef& file, std::size_t offset, std::size_t count);
  static void write(const FileRef& file, std::size_t offset, ByteView bytes, std::size_t zeros);
  /// Appends zeros that take no space until they are written.
  static void append_hole(const FileRef& file, std::size_t bytes);
  /// Returns how many bytes of the file take space. Only the end of a file can be a hole.
  static std::size_t allocated_bytes(const FileRef& file) {
    return std::min(file->seen.length, file->hole_begins);
  }
  void sync(const FileRef& file);
  /// Syncs the file, and durably sets its length, by cutting off its end or by appending zeros.
  void resize(const FileRef& file, std::size_t length);

  /// Writes `bytes` and then `zeros` zero bytes, and creates the file if necessary. `offset` must
  /// not exceed the file's length. The zeros take no memory, so a preallocated file is cheap.
  void write(const std::string& name, std::size_t offset, ByteView bytes, std::size_t zeros = 0);
  void sync(const std::string& name) { sync(open(name)); }
  void rename(const std::string& from, const std::string& to);  // replaces `to` if it exists
  void remove(const std::string& name);
  void sync_folder();

  bool holds(const std::string& name) const { return folder_.contains(name); }
  ByteView read(const std::string& name);  // the result is valid until the next write to the file
  /// Returns the names of the files that begin with `prefix`, sorted.
  std::vector<std::string> names(std::string_view prefix = {}) const;
  std::uint64_t used_bytes() const;  // the space that all files take

  /// Simulates the end of the process or the machine: decides for each unsynced sector whether it
  /// was written.
  void crash(Random& random);
  /// Flips one bit on the medium. Returns the file's name, or an empty text if there is no data.
  /// Half of the time, the bit is in the data that was synced last. Recovery could most easily
  /// mistake damage there for a write that a crash interrupted.
  std::string rot(Random& random);
  /// Returns the files with flipped bits. A replica may refuse to start on them.
  const std::set<std::string>& rotten() const { return rotten_; }
  void wipe();
  /// Returns a copy of the medium, which can replace this disk later. A check() fails if anything
  /// is unsynced.
  Disk copy() const;

 private:
  struct Extent {
    std::size_t begin;
    std::size_t end;
  };
  /// A file's content: `bytes`, then zeros up to `length`.
  struct Content {
    Bytes bytes;
    std::size_t length = 0;

    ByteView stored(Extent extent) const;  // omits the trailing zeros that `bytes` lacks
    void put(std::size_t offset, ByteView what, std::size_t zeros);
    void copy(const Content& from, std::size_t begin, std::size_t end);
    Bytes& laid_out();  // returns the whole content, including the trailing zeros
  };
  struct Write {
    Extent extent;
    Bytes replaced;      // the old content of the extent, without its trailing zeros
    std::size_t length;  // the file's length before this write
  };
  struct File {
    Content seen;
    std::vector<Write> unsynced;
    std::size_t hole_begins = SIZE_MAX;

    Content medium() const;
  };
  struct FolderChange {
    std::string removed;  // the file name that the change removes; may be empty
    std::string added;    // the file name that the change adds; may be empty
    FileRef file;
  };
  using Folder = std::map<std::string, FileRef, std::less<>>;
  /// The last write of the latest sync. Its file may have been removed from the folder since.
  struct LastSync {
    std::weak_ptr<File> file;
    Extent extent{0, 0};
  };
  enum class Loss : std::uint8_t { all, none, tail, some };

  File& file(const std::string& name) { return *folder_.at(name); }
  void change(FolderChange change);
  static void crash_file(File& file, Loss loss, Random& random);
  static void cut_off(Content& medium, std::size_t sector, Random& random);
  static void apply(Folder& folder, const FolderChange& change);
  const std::string* name_of_last_synced() const;

  Folder folder_;
  Folder folder_on_medium_;
  std::vector<FolderChange> folder_changes_;  // the changes that are not synced yet
  LastSync last_sync_;
  std::set<std::string> rotten_;
};

}  // namespace kv::sim
