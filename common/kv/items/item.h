// An item: a value with its kind, its end, and the flags that a client gave it.
//
// If an item has an end or flags, or is no string, or its value begins like a head, it is stored
// with a head before the value:
//   head_mark (8 bytes), when it ends in ms (varint),
//   flags + kind * 2^32 + is_awaited * 2^38 + has_unique * 2^39 + pages * 2^40 (varint),
//   [unique (varint),] value
// The mark is a random number that begins with a byte that no line can carry. So no value of an
// older store, which has no heads, looks like one. Write new values through stored().
#pragma once

#include <array>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <utility>

#include "common/core/bytes.h"
#include "common/kv/command.h"

namespace kv {

inline constexpr std::string_view head_mark{"\n\xeb\x75\xa5\x91\x63\x09\xee", 8};
inline constexpr std::size_t head_bytes_max = head_mark.size() + 10 + 10 + 10;

/// What clients can do with a value.
enum class ItemKind : std::uint8_t {
  string,
  hash,        // Redis's: collections/hash.h
  set,         // the same, with empty values
  sorted_set,  // collections/sorted_set.h
};
constexpr ItemKind last_of(ItemKind) {
  return ItemKind::sorted_set;
}
/// As Redis's TYPE says them.
inline constexpr std::array<std::string_view, 4> item_kind_names{"string", "hash", "set", "zset"};
constexpr std::string_view name_of(ItemKind kind) {
  return item_kind_names[std::to_underlying(kind)];
}

struct Item {
  ByteView value;             // the bytes of another object
  std::uint64_t ends_ms = 0;  // in the store's time (store_time.h); 0: never
  std::uint32_t flags = 0;
  ItemKind kind = ItemKind::string;
  /// Not 0: its content is in so many entries of its own (stored_key.h), which go when it goes.
  /// Then `value` begins with the size of that content, as a varint.
  std::uint32_t pages = 0;
  /// What memcached's `cas` compares, if `touch` has changed the revision since; else 0.
  Revision unique = 0;
  bool is_awaited = false;  // one of memcached's clients was told to make its value

  bool is_over(std::uint64_t now_ms) const { return ends_ms != 0 && ends_ms <= now_ms; }
  bool operator==(const Item&) const = default;
};

// A command calls these small functions many times, and GCC stops inlining in a large source.

/// Whether a stored value has a head.
[[gnu::always_inline]] inline bool has_head(ByteView stored) {
  return stored.size() >= head_mark.size() &&
         std::memcmp(stored.data(), head_mark.data(), head_mark.size()) == 0;
}

Item item_with_head(ByteView stored);
/// Parses a stored value. If the head is damaged, all of it is the value.
[[gnu::always_inline]] inline Item item_of(ByteView stored) {
  return has_head(stored) ? item_with_head(stored) : Item{.value = stored};
}

/// Item::ends_ms; cheap for an item without an end.
[[gnu::always_inline]] inline std::uint64_t ends_ms_of(ByteView stored) {
  return has_head(stored) && stored.size() > head_mark.size() && stored[head_mark.size()] != 0
             ? item_with_head(stored).ends_ms
             : 0;
}

/// The size of its value, or of its pages.
std::uint64_t content_bytes(const Item& item);

/// Appends the item in its stored form. Head::always: with a head even if it needs none.
enum class Head : bool { if_needed, always };
void append_stored(Bytes& out, const Item& item, Head head = Head::if_needed);
Bytes stored(const Item& item, Head head = Head::if_needed);

/// The stored value without its end. A retry has a later end, since that is counted from when the
/// request comes. So compare requests without it.
Bytes without_end(ByteView stored);

/// Whether the stored value equals `expected`. If `expected` has a head, the whole items are
/// compared, otherwise only the values of strings.
bool matches(ByteView stored, ByteView expected);

}  // namespace kv
