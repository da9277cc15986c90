#include "common/kv/builtin/hash.h"

#include <algorithm>
#include <bit>

#include "common/core/hash.h"
#include "common/core/varint.h"

namespace kv::commands {
namespace {

using Field = Hash::Fields::value_type;

std::uint32_t hash_of_name(ByteView name) {
  return static_cast<std::uint32_t>(hash_of(name));
}

std::uint64_t string_bytes(ByteView text) {
  return text.size() + (std::bit_width(text.size() | 1) + 6) / 7;
}

/// In this order of the hashes, each page is one range, and stays within it when it splits.
std::uint32_t reversed(std::uint32_t bits) {
  std::uint32_t result = 0;
  for (int i = 0; i < 32; ++i, bits >>= 1) {
    result = result << 1 | (bits & 1);
  }
  return result;
}

Hash::Fields fields_of(ByteView page) {
  constexpr std::size_t usual = 64;
  Hash::Fields fields;
  fields.reserve(std::min(usual, page.size() / 2) + 1);
  while (const auto name = read_string(page)) {
    fields.emplace_back(*name, read_string(page).value_or(""));
  }
  return fields;
}

Bytes page_with(const Hash::Fields& fields) {
  Bytes page;
  page.reserve(fields.empty() ? 0 : 2 * Hash::page_bytes);
  for (const auto& [name, value] : fields) {
    write_string(page, name);
    write_string(page, value);
  }
  return page;
}

Hash::Fields::iterator place_of(Hash::Fields& fields, ByteView name) {
  return std::ranges::lower_bound(fields, name, {}, &Field::first);
}

}  // namespace

Hash::Hash(Transaction& items, ByteView key)
    : items_(items), key_(key), item_(items.get(key).value_or(Item{})) {
  if (item_.pages == 0) {
    bytes_ = item_.value.size();
    size_ = loaded_.emplace(0, Page{fields_of(item_.value)}).first->second.fields.size();
    return;
  }
  ByteView totals = item_.value;
  pages_ = item_.pages;
  bytes_ = read_varint(totals).value_or(0);
  size_ = read_varint(totals).value_or(0);
}

std::uint32_t Hash::number_of(std::uint32_t hash) const {
  const std::uint32_t mask = std::bit_ceil(pages_) - 1;
  return (hash & mask) < pages_ ? hash & mask : hash & (mask / 2);
}

Hash::Page& Hash::page_at(std::uint32_t number) {
  const auto [place, is_new] = loaded_.try_emplace(number);
  if (is_new) {
    place->second.fields = fields_of(items_.page(key_, number));
  }
  items_.budget().spend(place->second.fields.size());
  return place->second;
}

Hash::Page& Hash::page_of(ByteView name) {
  return page_at(number_of(hash_of_name(name)));
}

// --- reading -------------------------------------------------------------------------------------

std::optional<ByteView> Hash::find(ByteView name) {
  Fields& fields = page_of(name).fields;
  const auto place = place_of(fields, name);
  return place != fields.end() && place->first == name ? std::optional{place->second}
                                                       : std::nullopt;
}

Hash::Fields Hash::fields() {
  Fields all;
  for (std::uint32_t number = 0; number < pages_ && items_.budget().answer(bytes_); ++number) {
    const Fields& some = page_at(number).fields;
    all.insert(all.end(), some.begin(), some.end());
  }
  std::ranges::sort(all, {}, &Field::first);
  return all;
}

std::uint64_t Hash::scan(std::uint64_t cursor, std::uint64_t count, Fields& found) {
  constexpr std::uint64_t end = std::uint64_t{1} << 32;
  constexpr int pages_max = 64;
  for (int i = 0; i < pages_max && cursor < end && found.size() < count; ++i) {
    const std::uint32_t number = number_of(reversed(static_cast<std::uint32_t>(cursor)));
    for (const Field& field : page_at(number).fields) {
      if (reversed(hash_of_name(field.first)) >= cursor) {
        found.push_back(field);
      }
    }
    const std::uint32_t round = std::bit_ceil(pages_);
    const bool has_split = number >= round / 2 || number + round / 2 < pages_;
    const std::uint64_t width = end / (has_split ? round : round / 2);
    cursor = cursor / width * width + width;
  }
  return cursor < end ? cursor : 0;
}

// --- writing -------------------------------------------------------------------------------------

bool Hash::set(ByteView name, ByteView value) {
  if (name.size() > value_bytes_max || value.size() > value_bytes_max) {
    return items_.budget().refuse("a field's name and its value: up to 1048576 bytes each");
  }
  Page& page = page_of(name);
  auto place = place_of(page.fields, name);
  const bool is_new = place == page.fields.end() || place->first != name;
  if (is_new) {
    place = page.fields.emplace(place, name, ByteView{});
    bytes_ += string_bytes(name) + string_bytes({});
    ++size_;
  }
  bytes_ += string_bytes(value) - string_bytes(place->second);
  place->second = value;
  page.has_changed = true;
  if (bytes_ > bytes_max) {
    return items_.budget().refuse("a hash takes up to 512 MiB");
  }
  balance();
  return is_new;
}

bool Hash::erase(ByteView name) {
  Page& page = page_of(name);
  const auto place = place_of(page.fields, name);
  if (place == page.fields.end() || place->first != name) {
    return false;
  }
  bytes_ -= string_bytes(name) + string_bytes(place->second);
  --size_;
  page.fields.erase(place);
  page.has_changed = true;
  return true;
}

/// Splits or merges until the pages have their usual size. It merges late, so that a hash near a
/// limit does not do both again and again.
void Hash::balance() {
  while (bytes_ > pages_ * page_bytes && !items_.has_failed() && !items_.misses()) {
    Page& from = page_at(pages_ - std::bit_floor(pages_));
    Page& to = loaded_[pages_++] = {.fields = {}, .has_changed = true};
    std::erase_if(from.fields, [&](const Field& field) {
      const bool moves = number_of(hash_of_name(field.first)) == pages_ - 1;
      if (moves) {
        to.fields.push_back(field);
      }
      return moves;
    });
    from.has_changed = from.has_changed || !to.fields.empty();
  }
  while (bytes_ < (pages_ - 1) * page_bytes / 4) {
    const Fields moved = std::move(page_at(pages_ - 1).fields);
    loaded_.erase(--pages_);
    if (!moved.empty()) {
      Page& to = page_at(pages_ - std::bit_floor(pages_));
      to.fields.insert(to.fields.end(), moved.begin(), moved.end());
      std::ranges::sort(to.fields, {}, &Field::first);
      to.has_changed = true;
    }
  }
}

void Hash::write() {
  if (size_ == 0) {
    return items_.erase(key_);
  }
  balance();
  Bytes value;
  std::vector<std::pair<std::uint32_t, Bytes>> pages;  // first, because a write ends the views
  if (pages_ == 1) {
    value = page_with(page_at(0).fields);
  } else {
    write_varint(value, bytes_);
    write_varint(value, size_);
    for (const auto& [number, page] : loaded_) {
      if (page.has_changed || item_.pages == 0) {
        pages.emplace_back(number, page_with(page.fields));
      }
    }
  }
  item_.value = value;
  item_.kind = ItemKind::hash;
  item_.pages = pages_ == 1 ? 0 : pages_;
  items_.put(key_, item_);
  for (const auto& [number, content] : pages) {
    items_.put_page(key_, number, content);
  }
}

}  // namespace kv::commands
