// The table's snapshots. backup/snapshot_chunk.h has the format of their chunks.
//
// A snapshot walks through the live subtables, and writes each entry that lacks its mark. An entry
// gets the mark when the snapshot writes it, when its old version is saved, or when its key is new.
// So the snapshot has each entry of its beginning once. Marks move with their entries, so splits
// and merges save nothing.
#include <algorithm>
#include <utility>

#include "common/core/check_argument.h"
#include "common/core/varint.h"
#include "common/store/table/entry_table.h"

namespace kv {
namespace {

/// Fills one chunk of the snapshot with this `handle`.
struct ChunkWriter {
  Bytes& out;
  std::size_t bytes_max;
  std::size_t handle;
  Revision revision = oldest_revision;  // of the last entry

  /// Writes and marks the unmarked entries. False if the chunk is full before their end.
  bool write(Subtable& subtable) {
    for (Subtable::Slot slot = subtable.unmarked_from(0, handle); slot != Subtable::nowhere;
         slot = subtable.unmarked_from(slot + 1, handle)) {
      const ByteView key = subtable.key_at(slot);
      const ByteView value = subtable.value_at(slot);
      if (!out.empty() &&
          out.size() + key.size() + value.size() + 2 * varint_bytes_max > bytes_max) {
        return false;
      }
      if (const Revision own = subtable.revision_at(slot); std::exchange(revision, own) != own) {
        out.push_back(0);
        write_varint(out, own);
      }
      write_string(out, key);
      write_string(out, value);
      subtable.mark(slot, handle);
    }
    return true;
  }
};

std::size_t valid_handle(std::size_t handle) {
  check_argument(handle < snapshots_open_max,
                 "a snapshot's handle must be below snapshots_open_max");
  return handle;
}

}  // namespace

bool EntryTable::snapshot_open(std::size_t handle) const {
  return snapshots_[valid_handle(handle)].open;
}

void EntryTable::begin_snapshot(std::size_t handle, Bytes head) {
  Snapshot& snapshot = snapshots_[valid_handle(handle)];
  snapshot = {.open = true, .number = snapshot.number + 1, .saved = {}, .head = std::move(head)};
  any_snapshot_open_ = true;
}

void EntryTable::end_snapshot(std::size_t handle) {
  Snapshot& snapshot = snapshots_[valid_handle(handle)];
  snapshot.saved.clear();
  snapshot.open = false;
  any_snapshot_open_ = std::ranges::any_of(snapshots_, &Snapshot::open);
}

bool EntryTable::next_snapshot_piece(Bytes& out, std::size_t bytes_max, std::size_t handle) {
  Snapshot& snapshot = snapshots_[valid_handle(handle)];
  out.clear();
  if (!snapshot.open) {
    return false;
  }
  out += std::exchange(snapshot.head, {});
  ChunkWriter writer{.out = out, .bytes_max = bytes_max, .handle = handle};
  for (; !snapshot.saved.empty(); snapshot.saved.pop_front()) {
    snapshot.saved.front().is_sealed = true;  // more entries would delay freeing the written ones
    if (!writer.write(*snapshot.saved.front().subtable)) {
      return true;
    }
  }
  for (std::size_t passed = 0; passed < subtables_passed_max; ++passed) {
    Subtable& subtable = subtable_of(snapshot.cursor);
    drop_stale_marks(subtable);
    if (!writer.write(subtable)) {
      return true;
    }
    // The next subtable begins where this one's addresses end. After the last one, this is 0 again.
    snapshot.cursor = (snapshot.cursor | UINT64_MAX >> subtable.depth()) + 1;
    if (snapshot.cursor == 0) {
      end_snapshot(handle);
      return !out.empty();
    }
  }
  return true;
}

/// Call it before an entry is overwritten or erased.
void EntryTable::save_entry(Subtable& subtable, Subtable::Slot slot) {
  drop_stale_marks(subtable);
  for (std::size_t handle = 0; handle < snapshots_.size(); ++handle) {
    if (!snapshots_[handle].open || subtable.is_marked(slot, handle)) {
      continue;
    }
    std::deque<Saved>& saved = snapshots_[handle].saved;
    if (saved.empty() || saved.back().is_sealed || saved.back().subtable->overfull()) {
      saved.push_back({.subtable = std::make_unique<Subtable>(0U, subtable_bytes_)});
    }
    subtable.copy_entry(slot, *saved.back().subtable);
    subtable.mark(slot, handle);
  }
}

/// As save_entry() for each entry, but faster. A flush calls it before it frees the subtable.
void EntryTable::save_entries(Subtable& subtable) {
  drop_stale_marks(subtable);
  for (std::size_t handle = 0; handle < snapshots_.size(); ++handle) {
    if (!snapshots_[handle].open || subtable.unmarked_from(0, handle) == Subtable::nowhere) {
      continue;
    }
    auto copy = std::make_unique<Subtable>(0U, subtable_bytes_);
    copy->reserve(subtable.items());
    for (Subtable::Slot slot = subtable.unmarked_from(0, handle); slot != Subtable::nowhere;
         slot = subtable.unmarked_from(slot + 1, handle)) {
      subtable.copy_entry(slot, *copy);
      subtable.mark(slot, handle);
    }
    snapshots_[handle].saved.push_back({.subtable = std::move(copy)});
  }
}

/// Call it after an entry is inserted. The marks of closed snapshots are stale, and do no harm.
void EntryTable::mark_new_entry(Subtable& subtable, const HashedKey& key) {
  drop_stale_marks(subtable);
  const Subtable::Slot slot = subtable.find(tag_of(key.hash), key.key);
  for (std::size_t handle = 0; handle < snapshots_.size(); ++handle) {
    subtable.mark(slot, handle);
  }
}

/// Call it before marks are used. It removes those of earlier snapshots, so that a snapshot can
/// begin and end without visiting every subtable.
void EntryTable::drop_stale_marks(Subtable& subtable) const {
  for (std::size_t handle = 0; handle < snapshots_.size(); ++handle) {
    if (const Snapshot& snapshot = snapshots_[handle];
        snapshot.open && subtable.snapshot_numbers[handle] != snapshot.number) {
      subtable.clear_marks(handle);
      subtable.snapshot_numbers[handle] = snapshot.number;
    }
  }
}

}  // namespace kv
