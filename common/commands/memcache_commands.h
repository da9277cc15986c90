// memcached's commands, each a function over a Transaction. command_table.h says what a run may do.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "common/commands/command_table.h"
#include "common/commands/transaction.h"
#include "common/core/bytes.h"

namespace kv::commands {

struct MemcacheCall {
  const std::vector<ByteView>& words;  // the command's name first; never empty
  ByteView data;
  Transaction& items;
  Bytes& out;
  Steps& steps;
  bool leaves = false;        // it said quit
  bool found_others = false;  // a value is not a string, so the request changes nothing

  /// For commands that read or change the value.
  std::optional<Item> get(ByteView key) {
    const std::optional<Item> item = items.get(key);
    found_others = found_others || (item && item->kind != ItemKind::string);
    return item;
  }

  std::size_t size() const { return words.size(); }
  ByteView operator[](std::size_t number) const { return words[number]; }
  void line(std::string_view text) { out.append(text).append("\r\n"); }
};

/// Runs the classic commands and the meta ones.
void call_memcache(MemcacheCall& call);
/// False if it is none of them.
bool call_meta(MemcacheCall& call);

inline constexpr std::string_view bad_format = "CLIENT_ERROR bad command line format";

bool is_memcache_key(ByteView key);
/// As `get` answers it, `gets` with its unique number.
void append_memcache_value(Bytes& out, ByteView key, const Item& item, bool with_unique);
/// The number that `cas` compares. It depends on the value and the flags.
std::uint64_t unique_of(const Item& item);
/// When an item expires, in milliseconds. `seconds` has memcached's form: 0 never, negative at
/// once, up to 30 days from now on, otherwise a date.
std::uint64_t ends_ms_of(std::int64_t seconds, std::uint64_t now_ms);
/// The new number; nothing if the item's value is not a number. Counting down stops at 0, counting
/// up wraps at 2^64.
std::optional<std::uint64_t> add_to(const Item& item, std::uint64_t delta, bool up);

}  // namespace kv::commands
