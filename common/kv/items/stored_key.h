// The keys of a store's entries. An entry is an item of one of 16 databases, or something that the
// store keeps for an item or for scripts.
//
// An item of database 0 is stored under its own key. Every other key is marked:
//   head_mark (item.h), the database's number, the item's key   also for an empty or marked key
//   head_mark, 'p', the item's stored key, 4 bytes of number    a page of that item
//   head_mark, 't', the item's stored key                       its reservation (program.h);
//                                                               without a key: that of all items
//   head_mark, 's', a script's name                             its text
//   head_mark, 'l', one byte                                    a list of loaded scripts
//   head_mark, 'l', one byte, 'e'                               a list of texts of EVAL
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/core/bytes.h"
#include "common/kv/command.h"
#include "common/kv/items/item.h"

namespace kv {

inline constexpr unsigned databases = 16;
inline constexpr std::size_t stored_key_bytes_max = key_bytes_max + 2 * (head_mark.size() + 1) + 4;
/// The longest value of any entry. Only pages are longer than the longest value with its head.
inline constexpr std::size_t entry_bytes_max = 3 * value_bytes_max;

/// Sets of entries that can be erased at once: bit N is database N.
inline constexpr std::uint32_t all_databases = (1U << databases) - 1;
inline constexpr std::uint32_t all_scripts = 1U << databases;

enum class KeySpace : std::uint8_t { item, page, reservation, script, script_list };

struct KeyParts {
  KeySpace space = KeySpace::item;
  unsigned database = 0;  // of the item
  ByteView name;          // item: its key for clients; page and reservation: the item's stored key
};

[[gnu::always_inline]] inline bool is_marked(ByteView key) {
  return has_head(key);
}

KeyParts parts_of_marked(ByteView key);
[[gnu::always_inline]] inline KeyParts parts_of(ByteView key) {
  return is_marked(key) ? parts_of_marked(key) : KeyParts{.name = key};
}

/// The items and pages of each database are one space of a store. The last one has all the rest.
inline constexpr unsigned key_spaces = databases + 1;
[[gnu::always_inline]] inline unsigned space_of(ByteView key) {
  const KeyParts parts = parts_of(key);
  return parts.space <= KeySpace::page ? parts.database : databases;
}

inline bool is_of_scripts(KeySpace space) {
  return space == KeySpace::script || space == KeySpace::script_list;
}
[[gnu::always_inline]] inline bool is_of_scripts(ByteView key) {
  return is_of_scripts(parts_of(key).space);
}

/// The stored key of the item that an entry belongs to; else the key itself. Its lock covers the
/// entry.
ByteView owner_of(ByteView key);
bool is_flushed(ByteView key, std::uint32_t spaces);
/// Whether a store can have this entry.
bool is_valid_entry(ByteView key, ByteView stored);

ByteView marked_item_key(unsigned database, ByteView key, Bytes& buffer);
/// A view of `key`, or of `buffer` if the stored key is another one.
[[gnu::always_inline]] inline ByteView item_key(unsigned database, ByteView key, Bytes& buffer) {
  return database == 0 && !key.empty() && !is_marked(key) ? key
                                                          : marked_item_key(database, key, buffer);
}
Bytes item_key(unsigned database, ByteView key);
/// A view of `buffer`.
ByteView page_key(ByteView owner, std::uint32_t page, Bytes& buffer);
Bytes page_key(ByteView owner, std::uint32_t page);
Bytes reservation_key(ByteView owner);
Bytes script_key(ByteView name);
/// What all scripts may take beside a store with this limit. 0 is no limit of the store.
std::uint64_t script_bytes_max_for(std::uint64_t memory_max);
/// The command that has brought a script.
enum class ScriptSource : bool { eval, load };
Bytes script_list_key(ScriptSource source, std::uint8_t number);

}  // namespace kv
