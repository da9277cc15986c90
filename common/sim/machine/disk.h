// The disk of one node. Synced data survives a crash; data that was only written may not.
//
// A file has two states: what its process sees, and what the medium holds. It is stored as the
// first, with what each unsynced write replaced. At a crash, each unsynced sector of 512 bytes is
// either written or not, independently of the others. The same holds for the end of the folder's
// list of changes. A sector is never half written. But a disk writes units of eight sectors: if the
// power fails during such a write, the whole unit may read as zeros or ones, synced data included.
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

  FileRef create(const std::string& name);  // empty; replaces a file of that name
  FileRef open(const std::string& name) const { return folder_.at(name); }
  static std::size_t length(const FileRef& file) { return file->seen.length; }
  /// Up to `count` bytes: fewer only at the end of the file.
  static Bytes read(const FileRef& file, std::size_t offset, std::size_t count);
  static void write(const FileRef& file, std::size_t offset, ByteView bytes, std::size_t zeros);
  /// Appends zeros that take no space until they are written.
  static void append_hole(const FileRef& file, std::size_t bytes);
  /// How much of the file takes space. Only its end can be a hole.
  static std::size_t allocated_bytes(const FileRef& file) {
    return std::min(file->seen.length, file->hole_begins);
  }
  void sync(const FileRef& file);
  /// Syncs the file, and durably cuts off its end or appends zeros.
  void resize(const FileRef& file, std::size_t length);

  /// Creates the file if necessary. `offset` is at most its length. Zeros after the bytes, as in a
  /// preallocated file, cost nothing.
  void write(const std::string& name, std::size_t offset, ByteView bytes, std::size_t zeros = 0);
  void sync(const std::string& name) { sync(open(name)); }
  void rename(const std::string& from, const std::string& to);  // replaces `to` if it exists
  void remove(const std::string& name);
  void sync_folder();

  bool holds(const std::string& name) const { return folder_.contains(name); }
  ByteView read(const std::string& name);  // valid until the next write to it
  std::vector<std::string> names(std::string_view prefix = {}) const;  // sorted
  std::uint64_t used_bytes() const;  // the space that all files take

  /// The process or the machine ends: decides for each unsynced sector whether it was written.
  void crash(Random& random);
  /// Flips one bit on the medium. Returns the file's name, or nothing if there is no data. Half of
  /// the time it is a bit of the last sync, where damage looks most like a torn write.
  std::string rot(Random& random);
  /// The files with flipped bits: a replica may refuse to start on them.
  const std::set<std::string>& rotten() const { return rotten_; }
  void wipe();
  /// Everything on the medium, to replace this disk later. check() that nothing is unsynced.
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

    ByteView stored(Extent extent) const;  // without the zeros after it
    void put(std::size_t offset, ByteView what, std::size_t zeros);
    void copy(const Content& from, std::size_t begin, std::size_t end);
    Bytes& laid_out();  // all of it, zeros included
  };
  struct Write {
    Extent extent;
    Bytes replaced;      // then zeros
    std::size_t length;  // of the file before it
  };
  struct File {
    Content seen;
    std::vector<Write> unsynced;
    std::size_t hole_begins = SIZE_MAX;

    Content medium() const;
  };
  struct FolderChange {
    std::string removed;  // a removed name; may be empty
    std::string added;    // a new name; may be empty
    FileRef file;
  };
  using Folder = std::map<std::string, FileRef, std::less<>>;
  /// Where the last sync wrote last. The folder may no longer have that file.
  struct Youngest {
    std::weak_ptr<File> file;
    Extent extent{0, 0};
  };
  enum class Loss : std::uint8_t { all, none, tail, some };

  File& file(const std::string& name) { return *folder_.at(name); }
  void change(FolderChange change);
  static void crash_file(File& file, Loss loss, Random& random);
  static void cut_off(Content& medium, std::size_t sector, Random& random);
  static void apply(Folder& folder, const FolderChange& change);
  const std::string* name_of_youngest() const;

  Folder folder_;
  Folder folder_on_medium_;
  std::vector<FolderChange> folder_changes_;  // unsynced
  Youngest youngest_;
  std::set<std::string> rotten_;
};

}  // namespace kv::sim
