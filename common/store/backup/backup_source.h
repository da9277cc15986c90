// Verb::backup: freezes a store, and hands out the frozen copy chunk by chunk.
//
// Each step is a read. So the protocol gives it what it gives every read: the first step freezes a
// state with all writes that were acknowledged before it. Only the replica that is asked executes
// it. A store that was replaced meanwhile, by a restart or by a peer's snapshot, does not know the
// backup, and says so.
//
// The chunks have the ends of items in UTC, also if the store's time is ahead of that.
//
// A store serves one backup at a time. Deterministic: its time comes from the commands' stamps.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/core/bytes.h"
#include "common/kv/command.h"
#include "common/kv/items/store_time.h"

namespace kv {

class Store;

/// A backup that has taken no new chunk for so long gives way to a new one …
inline constexpr std::uint64_t backup_yields_after_ms = 5'000;
/// … and after so long, the next read that is no plain GET drops it.
inline constexpr std::uint64_t backup_idle_ms_max = 30'000;

struct BackupStep {
  std::uint64_t id = 0;  // not 0. Draw a new one for each step 0, also for a retry
  /// 0 freezes the store. Then 1, 2, 3 … take the chunks; the latest may be repeated.
  std::uint64_t number = 0;

  static void fields(auto& self, auto& visit) {
    visit("id", self.id);
    visit("number", self.number);
  }
};

/// The store when it was frozen.
struct BackupMoment {
  std::uint64_t time_ms = 0;            // UTC since 1970
  Revision revision = oldest_revision;  // the highest so far
  std::uint64_t items = 0;              // as Store::size()
  std::uint64_t entries = 0;            // as Store::entries()

  bool operator==(const BackupMoment&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("time_ms", self.time_ms);
    visit("revision", self.revision);
    visit("items", self.items);
    visit("entries", self.entries);
  }
};

/// The value of an ok reply. `unavailable` may pass; `not_found` means that the copy is gone.
struct BackupChunk {
  BackupMoment moment;
  bool is_last = false;
  ByteView entries;  // see snapshot_chunk.h; it may be empty
};

Command command_of(const BackupStep& step);
/// Nothing if the command is no step.
std::optional<BackupStep> backup_step_of(const Command& command);
/// Whether it is a step 0.
bool begins_backup(const Command& command);
/// Its entries are a view of `reply`. Nothing if that is no chunk.
std::optional<BackupChunk> backup_chunk_of(ByteView reply);

/// A part of a Store, which passes itself.
class BackupSource {
 public:
  /// The store's snapshot that it uses. The replica's own use the others.
  static constexpr std::size_t snapshot_handle = 2;

  /// `command` must be a step.
  Reply serve(Store& store, const Command& command);
  void drop_if_idle(Store& store, std::uint64_t now_ms);

 private:
  Reply begin(Store& store, std::uint64_t id, StoreTime time);
  Reply latest_chunk() const;
  bool is_idle_for(std::uint64_t span_ms, std::uint64_t now_ms) const;

  BackupStep latest_;  // its ID is 0 while there is no backup
  std::uint64_t latest_ms_ = 0;
  BackupMoment moment_;
  std::uint64_t ahead_ms_ = 0;  // at that moment
  Bytes entries_;               // of the latest step
  bool is_complete_ = false;
};

}  // namespace kv
