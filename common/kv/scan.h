// Verb::scan: lists the keys of a store, one page for each command.
//
// Keys come in the order of their hashes. A scan returns every key that exists from its beginning
// to its end, most of them once. A page depends only on the items and the hash seed. Replicas of a
// cluster have the same seed, so a scan can continue at another replica.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"
#include "common/kv/command.h"
#include "common/kv/items/item.h"

namespace kv {

inline constexpr std::size_t scan_keys_max = 1000;             // of a page
inline constexpr std::size_t scan_page_bytes_max = 64 * 1024;  // and one key more
/// The position where a page begins is below 2^scan_position_bits for one store, and below 2^53 for
/// several. So programs can keep it as a floating-point number.
inline constexpr unsigned scan_position_bits = 44;
inline constexpr std::uint64_t scan_position_mask = (std::uint64_t{1} << scan_position_bits) - 1;

/// What a page holds so far.
struct PageSize {
  /// Clients read a page by one MGET, or rewrite it in one script. So its values should fit into
  /// one request, if those of Redis's ten keys do.
  static constexpr std::uint64_t keys_min = 10;
  static constexpr std::uint64_t value_bytes_enough = 3 * 1024 * 1024;

  std::uint64_t keys = 0;
  std::uint64_t value_bytes = 0;  // counted only for Scan::limits_values

  bool has_enough_values() const { return value_bytes > value_bytes_enough && keys >= keys_min; }
};

struct Scan {
  /// `due`: the stored keys (stored_key.h) that expired `overdue_ms` ago or earlier, by the store's
  /// own time. They come from its index, oldest first, in one page.
  enum class Which : std::uint8_t { all, alive, over, due };
  /// As `database`: the stored keys of the items of all databases.
  static constexpr unsigned every_database = UINT8_MAX;
  /// As `keys_max`: all keys that match `pattern` (commands/glob.h), in one page and in any order.
  static constexpr std::uint64_t every_key = UINT64_MAX;
  /// As `keys_max`: a page of keys that match `pattern`. Unless it is full, it passes 1/256 of the
  /// store. So the scan ends however fast other keys come.
  static constexpr std::uint64_t matching_keys = UINT64_MAX - 1;

  std::uint64_t from = 0;  // 0: the beginning; else `next` of the page before
  std::uint64_t keys_max = 10;
  Which which = Which::all;
  std::uint64_t now_ms = 0;      // for `alive` and `over`
  std::optional<ItemKind> kind;  // nothing: all kinds
  unsigned database = 0;
  std::uint64_t overdue_ms = 0;
  std::string pattern = "*";
  /// The page also ends with PageSize::has_enough_values(). Stores know it from feature level 5 on.
  bool limits_values = false;

  bool wants(ByteView stored) const {
    if (which == Which::all && !kind) {
      return true;
    }
    const Item item = item_of(stored);
    return (which == Which::all || item.is_over(now_ms) == (which == Which::over)) &&
           item.kind == kind.value_or(item.kind);
  }
};

struct ScanPage {
  std::uint64_t next = 0;         // 0: this was the last page
  std::uint64_t items = 0;        // in the store; for `due`, with an end; for a program: Listing
  std::uint64_t store_bytes = 0;  // of memory
  std::vector<ByteView> keys;
  bool is_full = false;  // the store refuses to grow
};

/// A scan for `due` keys is only a hint, because the command that erases them checks each one. So a
/// replica may answer it from its own state. The scan has this key if clients watch that state.
inline constexpr std::string_view watched_sweep_key = "quintet watched sweep";

Command command_of(const Scan& scan);
/// Nothing if the bytes are no scan.
std::optional<Scan> scan_of(ByteView bytes);
inline std::optional<Scan> scan_of(const Command& command) {
  return scan_of(command.value);
}

/// A page is these four numbers, then each key with its length.
void begin_page(Bytes& out, std::uint64_t next, std::uint64_t items, std::uint64_t store_bytes,
                bool is_full = false);
/// Its keys are views of `reply`. Nothing if that is no page.
std::optional<ScanPage> page_of(ByteView reply);

}  // namespace kv
