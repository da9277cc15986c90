// What a ChangeFeed keeps for some readers of the batches that its history has dropped.
//
// The feed's lock guards all of it. Only ChangeRun::changes() may be read without that lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "common/kv/change.h"

namespace kv {

/// The changes of one batch, or a copy of some of them.
class ChangeRun {
 public:
  using Offsets = std::vector<std::uint32_t>;
  /// offset_after() is early by so much at most.
  static constexpr std::size_t mark_distance_bytes = 1024;

  explicit ChangeRun(Bytes changes) : changes_(std::move(changes)) {}
  /// Copies the changes that begin at `origins`. Messages always keep their values.
  ChangeRun(const ChangeRun& batch, Offsets origins, bool keeps_values);

  ByteView changes() const { return changes_; }
  /// No change before this offset is after `position`. The first call reads all changes.
  std::size_t offset_after(const Position& position);
  /// For a copy: where a reader continues that was at this offset of the batch.
  std::size_t offset_of(std::size_t origin) const;

 private:
  friend class Backlogs;

  struct Mark {
    std::size_t offset;
    Position highest;  // of the changes before it
  };

  Bytes changes_;
  std::vector<Mark> marks_;
  Offsets origins_;
  std::size_t holders_ = 0;  // backlogs
};

struct KeptRun {
  std::uint64_t batch;  // its number
  Revision highest;     // also of all batches before
  std::shared_ptr<ChangeRun> run;
};

/// The dropped changes of one reader or topic, oldest first. Its Backlogs changes it.
struct Backlog {
  std::deque<KeptRun> runs;
  std::uint64_t complete_from = 0;  // it lacks no change of this batch or a later one
  Revision floor = 0;               // it lacks no change of a later revision
  std::uint64_t bytes = 0;
  std::uint64_t number = 0;   // from its first pick on
  ChangeRun::Offsets picked;  // of the batch that is being dropped
};

/// Backlogs with common limits. Those that get the same changes of a batch share one copy. Beyond a
/// limit, the largest backlog loses changes.
class Backlogs {
 public:
  enum class Kind : bool {
    of_readers,  // without the values of keys. A loss empties it, because its reader has a gap
    of_topics,   // it loses its oldest changes
  };

  Backlogs(Kind kind, std::uint64_t each_bytes_max, std::uint64_t all_bytes_max)
      : kind_(kind), each_bytes_max_(each_bytes_max), all_bytes_max_(all_bytes_max) {}

  /// The backlog needs the change at this offset of `batch`. Call it with rising offsets, and then
  /// keep_picked().
  void pick(Backlog& backlog, const KeptRun& batch, std::size_t offset);
  void keep_picked(const KeptRun& batch);
  /// Frees the runs of the batches before this one, which nobody needs.
  void free_before(Backlog& backlog, std::uint64_t batch);
  /// Empties it. Readers that are before this batch or revision find a gap.
  void restart(Backlog& backlog, std::uint64_t batch, Revision floor);

  std::uint64_t bytes() const { return bytes_; }

 private:
  static constexpr std::size_t copy_overhead_bytes = 192;

  static std::uint64_t bytes_of(const ChangeRun& copy);
  void append(Backlog& backlog, KeptRun kept);
  void resize(Backlog& backlog, std::uint64_t bytes);
  void enforce_limits();

  const Kind kind_;
  const std::uint64_t each_bytes_max_;
  const std::uint64_t all_bytes_max_;
  std::uint64_t bytes_ = 0;  // a shared copy counts once
  std::uint64_t last_number_ = 0;
  /// Those that have runs, by their bytes and numbers.
  std::map<std::pair<std::uint64_t, std::uint64_t>, Backlog*> by_size_;
  std::vector<Backlog*> pickers_;
  std::uint64_t picked_bytes_ = 0;
};

}  // namespace kv
