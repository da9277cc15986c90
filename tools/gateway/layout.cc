#include "tools/gateway/layout.h"

#include <fmt/format.h>

#include <charconv>

#include "common/core/hash.h"
#include "common/kv/items/stored_key.h"
#include "common/kv/scan.h"

namespace kv::etcd {
namespace {

constexpr std::uint64_t cell_count = 1024;
constexpr std::size_t position_digits = scan_position_bits / 4;
/// In the year 2255. etcd has no longer leases, and a later end never comes.
constexpr std::uint64_t leased_end_ms_max = 9'000'000'000'000;
constexpr unsigned second_bits = 40;
constexpr std::uint64_t lease_mark = 0x716e74;  // "qnt"

/// All keys that begin with `folder`, which ends with a slash.
KeyRange all_in(Bytes folder) {
  Bytes end = folder;
  ++end.back();
  return {std::move(folder), std::move(end)};
}

std::uint32_t number_of_page(ByteView page_key) {
  std::uint32_t number = 0;
  for (std::size_t i = 1; i <= sizeof number; ++i) {
    number = number << 8 | static_cast<std::uint8_t>(page_key[page_key.size() - i]);
  }
  return number;
}

}  // namespace

Bytes Layout::key_of(ByteView stored_key) const {
  const KeyParts parts = parts_of(stored_key);
  switch (parts.space) {
    case KeySpace::item:
      return items_of(parts.database, hash_of(parts.name) & scan_position_mask)
          .key.append("/")
          .append(parts.name);
    case KeySpace::page:
      return pages_of(parts.name, number_of_page(stored_key)).key;
    case KeySpace::script:
      return script_texts().key.append(parts.name);
    default:
      return (prefix_ + "scripts/lists/").append(parts.name);
  }
}

KeyRange Layout::pages_of(ByteView owner, std::uint32_t first) const {
  const KeyParts parts = parts_of(owner);
  KeyRange pages = all_in(
      fmt::format("{}pages/{:x}/{:x}/{}/", prefix_, parts.database, parts.name.size(), parts.name));
  pages.key += fmt::format("{:08x}", first);
  return pages;
}

KeyRange Layout::items_of(unsigned database, std::uint64_t position) const {
  KeyRange items = all_in(fmt::format("{}items/{:x}/", prefix_, database));
  items.key += fmt::format("{:0{}x}", position, position_digits);
  return items;
}

KeyRange Layout::script_texts() const {
  return all_in(prefix_ + "scripts/texts/");
}

std::vector<KeyRange> Layout::flushed_by(std::uint32_t spaces) const {
  std::vector<KeyRange> ranges;
  for (const char* const folder : {"items/", "pages/"}) {
    for (unsigned database = 0; database < databases; ++database) {
      if ((spaces >> database & 1) != 0) {
        ranges.push_back(all_in(fmt::format("{}{}{:x}/", prefix_, folder, database)));
      }
    }
  }
  if ((spaces & all_scripts) != 0) {
    ranges.push_back(all_in(prefix_ + "scripts/"));
  }
  return ranges;
}

std::optional<Layout::ListedItem> Layout::item_in(ByteView key) const {
  key.remove_prefix(prefix_.size() + std::string_view{"items/0/"}.size());
  if (key.size() <= position_digits || key[position_digits] != '/') {
    return std::nullopt;
  }
  ListedItem item{.name = key.substr(position_digits + 1)};
  std::from_chars(key.data(), key.data() + position_digits, item.position, 16);
  return item.position == (hash_of(item.name) & scan_position_mask) ? std::optional{item}
                                                                    : std::nullopt;
}

Bytes Layout::cell_of(ByteView stored_key) const {
  return fmt::format("{}erased/{:03x}", prefix_, hash_of(stored_key) % cell_count);
}

KeyRange Layout::cells() const {
  return all_in(prefix_ + "erased/");
}

Bytes Layout::outcome_of(const Origin& origin) const {
  return fmt::format("{}requests/{}/{}", prefix_, origin.client, origin.sequence);
}

std::uint64_t lease_for(std::uint64_t ends_ms) {
  return ends_ms == 0 || ends_ms > leased_end_ms_max
             ? 0
             : lease_mark << second_bits | (ends_ms + 999) / 1000;
}

std::optional<std::uint64_t> end_ms_of(std::uint64_t lease) {
  return lease >> second_bits == lease_mark
             ? std::optional{(lease - (lease_mark << second_bits)) * 1000}
             : std::nullopt;
}

}  // namespace kv::etcd
