// What one request has changed, read where its Workspace keeps it. A store commits that without the
// copies and the sorting that Changes need.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>

#include "common/core/bytes.h"
#include "common/kv/command.h"
#include "common/kv/items/splice.h"

namespace kv {

/// An entry that requests have written or erased. Key and value are in their stored form.
struct PendingWrite {
  struct Content {
    Bytes bytes;  // only if it exists
    Revision revision = 0;
    bool exists = false;
    bool has_expired = false;  // no request has erased it
    /// Not 0: `bytes` has only the item's head, and its value has this size. See Workspace::Edits.
    std::uint32_t deferred_bytes = 0;

    std::size_t size() const { return bytes.size() + deferred_bytes; }
    std::optional<ByteView> stored() const {
      return exists ? std::optional<ByteView>{bytes} : std::nullopt;
    }
  };

  Bytes key;
  Content content;
};

struct RequestChanges {
  std::uint64_t now_ms = 0;
  Revision revision = 0;
  /// Each key once. At most one is an item.
  std::span<const std::unique_ptr<PendingWrite>> writes;
  /// Its notices and messages, as in Changes. Each notice has a name.
  ByteView events;
  /// Not null: the only write has just a head. Its value is the stored one, with this change.
  const Splice* splice = nullptr;
};

using CommitRequest = std::function<void(const RequestChanges&)>;

}  // namespace kv
