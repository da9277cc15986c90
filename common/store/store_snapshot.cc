// What a snapshot has besides the entries, and how the store restores one.
#include <bit>
#include <utility>

#include "common/core/varint.h"
#include "common/store/backup/snapshot_chunk.h"
#include "common/store/store.h"

namespace kv {
namespace {

Bytes state_of(const SkippedRevisions& skipped) {
  Bytes state(3, '\0');  // time, revision, and the position of the first erasure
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

std::size_t Store::memory_bytes() const {
  return sizeof(Store) + table_.memory_bytes() + expiry_.size() * SortedEnds::bytes_of_an_end +
         erasures_.memory_bytes();
}

std::uint64_t Store::snapshot_bytes() const {
  constexpr std::uint64_t states_bytes = 128;  // with the few long distances between erasures
  constexpr std::uint64_t lengths_bytes = 2;   // of a short key and a short value
  // One byte precedes each revision: a 0 for an entry, a distance for an erasure.
  const std::uint64_t revision_bytes =
      1 + (static_cast<std::uint64_t>(std::bit_width(revision_)) + 6) / 7;
  const std::uint64_t keys_and_values = totals_.used_bytes + totals_.script_bytes -
                                        entries_ * entry_overhead_bytes -
                                        expiry_.size() * expiry_bytes;
  return states_bytes + keys_and_values + entries_ * (lengths_bytes + revision_bytes) +
         erasures_.raised_cells() * revision_bytes;
}

void Store::begin_snapshot(std::size_t handle) {
  Bytes head;
  if (skipped_.from < skipped_.to) {
    append_store_state(head, state_of(skipped_));
  }
  if (revision_ > oldest_revision) {
    Bytes state;
    write_varint(state, time_ms_);
    write_varint(state, revision_);
    erasures_.encode_to(state);
    append_store_state(head, state);
  }
  if (awaits_epoch_) {
    append_store_state(head, {});
  }
  table_.begin_snapshot(handle, std::move(head));
}

bool Store::restore_chunk(ByteView chunk) {
  recorder_.reset();
  lose_views();
  return read_snapshot_chunk(
      chunk,
      [this](ByteView key, ByteView value, Revision revision) {
        write(table_.hashed(key), value, revision);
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
  raise_revision_to(*revision);
  return erasures_.decode(state);
}

}  // namespace kv
