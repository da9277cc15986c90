// memcached's commands about items, each a function over a Workspace.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"
#include "common/store/commands/workspace.h"

namespace kv::commands {

inline constexpr std::size_t memcache_key_bytes_max = 250;
/// More seconds are a date.
inline constexpr std::int64_t memcache_seconds_from_now_max = 30 * 24 * 60 * 60;

struct MemcacheCall {
  const std::vector<ByteView>& words;  // the command's name first; never empty
  ByteView data;
  Workspace& items;
  Bytes& out;
  bool found_others = false;  // a value is not a string, so the request changes nothing

  /// For commands that read or change the value.
  std::optional<Item> get(ByteView key) {
    const std::optional<Item> item = items.get(key);
    found_others = found_others || (item && item->kind != ItemKind::string);
    return item;
  }

  /// The number that `cas` compares: the revision of the last change, except for touch().
  std::uint64_t unique_of(ByteView key);
  /// Changes only when the item expires.
  void touch(ByteView key, Item item, std::uint64_t ends_ms);
  /// Into the value that get() has returned. False if that would get too long.
  bool insert_data(ByteView key, const Item& old, std::size_t offset);

  std::size_t size() const { return words.size(); }
  ByteView operator[](std::size_t number) const { return words[number]; }
  void line(std::string_view text) { out.append(text).append("\r\n"); }
};

/// Whether the store executes this command: a classic one about items, or a meta one.
bool is_memcache_builtin(ByteView name);
/// For such a command: whether it is get, gets, gat or gats.
bool names_many_keys(ByteView name);
bool is_memcache_write(const std::vector<ByteView>& words);
/// Whether it ends with `noreply`.
bool is_silent(const std::vector<ByteView>& words);
/// The key, if the command replaces a whole value whatever it was, and its client does not wait for
/// the answer: `set` or `replace` with `noreply`, or the same as `ms` with `q`.
std::optional<Bytes> silently_replaced_key(const std::vector<ByteView>& words);
/// Adds the stored keys that the command may use; the empty key for all.
void add_memcache_keys(const std::vector<ByteView>& words, std::vector<std::string>& keys);
/// Runs such a command. Its words are without `noreply`.
void call_memcache(MemcacheCall& call);

// The same for the meta commands.
bool is_meta(ByteView name);
/// Nothing if it is not valid base64 where it should be.
std::optional<Bytes> meta_key_of(const std::vector<ByteView>& words);
void call_meta(MemcacheCall& call);

inline constexpr std::string_view bad_format = "CLIENT_ERROR bad command line format";

bool is_memcache_key(ByteView key);
/// As `get` answers it, or `gets` with a `unique` that is not 0.
void append_memcache_value(Bytes& out, ByteView key, const Item& item, std::uint64_t unique = 0);
/// When an item expires, in milliseconds. `seconds` has memcached's form: 0 never, negative at
/// once, up to 30 days from now on, otherwise a date.
std::uint64_t ends_ms_of(std::int64_t seconds, Workspace& items);
/// The new number; nothing if the item's value is not a number. Counting down stops at 0, counting
/// up wraps at 2^64.
std::optional<std::uint64_t> add_to(const Item& item, std::uint64_t delta, bool up);

}  // namespace kv::commands
