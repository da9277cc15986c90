// The state that a replica's log is applied to: the store and its clients' sessions. Each operation
// takes effect once, with the same result on every replica.
//
// It is deterministic: the same entries in the same order give the same replies, state and
// checksum. Use it from one thread.
//
// A snapshot is a sequence of chunks. Each has a version, its number, and a checksum that includes
// the chunks before it. So a chunk that is damaged, missing, out of order or from another snapshot
// is refused. docs/STORAGE.md has the bytes.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/store/backup/restored_state.h"
#include "common/store/sessions.h"
#include "common/store/store.h"

namespace kv {

/// An entry of the replicated log. An entry without effect is a ping without origin.
struct Entry {
  Command command;
  LogTime time{};  // stamped by the proposer, see Stamper

  bool operator==(const Entry&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("command", self.command);
    visit("time", self.time);
  }
};

/// Converts a proposer's clock to log time. Log time advances while a proposer works, and stops
/// otherwise. So no session expires early because a clock jumped or the cluster was down. The next
/// proposer continues where the log stands.
class Stamper {
 public:
  /// `seen` is the log's time as far as this proposer knows: StateMachine::time().
  LogTime stamp(Instant now, LogTime seen) {
    const Duration ahead = seen.time_since_epoch() - now.time_since_epoch();
    offset_ = offset_ ? std::max(*offset_, ahead) : ahead;
    return LogTime{now.time_since_epoch() + *offset_};
  }

 private:
  std::optional<Duration> offset_;
};

class StateMachine {
 public:
  /// All replicas need the same arguments.
  explicit StateMachine(SessionBounds bounds = {},
                        std::uint64_t hash_seed = Store::default_hash_seed);

  /// Applies the next entry and sets every field of `reply`. Pass each entry once. Retries of
  /// clients are entries of their own, and are not executed again; sessions.h says what they get. A
  /// time before that of an earlier entry counts as equal to it.
  void apply(const Entry& entry, Reply& reply);
  /// This overload truncates the reply to a group (kv/command_group.h) once it is longer than
  /// `reply_bytes_max`. Each command of a group counts as an entry.
  void apply(const Entry& entry, Reply& reply, std::size_t reply_bytes_max);
  /// Why that command of the last entry, from 0 on, was not executed: "repetition" if its ID has a
  /// result already, "refusal" if its ID is too old or another command's. Null: it was executed.
  const char* why_skipped(std::size_t command) const {
    const auto found = std::ranges::lower_bound(skipped_, command, {}, &Skipped::command);
    return found != skipped_.end() && found->command == command ? found->why : nullptr;
  }
  /// Answers a command that changes nothing, from the current state and without a log entry.
  void read(const Command& command, Reply& reply);
  /// Takes the changes for Effects::changes. Call it after each step that may have applied an
  /// entry.
  void take_changes(std::vector<ChangeBatch>& out) { store_.take_changes(out); }

  /// How many entries were applied, restarts included.
  std::uint64_t applied() const { return applied_; }
  /// A hash chain over all entries, or from feature level 2 on over their results. Replicas with
  /// equal applied() have equal checksums, unless their logs or their executions differ.
  std::uint64_t checksum() const { return checksum_; }
  /// The latest time stamp.
  LogTime time() const { return time_; }
  /// The stored value of `key`; valid until the next entry is applied.
  std::optional<ByteView> value_of(ByteView key) const { return store_.get(key); }
  std::size_t size() const { return store_.size(); }
  /// The memory of the items, as in Store. SessionBounds limits the memory of the sessions.
  std::size_t memory_bytes() const { return store_.memory_bytes(); }
  /// About how many bytes the chunks of a snapshot would have now, with items and sessions. It is
  /// never much too low; see Store and Sessions. It takes constant time.
  std::uint64_t snapshot_bytes() const;
  /// See Store::work().
  std::uint64_t work() const { return store_.work(); }
  const Sessions& sessions() const { return sessions_; }
  const Store& store() const { return store_; }

  /// Freezes a snapshot of the state. An older snapshot with this `handle` (see Store) is dropped.
  /// Copies the sessions at once. An item is copied only if it changes before its chunk is taken.
  void begin_snapshot(std::size_t handle = 0);
  /// The next chunk: about snapshot_chunk_bytes_max, or one item if that is longer. Empty after the
  /// last chunk. Changes are allowed in between.
  Bytes next_snapshot_piece(std::size_t handle = 0);
  /// Drops the rest of the snapshot.
  void end_snapshot(std::size_t handle);

  /// Passes on the chunks of a snapshot that has this store, and no sessions.
  static void write_first_snapshot(const RestoredState& state, const OnChunk& on_chunk);

  enum class Restored : std::uint8_t { more, done, damaged };
  /// Takes the chunks in order. The first one replaces the current state. Don't use the state
  /// before `done`; after `damaged` it is empty.
  Restored restore(ByteView chunk);

 private:
  enum class Part : std::uint8_t { head, sessions, items, end };

  /// A snapshot that is being written or read.
  struct Progress {
    Part part = Part::end;
    std::uint64_t number = 0;       // the number of the next chunk
    std::uint64_t checksum = 0;     // the last chunk's checksum, which seeds the next one
    std::uint64_t items = 0;        // the number of items in the snapshot
    Bytes head;                     // writing: the first chunk's body
    Bytes sessions;                 // writing: all of them; reading: received so far
    std::size_t sessions_done = 0;  // writing: bytes written; reading: bytes still to come
  };

  struct Skipped {
    std::size_t command = 0;
    const char* why = nullptr;
  };

  void apply_command(const Entry& entry, std::size_t number, Reply& reply);
  void read_group(const Command& group, Reply& reply);

  static Bytes sealed(Progress& out, Part part, ByteView body);
  std::optional<Part> unseal(ByteView& chunk);
  bool restore_body(Part part, ByteView body);
  bool restore_head(ByteView body);
  void clear();

  Store store_;
  Sessions sessions_;
  std::uint64_t applied_ = 0;
  std::uint64_t checksum_ = 0;
  LogTime time_{};
  Bytes encoded_;  // an entry of feature level 1; reused, to avoid allocations

  Entry grouped_;  // a command of a group, and its reply; both are reused
  Reply grouped_reply_;
  std::vector<Skipped> skipped_;  // among the last entry's commands

  std::array<Progress, snapshots_open_max> out_;
  Progress in_;
};

}  // namespace kv
