// The store's snapshots. backup/snapshot_piece.h has the format of their pieces.
//
// A snapshot walks through the live subtables, and writes each entry that lacks its mark. An entry
// gets the mark when the snapshot writes it, when its old version is saved, or when its key is new.
// So the snapshot has each entry of its beginning once. Marks move with their entries, so splits
// and merges save nothing.
#include <algorithm>
#include <bit>
#include <utility>

#include "common/core/varint.h"
#include "common/store/backup/snapshot_piece.h"
#include "common/store/store.h"

namespace kv {
namespace {

Bytes state_of(const SkippedRevisions& skipped) {
  Bytes state(3, '\0');  // time, revision, and the place of the first erasure
  write_varint(state, skipped.from);
  write_varint(state, 1);
  write_varint(state, skipped.to);
  return state;
}

/// From what follows time and revision.
std::optional<SkippedRevisions> skipped_in(ByteView rest) {
  read_varint(rest);
  const std::optional<Revision> from = read_varint(rest);
  read_varint(rest);
  const std::optional<Revision> to = read_varint(rest);
  return from && to && rest.empty() ? std::optional{SkippedRevisions{*from, *to}} : std::nullopt;
}

/// Fills one piece of the snapshot in `place`.
struct PieceWriter {
  Bytes& out;
  std::size_t bytes_max;
  std::size_t place;
  Revision revision = oldest_revision;  // of the last entry

  /// Writes and marks the unmarked entries. False if the piece is full before their end.
  bool write(Subtable& subtable) {
    for (Subtable::Slot slot = subtable.unmarked_from(0, place); slot != Subtable::nowhere;
         slot = subtable.unmarked_from(slot + 1, place)) {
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
      subtable.mark(slot, place);
    }
    return true;
  }
};

}  // namespace

std::size_t Store::memory_bytes() const {
  std::size_t saved = 0;
  for (const Image& image : images_) {
    saved += image.saved.size();
  }
  return sizeof(Store) + subtable_bytes_ + directory_.capacity() * sizeof(void*) +
         saved * sizeof(Saved) + expiry_.size() * SortedEnds::bytes_of_an_end +
         erasures_.memory_bytes();
}

std::uint64_t Store::snapshot_bytes() const {
  constexpr std::uint64_t states_bytes = 128;  // with the few long distances between erasures
  constexpr std::uint64_t lengths_bytes = 2;   // of a short key and a short value
  // One byte precedes each revision: a 0 for an entry, a distance for an erasure.
  const std::uint64_t revision_bytes =
      1 + (static_cast<std::uint64_t>(std::bit_width(revision_)) + 6) / 7;
  const std::uint64_t keys_and_values =
      totals_.used_bytes - entries_ * entry_overhead_bytes - expiry_.size() * expiry_bytes;
  return states_bytes + keys_and_values + entries_ * (lengths_bytes + revision_bytes) +
         erasures_.raised_cells() * revision_bytes;
}

void Store::begin_snapshot(std::size_t place) {
  Image& image = images_[place];
  image = {.open = true, .number = image.number + 1, .saved = {}, .state = {}};
  any_snapshot_open_ = true;
  if (skipped_.from < skipped_.to) {
    append_store_state(image.state, state_of(skipped_));
  }
  if (revision_ > oldest_revision) {
    Bytes state;
    write_varint(state, time_ms_);
    write_varint(state, revision_);
    erasures_.encode_to(state);
    append_store_state(image.state, state);
  }
  if (awaits_epoch_) {
    append_store_state(image.state, {});
  }
}

void Store::end_snapshot(std::size_t place) {
  images_[place].saved.clear();
  images_[place].open = false;
  any_snapshot_open_ = std::ranges::any_of(images_, &Image::open);
}

bool Store::next_snapshot_piece(Bytes& out, std::size_t bytes_max, std::size_t place) {
  out.clear();
  Image& image = images_[place];
  if (!image.open) {
    return false;
  }
  out += std::exchange(image.state, {});
  PieceWriter writer{.out = out, .bytes_max = bytes_max, .place = place};
  for (; !image.saved.empty(); image.saved.pop_front()) {
    image.saved.front().is_sealed = true;  // more entries would delay freeing the written ones
    if (!writer.write(*image.saved.front().subtable)) {
      return true;
    }
  }
  for (std::size_t passed = 0; passed < subtables_passed_max; ++passed) {
    Subtable& subtable = subtable_of(image.cursor);
    drop_stale_marks(subtable);
    if (!writer.write(subtable)) {
      return true;
    }
    // The next subtable begins where this one's addresses end. After the last one, this is 0 again.
    image.cursor = (image.cursor | UINT64_MAX >> subtable.depth()) + 1;
    if (image.cursor == 0) {
      end_snapshot(place);
      return !out.empty();
    }
  }
  return true;
}

bool Store::restore_piece(ByteView piece) {
  recorder_.reset();
  lose_views();
  return read_snapshot_piece(
      piece,
      [this](ByteView key, ByteView value, Revision revision) {
        write(hashed(key), value, revision);
        work_ = 0;
      },
      [this](ByteView state) { return restore_state(state); });
}

bool Store::restore_state(ByteView state) {
  if (state.empty()) {
    awaits_epoch_ = true;
    return true;
  }
  const std::optional<std::uint64_t> time_ms = read_varint(state);
  const std::optional<Revision> revision = time_ms ? read_varint(state) : std::nullopt;
  if (!revision) {
    return false;
  }
  if (*revision == 0) {
    const std::optional<SkippedRevisions> skipped = skipped_in(state);
    skipped_ = skipped.value_or(SkippedRevisions{});
    return skipped.has_value();
  }
  time_ms_ = *time_ms;
  see_revision(*revision);
  return erasures_.decode(state);
}

/// Call it before an entry is overwritten or erased.
void Store::save_entry(Subtable& subtable, Subtable::Slot slot) {
  drop_stale_marks(subtable);
  for (std::size_t place = 0; place < images_.size(); ++place) {
    if (!images_[place].open || subtable.is_marked(slot, place)) {
      continue;
    }
    std::deque<Saved>& saved = images_[place].saved;
    if (saved.empty() || saved.back().is_sealed || saved.back().subtable->overfull()) {
      saved.push_back({.subtable = std::make_unique<Subtable>(0U, subtable_bytes_)});
    }
    subtable.copy_entry(slot, *saved.back().subtable);
    subtable.mark(slot, place);
  }
}

/// As save_entry() for each entry, but faster. A flush calls it before it frees the subtable.
void Store::save_entries(Subtable& subtable) {
  drop_stale_marks(subtable);
  for (std::size_t place = 0; place < images_.size(); ++place) {
    if (!images_[place].open || subtable.unmarked_from(0, place) == Subtable::nowhere) {
      continue;
    }
    auto copy = std::make_unique<Subtable>(0U, subtable_bytes_);
    copy->reserve(subtable.items());
    for (Subtable::Slot slot = subtable.unmarked_from(0, place); slot != Subtable::nowhere;
         slot = subtable.unmarked_from(slot + 1, place)) {
      subtable.copy_entry(slot, *copy);
      subtable.mark(slot, place);
    }
    images_[place].saved.push_back({.subtable = std::move(copy)});
  }
}

/// Call it after an entry is inserted. The marks of closed places are stale, and do no harm.
void Store::mark_new_entry(Subtable& subtable, const HashedKey& key) {
  drop_stale_marks(subtable);
  const Subtable::Slot slot = subtable.find(tag_of(key.hash), key.key);
  for (std::size_t place = 0; place < images_.size(); ++place) {
    subtable.mark(slot, place);
  }
}

/// Call it before marks are used. It removes those of earlier snapshots, so that a snapshot can
/// begin and end without visiting every subtable.
void Store::drop_stale_marks(Subtable& subtable) const {
  for (std::size_t place = 0; place < images_.size(); ++place) {
    if (const Image& image = images_[place]; image.open && subtable.images[place] != image.number) {
      subtable.clear_marks(place);
      subtable.images[place] = image.number;
    }
  }
}

}  // namespace kv
