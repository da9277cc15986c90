// Reads a chunk of a store's snapshot. Snapshots and backups both consist of such chunks.
//
// A chunk is a sequence of keys and values, each with its length. A 0 in the place of a key is
// followed by the revision of the next entries, which is oldest_revision before that. After 0 0
// comes the store's own state, with its length: time, revision, erasures. An empty state says that
// the store awaits its epoch (Store::enter_epoch()). A state with time and revision 0 has both ends
// of the skipped revisions in the form of two erasures. The real state follows it.
#pragma once

#include <algorithm>
#include <optional>

#include "common/core/bytes.h"
#include "common/core/varint.h"
#include "common/kv/command.h"
#include "common/kv/items/stored_key.h"

namespace kv {

inline void append_store_state(Bytes& chunk, ByteView state) {
  chunk.append(2, '\0');
  write_string(chunk, state);
}

/// Calls `on_entry(key, stored, revision)` and `on_state(state)` in the chunk's order. False if the
/// chunk is damaged, or if `on_state` returns false.
bool read_snapshot_chunk(ByteView chunk, auto on_entry, auto on_state) {
  for (Revision revision = oldest_revision; !chunk.empty();) {
    const std::optional<ByteView> key = read_string(chunk);
    if (key && key->empty()) {
      revision = read_varint(chunk).value_or(0);
      if (revision == 0) {
        const std::optional<ByteView> state = read_string(chunk);
        if (!state || !on_state(*state)) {
          return false;
        }
      }
      revision = std::max(revision, oldest_revision);
      continue;
    }
    const std::optional<ByteView> value = key ? read_string(chunk) : std::nullopt;
    if (!key || !value || !is_valid_entry(*key, *value)) {
      return false;
    }
    on_entry(*key, *value, revision);
  }
  return true;
}

}  // namespace kv
