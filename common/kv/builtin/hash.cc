#include "common/kv/builtin/hash.h"

#include <algorithm>
#include <bit>

#include "common/core/hash.h"
#include "common/core/varint.h"

namespace kv::commands {
namespace {

using Field = Hash::Fields::value_type;

/// To find a page, or to sort a field; see Budget::spend().
constexpr std::size_t work_of_a_step = 32;

/// A script can see totals that are older than a page. Such a run does not count, but it must end.
void reduce(std::uint64_t& total, std::uint64_t amount) {
  total -= std::min(total, amount);
}

std::uint32_t hash_of_name(ByteView name) {
  return static_cast<std::uint32_t>(hash_of(name));
}

/// In this order of the hashes, each page is one range, and stays within it when it splits.
std::uint32_t reversed(std::uint32_t bits) {
  std::uint32_t result = 0;
  for (int i = 0; i < 32; ++i, bits >>= 1) {
    result = result << 1 | (bits & 1);
  }
  return result;
}

void add_fields(ByteView page, Hash::Fields& fields) {
  while (const auto name = read_string(page)) {
    fields.emplace_back(*name, read_string(page).value_or(""));
  }
}

Hash::Fields fields_of(ByteView page) {
  Hash::Fields fields;
  add_fields(page, fields);
  return fields;
}

void write_field(Bytes& page, const Field& field) {
  write_string(page, field.first);
  write_string(page, field.second);
}

/// Where a field is in its page, or where it belongs.
struct Place {
  std::size_t offset = 0;
  std::size_t bytes = 0;  // 0: it is absent
  ByteView value;
};

Place place_of(ByteView page, ByteView name) {
  for (ByteView rest = page; !rest.empty();) {
    const std::size_t offset = page.size() - rest.size();
    const int order = read_string(rest).value_or(name).compare(name);
    const ByteView value = read_string(rest).value_or("");
    if (order >= 0) {
      return {offset, order == 0 ? page.size() - rest.size() - offset : 0, value};
    }
  }
  return {.offset = page.size(), .value = {}};
}

}  // namespace

Hash::Hash(Workspace& items, ByteView key, ItemKind kind)
    : items_(items), key_(key), item_(items.get(key).value_or(Item{.value = {}, .kind = kind})) {
  if (item_.pages == 0) {
    bytes_ = item_.value.size();
    size_ = fields_of(item_.value).size();
    loaded_[0].stored = item_.value;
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
    place->second.stored = items_.page(key_, number);
  }
  items_.budget().spend(work_of_a_step + place->second.content().size() / Budget::bytes_in_work);
  return place->second;
}

Hash::Page& Hash::page_of(ByteView name) {
  items_.budget().spend(name.size() / Budget::bytes_in_work);
  return page_at(number_of(hash_of_name(name)));
}

// --- reading -------------------------------------------------------------------------------------

std::optional<ByteView> Hash::find(ByteView name) {
  if (items_.has_failed()) {
    return std::nullopt;
  }
  const Place place = place_of(page_of(name).content(), name);
  return place.bytes != 0 ? std::optional{place.value} : std::nullopt;
}

Hash::Fields Hash::fields() {
  Fields all;
  items_.budget().spend(work_of_a_step * size_);
  for (std::uint32_t number = 0; number < pages_ && !items_.has_failed(); ++number) {
    add_fields(page_at(number).content(), all);
  }
  std::ranges::sort(all, {}, &Field::first);
  return all;
}

std::uint64_t Hash::scan(std::uint64_t cursor, std::uint64_t count, Fields& found) {
  constexpr std::uint64_t end = std::uint64_t{1} << 32;
  constexpr int pages_max = 64;
  for (int i = 0; i < pages_max && cursor < end && found.size() < count; ++i) {
    const std::uint32_t number = number_of(reversed(static_cast<std::uint32_t>(cursor)));
    for (const Field& field : fields_of(page_at(number).content())) {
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

/// For a script, a page that is not fetched yet looks empty. It must not ask for all others then.
std::optional<ByteView> Hash::draw_name() {
  const std::uint64_t first_page = items_.random() % pages_;
  const std::uint64_t field = items_.random();
  for (std::uint32_t step = 0; step < pages_ && !items_.has_failed(); ++step) {
    const auto number = static_cast<std::uint32_t>((first_page + step) % pages_);
    const Fields fields = fields_of(page_at(number).content());
    items_.budget().spend(fields.size());
    if (!fields.empty()) {
      return fields[static_cast<std::size_t>(field % fields.size())].first;
    }
    if (items_.misses()) {
      break;
    }
  }
  return std::nullopt;
}

// --- writing -------------------------------------------------------------------------------------

bool Hash::set(ByteView name, ByteView value) {
  if (name.size() > value_bytes_max || value.size() > value_bytes_max) {
    return items_.budget().refuse(
        "a member, a field's name and its value: up to 1048576 bytes each");
  }
  if (items_.has_failed()) {
    return false;
  }
  Bytes field;
  write_field(field, {name, value});
  Bytes& page = page_of(name).edit();
  const Place place = place_of(page, name);
  page.replace(place.offset, place.bytes, field);
  reduce(bytes_, place.bytes);
  bytes_ += field.size();
  size_ += place.bytes == 0 ? 1 : 0;
  if (bytes_ > bytes_max) {
    return items_.budget().refuse("a hash or a set takes up to 512 MiB");
  }
  balance();
  return place.bytes == 0;
}

bool Hash::erase(ByteView name) {
  if (items_.has_failed()) {
    return false;
  }
  Page& page = page_of(name);
  const Place place = place_of(page.content(), name);
  if (place.bytes == 0) {
    return false;
  }
  page.edit().erase(place.offset, place.bytes);
  reduce(bytes_, place.bytes);
  reduce(size_, 1);
  return true;
}

void Hash::split() {
  Page& from = page_at(pages_ - std::bit_floor(pages_));
  Bytes& moved = loaded_[pages_++].changed.emplace();
  Bytes kept;
  for (const Field& field : fields_of(from.content())) {
    write_field(number_of(hash_of_name(field.first)) == pages_ - 1 ? moved : kept, field);
  }
  if (!moved.empty()) {
    from.changed = std::move(kept);
  }
}

void Hash::merge() {
  Fields fields = fields_of(page_at(--pages_).content());
  if (!fields.empty()) {
    Page& to = page_at(pages_ - std::bit_floor(pages_));
    add_fields(to.content(), fields);
    std::ranges::sort(fields, {}, &Field::first);
    Bytes both;
    for (const Field& field : fields) {
      write_field(both, field);
    }
    to.changed = std::move(both);
  }
  loaded_.erase(pages_);
}

/// Splits or merges until the pages have their usual size. It merges late, so that a hash near a
/// limit does not do both again and again.
void Hash::balance() {
  while (bytes_ > pages_ * page_bytes && !items_.has_failed()) {
    split();
  }
  while (bytes_ < (pages_ - 1) * page_bytes / 4) {
    merge();
  }
}

void Hash::write() {
  if (size_ == 0) {
    return items_.erase(key_);
  }
  balance();
  if (pages_ > 1 && item_.pages == 0) {
    page_at(0).edit();  // it leaves the item's value
  }
  Bytes totals;
  write_varint(totals, bytes_);
  write_varint(totals, size_);
  item_.value = pages_ == 1 ? page_at(0).content() : totals;
  item_.pages = pages_ == 1 ? 0 : pages_;
  items_.put(key_, item_);
  for (const auto& [number, page] : loaded_) {
    if (page.changed && pages_ > 1) {
      items_.put_page(key_, number, *page.changed);
    }
  }
}

}  // namespace kv::commands
