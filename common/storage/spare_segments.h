// Makes the files that become the journal's next segments: new ones, or freed segments again.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "common/storage/journal_directory.h"

namespace kv::storage {

/// An open file whose space is allocated and synced. A restart removes it.
struct Spare {
  std::string path;
  std::unique_ptr<File> file;
  std::uint64_t bytes = 0;
};

/// Use it from one thread at a time. Repeat a call after an error that may_pass().
class SpareSegments {
 public:
  /// Until set_limits(), it keeps one freed segment of about `reused_bytes`.
  SpareSegments(JournalDirectory directory, std::uint64_t reused_bytes);

  /// It keeps `kept_bytes_max` of freed segments. Each is over 4/5 of `reused_bytes` long, and at
  /// most twice as long. So no file of 1 MiB stands in for the reserve of 1,280 KiB.
  void set_limits(std::uint64_t reused_bytes, std::uint64_t kept_bytes_max);

  /// Reuses a freed segment, or else makes a file of `bytes`. See fill_with_zeros() for `is_late`.
  Result<Spare> make(std::uint64_t bytes, const std::function<bool()>& is_late = {});
  Result<Spare> make() { return make(reused_bytes_); }
  /// Keeps the file for a later make(), or removes it. Nobody may be reading it.
  Result<> free(SegmentFile& segment);
  /// The spare was not used. This call does no I/O.
  void take_back(const Spare& spare) { kept_.push_back({spare.path, spare.bytes}); }

  std::uint64_t kept_bytes() const;
  bool has_reusable() const { return find(true) != kept_.end(); }
  /// True if it keeps files outside its limits. Each remove_excess() then removes one.
  bool has_excess() const { return find(false) != kept_.end() || kept_bytes() > kept_bytes_max_; }
  Result<> remove_excess();

 private:
  struct Kept {
    std::string path;
    std::uint64_t bytes = 0;
  };

  bool is_reusable(std::uint64_t bytes) const {
    return 5 * bytes > 4 * reused_bytes_ && bytes <= 2 * reused_bytes_;
  }
  std::vector<Kept>::const_iterator find(bool reusable) const;
  std::string next_path() const;

  JournalDirectory directory_;
  std::uint64_t reused_bytes_;
  std::uint64_t kept_bytes_max_;
  std::vector<Kept> kept_;
  std::uint64_t paths_used_ = 0;
};

}  // namespace kv::storage
