// The store's snapshots. backup/snapshot_piece.h has the format of their pieces.
#include <algorithm>
#include <utility>

#include "common/core/varint.h"
#include "common/kv/backup/snapshot_piece.h"
#include "common/kv/store.h"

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

}  // namespace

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
  for (Revision revision = oldest_revision;;) {
    if (image.saved.empty() && !save_next(place)) {
      if (image.cursor_at_end) {
        end_snapshot(place);
      }
      return image.open || !out.empty();
    }
    auto& [subtable, next] = image.saved.front();
    for (Subtable::Slot slot = subtable->occupied_from(next); slot != Subtable::nowhere;
         slot = subtable->occupied_from(slot + 1)) {
      const ByteView key = subtable->key_at(slot);
      const ByteView value = subtable->value_at(slot);
      if (!out.empty() &&
          out.size() + key.size() + value.size() + 2 * varint_bytes_max > bytes_max) {
        next = slot;
        return true;
      }
      if (const Revision own = subtable->revision_at(slot); std::exchange(revision, own) != own) {
        out.push_back(0);
        write_varint(out, own);
      }
      write_string(out, key);
      write_string(out, value);
    }
    image.saved.pop_front();
  }
}

bool Store::restore_piece(ByteView piece) {
  recorder_.reset();
  lose_views();
  return read_snapshot_piece(
      piece,
      [this](ByteView key, ByteView value, Revision revision) {
        write(hashed(key), value, revision);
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

/// Called before every change of a subtable: open snapshots keep its old content.
void Store::before_change(Subtable& subtable) {
  if (any_snapshot_open_) [[unlikely]] {
    for (std::size_t place = 0; place < images_.size(); ++place) {
      save(subtable, place);
    }
  }
}

/// Does nothing if the snapshot has that subtable already.
void Store::save(Subtable& subtable, std::size_t place) {
  Image& image = images_[place];
  if (!image.open || subtable.images[place] == image.number) {
    return;
  }
  subtable.images[place] = image.number;
  if (subtable.items() > 0) {
    auto copy = std::make_unique<Subtable>(subtable.depth(), subtable_bytes_);
    subtable.copy_all(*copy);
    image.saved.push_back({std::move(copy), 0});
  }
}

/// Saves the next subtable that is not saved yet. False at the end, or after a long search.
bool Store::save_next(std::size_t place) {
  Image& image = images_[place];
  for (std::size_t passed = 0; passed < subtables_passed_max && !image.cursor_at_end; ++passed) {
    Subtable& subtable = subtable_of(image.cursor);
    const unsigned depth = subtable.depth();
    // The next subtable begins where this one's addresses end. After the last one, this is 0 again.
    const std::uint64_t width = depth == 0 ? 0 : std::uint64_t{1} << (64 - depth);
    image.cursor = (image.cursor & ~(width - 1)) + width;
    image.cursor_at_end = image.cursor == 0;
    save(subtable, place);
    if (!image.saved.empty()) {
      return true;
    }
  }
  return false;
}

}  // namespace kv
