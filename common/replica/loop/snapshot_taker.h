// Takes a Replica's snapshots, and passes one chunk to the disk in each turn.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "common/core/result.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/replica/loop/loop_environment.h"
#include "common/storage/journal.h"
#include "common/storage/snapshot_writer.h"

namespace kv::host {

/// How much the journal has grown since the last snapshot began.
struct JournalGrowth {
  std::uint64_t disk_bytes = 0;    // with headers and padding
  std::uint64_t record_bytes = 0;  // without headers and padding
  std::uint64_t batches = 0;
  std::uint64_t snapshot_bytes = 0;  // the size of the last snapshot
};

class SnapshotTaker {
 public:
  struct Options {
    /// Says when to take a snapshot; if empty, want() decides.
    std::function<bool(const JournalGrowth&)> is_due;
    /// The pause after a failed snapshot. Without `is_due`, the pause starts shorter and doubles up
    /// to this length.
    Duration retry{};
    Duration ask_again{};  // the pause after the Replica could not begin a snapshot
    Duration late{};       // how often to warn while the Replica can't begin a snapshot
  };

  /// All arguments except `options` must outlive this object.
  SnapshotTaker(Replica& replica, storage::Journal& journal, storage::SnapshotWriter& writer,
                LoopEnvironment& environment, Options options);

  /// Call count_record() for each record that is recovered or appended. Call count_chunk() for each
  /// snapshot chunk that is restored.
  void count_record(ByteView record) { record_bytes_ += record.size(); }
  void count_chunk(ByteView chunk) { snapshot_bytes_ += chunk.size(); }

  /// Takes the snapshot's next step. Call it once a turn, after the turn's records are appended.
  void advance(Instant now, bool may_begin);
  /// Returns the time at which advance() must next be called. Call it earlier if the disk reports
  /// progress.
  Instant due(Instant now, bool may_begin) const;
  bool idle() const { return stage_ == Stage::idle; }

  // A DiskKeeper uses the following functions.

  /// Sets whether a snapshot should begin. The setting lasts until a snapshot has begun.
  void want(bool is_wanted) { is_wanted_ = is_wanted; }
  /// Sets how many bytes the next snapshot allocates when it begins.
  void expect(std::uint64_t bytes) { expected_bytes_ = bytes; }
  storage::SnapshotWriter& writer() { return writer_; }
  /// Frees space by removing the older snapshot and its part of the journal: see
  /// SnapshotWriter::drop(). Call it only while idle().
  void drop();
  /// Abandons the open snapshot and frees its space, because the journal needs that space.
  void abandon() { writer_.abandon(); }
  bool takes_snapshot() const { return stage_ >= Stage::pulling && stage_ <= Stage::finishing; }
  bool awaits_records() const { return stage_ == Stage::awaiting_records; }
  bool may_drop(Instant now) const { return now >= drops_from_; }
  /// The first record that the open snapshot does not cover.
  std::uint64_t record() const { return record_; }
  JournalGrowth growth() const;
  bool is_deferred() const { return deferred_since_.has_value(); }
  bool backs_off(Instant now) const { return failed_ && !is_deferred() && now < not_before_; }
  bool owes_snapshot() const { return failed_ || is_in_doubt_ || is_deferred(); }
  /// The number of snapshots in a row that have failed for lack of space.
  std::uint64_t refusals() const { return refusals_; }

 private:
  enum class Stage : std::uint8_t { idle, pulling, awaiting_records, finishing, dropping };

  bool adds_chunk() const { return stage_ == Stage::pulling && writer_.wants_chunk(); }
  bool wanted() const {
    return options_.is_due ? failed_ || options_.is_due(growth()) : is_wanted_;
  }
  void begin(Instant now);
  void defer(Instant now);
  void pull_chunk();
  void end(Instant now, const Result<>& outcome);
  void end_drop(Instant now, const Result<>& outcome);
  Duration double_pause(Duration& pause) const;

  Replica& replica_;
  storage::Journal& journal_;
  storage::SnapshotWriter& writer_;
  LoopEnvironment& environment_;
  const Options options_;
  Stage stage_ = Stage::idle;
  std::uint64_t record_ = 0;  // the first record that the snapshot does not cover
  std::uint64_t disk_bytes_before_ = 0;
  std::uint64_t batches_before_ = 0;
  std::uint64_t record_bytes_ = 0;
  std::uint64_t snapshot_bytes_ = 0;
  bool is_wanted_ = false;
  bool failed_ = false;
  std::uint64_t refusals_ = 0;
  bool is_in_doubt_ = false;  // the last drop() found a snapshot damaged or unreadable
  std::uint64_t expected_bytes_ = 0;
  Duration snapshot_pause_{};  // the pause that followed the last failure
  Duration drop_pause_{};
  Instant drops_from_{};
  Instant not_before_{};
  /// Set while the Replica postpones a snapshot: the time of the first postponement, or of the last
  /// warning about the delay.
  std::optional<Instant> deferred_since_;
};

}  // namespace kv::host
