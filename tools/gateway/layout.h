// Where the store's entries are in etcd. Values are in their stored form (item.h). After the
// prefix, with numbers in hexadecimal:
//
//   items/DATABASE/POSITION/KEY         POSITION is a hash of the key: a SCAN's cursor is a number
//   pages/DATABASE/LENGTH/KEY/NUMBER    of a large hash or set
//   scripts/…
//   erased/CELL, erased/all             empty: only their revisions count
//   requests/CLIENT/SEQUENCE            the outcome of a request with an ID; SEQUENCE is decimal
//
// etcd forgets a deleted key, but WATCH must notice one that came and went. So a deletion also
// writes one of the cells, and an absent key has the revision of its cell, as in erasures.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tools/gateway/etcd.h"

namespace kv::etcd {

class Layout {
 public:
  explicit Layout(std::string prefix) : prefix_(std::move(prefix)) {}

  /// `stored_key` is any but a reservation's (stored_key.h).
  Bytes key_of(ByteView stored_key) const;
  /// The pages of an item, from that number on.
  KeyRange pages_of(ByteView owner, std::uint32_t first) const;
  /// The items of a database, from that position on.
  KeyRange items_of(unsigned database, std::uint64_t position = 0) const;
  KeyRange script_texts() const;
  /// All that a flush of these spaces erases.
  std::vector<KeyRange> flushed_by(std::uint32_t spaces) const;

  struct ListedItem {
    std::uint64_t position = 0;
    ByteView name;
  };
  /// For a key of items_of(). Nothing if no gateway has written it.
  std::optional<ListedItem> item_in(ByteView key) const;

  Bytes cell_of(ByteView stored_key) const;
  /// Stands for all cells.
  Bytes last_cell() const { return prefix_ + "erased/all"; }
  KeyRange cells() const;

  Bytes outcome_of(const Origin& origin) const;

 private:
  std::string prefix_;
};

/// All that expires within one second has the same lease, at all gateways. Its ID says when.
/// The lease only frees the space: an item's own expiry time decides. 0: it needs none.
std::uint64_t lease_for(std::uint64_t ends_ms);
/// The end of that second. Nothing if it is no gateway's lease.
std::optional<std::uint64_t> end_ms_of(std::uint64_t lease);

}  // namespace kv::etcd
