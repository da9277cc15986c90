// Stores snapshots on disk: complete or not at all. The two newest are kept, while there is space.
//
// A snapshot is written under a temporary name, synced and renamed; then the directory is synced.
// Its name has the number of the first record that it does not cover.
//
// Little-endian. Head: "QTSNAP01" (8) · version (4) · 0 (4) · journal (8) · record (8) · checksum
// of these (8). Then the chunks: length (4) · number, from 0 on (4) · checksum (8) · bytes. At the
// end: 0xffffffff (4) · number of chunks (4) · checksum (8). Each checksum covers the length,
// number and bytes of its chunk, and the checksum before. So each chunk is verified when it is
// read, and the last one verifies the whole.
//
// Keep the journal from needed_from() on, the record of the older snapshot. If the newest one is
// damaged, the older one and the journal still have everything.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/disk.h"
#include "common/core/result.h"

namespace kv::storage {

/// Use it from one thread at a time.
class SnapshotFiles {
 public:
  /// The beginning of their file names.
  static constexpr std::string_view prefix = "snapshot-";
  static constexpr std::string_view unfinished_name = "unfinished-snapshot";
  static constexpr std::size_t kept_max = 2;
  /// A snapshot syncs in small steps, because the journal's syncs would wait behind a long one.
  static constexpr std::uint64_t sync_bytes = 512 * 1024;

  struct Kept {
    std::uint64_t record = 0;  // the first record that it does not cover
    std::string path;
    std::uint64_t bytes = 0;
  };

  /// Manages the snapshots that belong to the journal with this ID. The directory must exist.
  SnapshotFiles(Disk& disk, std::string directory, std::uint64_t journal);
  SnapshotFiles(const SnapshotFiles&) = delete;
  SnapshotFiles& operator=(const SnapshotFiles&) = delete;
  ~SnapshotFiles();  // drops an unfinished snapshot

  /// Lists the snapshots.
  Result<> find();
  /// Removes the unfinished snapshot of an earlier run. Call it only after the replica has
  /// recovered without it: if the file system has lost a rename, it is the newest snapshot.
  Result<> remove_unfinished();

  /// Passes on the chunks of the newest whole snapshot, and returns the first record that it does
  /// not cover: 0 if there is none. Each newer one is reported to `on_damage`, and forgotten.
  Result<std::uint64_t> restore(const std::function<void(ByteView)>& on_chunk,
                                const std::function<void(const std::string&)>& on_damage);

  /// The newest comes first.
  const std::vector<Kept>& kept() const { return kept_; }
  /// Without a snapshot, the record and the size are 0.
  Kept newest() const { return kept_.empty() ? Kept{} : kept_.front(); }
  /// The size of all kept() files.
  std::uint64_t kept_bytes() const;

  /// The journal is needed from this record on; 0 if there are fewer than kept_max snapshots.
  std::uint64_t needed_from() const;

  /// Why a snapshot is not known to be whole.
  struct Flaw {
    Error error;
    bool is_damage = false;  // otherwise the file may be good: the system could not read it
  };
  /// Reads a snapshot and passes the chunks on in order. If it returns a flaw, some chunks may have
  /// been passed on. To check the snapshot first, call this with a function that does nothing.
  std::optional<Flaw> read(const Kept& snapshot,
                           const std::function<void(ByteView)>& on_chunk) const;

  /// Like read(), but from the disk itself, past the page cache. No read error counts as damage.
  /// Unless the snapshot is whole, the next finish() reads its file back before anything goes.
  std::optional<Flaw> read_back(const Kept& snapshot,
                                const std::function<void(ByteView)>& on_chunk);

  /// Ignores a damaged or redundant snapshot from now on. The next finish() removes it.
  void forget(const Kept& snapshot);

  /// True if a damaged or surplus file takes space. remove_old() removes those, as finish() does.
  bool has_old() const { return !unneeded_.empty() || kept_.size() > kept_max; }
  std::error_code remove_old();
  /// Like remove_old(), and it keeps only the newest snapshot.
  std::error_code remove_spare();
  /// True if a snapshot has proved damaged or unreadable since the last finish().
  bool is_in_doubt() const { return is_in_doubt_; }

  /// To write a snapshot: begin(), add() for each chunk (none is empty), finish(). After an error
  /// only begin() may follow. After errors that may_pass() nothing has changed.
  std::error_code begin(std::uint64_t record);
  /// After begin(), it can allocate the expected size, so that nobody else takes that space.
  std::error_code reserve(std::uint64_t bytes);
  std::error_code add(ByteView chunk) { return add(chunk, sync_bytes); }
  std::error_code add(ByteView chunk, std::uint64_t unsynced_bytes_max);
  /// Fails with `unverified` if it has read the file back, and could not confirm it.
  std::error_code finish();
  static constexpr std::errc unverified = std::errc::bad_message;
  void abandon();

 private:
  enum class Source : bool { cache, disk };

  std::optional<Flaw> read(const Kept& snapshot, Source source,
                           const std::function<void(ByteView)>& on_chunk) const;
  std::string unfinished_path() const { return directory_ + "/" + std::string{unfinished_name}; }
  std::string path_of(std::uint64_t record) const;
  std::error_code end_unless_good(std::error_code error);

  Disk& disk_;
  std::string directory_;
  std::uint64_t journal_;
  std::vector<Kept> kept_;
  std::vector<std::string> unneeded_;  // paths; removed when the next snapshot is finished
  bool is_in_doubt_ = false;
  bool has_found_unfinished_ = false;

  std::unique_ptr<File> file_;  // being written
  std::uint64_t record_ = 0;
  std::uint64_t offset_ = 0;
  std::uint64_t synced_ = 0;
  bool has_reserved_ = false;
  std::uint64_t chain_ = 0;
  std::uint32_t chunks_ = 0;
};

}  // namespace kv::storage
