#include "common/store/commands/collections/hash.h"

#include <algorithm>
#include <bit>
#include <span>

#include <boost/sort/pdqsort/pdqsort.hpp>

#include "common/core/buffered_append.h"
#include "common/core/hash.h"
#include "common/core/varint.h"
#include "common/kv/items/page_bytes.h"

namespace kv::commands {
namespace {

using Field = Hash::Fields::value_type;

/// To find a page, or to sort a field; see Budget::spend().
constexpr std::size_t work_of_a_step = 32;

// From level 2 on.
/// To find a page among those that are loaded, and to get it into the cache.
constexpr std::size_t work_of_a_page = 32;
constexpr std::size_t work_of_a_cold_page = 160;
/// To pass a field on the way to another one.
constexpr std::size_t work_of_passing = 2;
/// To hash a field's name, and to copy the field.
constexpr std::size_t work_of_moving = 12;

/// A script can see totals that are older than a page. Such a run does not count, but it must end.
void reduce(std::uint64_t& total, std::uint64_t amount) {
  total -= std::min(total, amount);
}

std::uint32_t hash_of_name(ByteView name) {
  return static_cast<std::uint32_t>(hash_of(name));
}

std::uint32_t page_number_for(std::uint32_t hash, std::uint32_t pages) {
  const std::uint32_t mask = std::bit_ceil(pages) - 1;
  return (hash & mask) < pages ? hash & mask : hash & (mask / 2);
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

std::size_t count_fields(ByteView page) {
  std::size_t count = 0;
  for (ByteView part; take_string(page, part); ++count) {
    take_string(page, part);
  }
  return count;
}

void write_field(Bytes& page, const Field& field) {
  BufferedAppend to{page};
  to.string(field.first);
  to.string(field.second);
  to.finish();
}

/// Where a field is in its page, or where it belongs.
struct FieldLocation {
  std::size_t offset = 0;
  std::size_t bytes = 0;  // 0: it is absent
  ByteView value;
};

/// Passes fields that come before `name`, but not always all: it compares only every fifth one, and
/// stops at a long one. Returns how many it has passed.
std::size_t pass_earlier_fields(ByteView& rest, ByteView name) {
  constexpr std::size_t stride = 5;
  ByteView ahead = rest;
  std::size_t passed = 0;
  for (; !ahead.empty(); passed += stride) {
    std::size_t at = 0;
#pragma GCC unroll 8
    for (std::size_t i = 0; i < 2 * (stride - 1); ++i) {
      const auto length = static_cast<std::uint8_t>(ahead[at]);
      at += 1 + std::size_t{length};
      if (length >= 0x80 || at >= ahead.size()) {
        return passed;
      }
    }
    ahead.remove_prefix(at);
    ByteView part;
    if (!take_string(ahead, part) || compare_bytes(part, name) >= 0) {
      return passed;
    }
    take_string(ahead, part);
    rest = ahead;
  }
  return passed;
}

FieldLocation locate_field(ByteView page, ByteView name, Budget& budget) {
  FieldLocation location{.offset = page.size(), .value = {}};
  ByteView rest = page;
  std::size_t passed = pass_earlier_fields(rest, name);
  for (; !rest.empty(); ++passed) {
    const std::size_t offset = page.size() - rest.size();
    ByteView other;
    ByteView value;
    const int order = take_string(rest, other) ? compare_bytes(other, name) : 0;
    take_string(rest, value);
    if (order >= 0) {
      location = {offset, order == 0 ? page.size() - rest.size() - offset : 0, value};
      break;
    }
  }
  budget.spend_from_level_2(work_of_passing * passed);
  return location;
}

// --- sorting -------------------------------------------------------------------------------------
// A comparison of two names in different pages misses the cache twice. So each round sorts numbers
// that hold the next few bytes of the names, and only names that agree in these need another one.

constexpr std::size_t name_chunk_bytes = 7;

struct SortKey {
  std::uint64_t chunk = 0;  // its lowest byte: how many bytes the name has left, up to 8
  std::size_t field = 0;
};

std::uint64_t chunk_of(ByteView name, std::size_t offset) {
  const ByteView rest = name.substr(offset);
  std::uint64_t chunk = 0;
  for (std::size_t i = 0; i < name_chunk_bytes; ++i) {
    chunk = chunk << 8 | (i < rest.size() ? static_cast<std::uint8_t>(rest[i]) : 0U);
  }
  return chunk << 8 | std::min(rest.size(), name_chunk_bytes + 1);
}

/// How many first bytes all names have in common. There is at least one name.
std::size_t common_bytes(const Hash::Fields& fields) {
  ByteView common = fields.front().first;
  for (const auto& [name, value] : fields) {
    if (!name.starts_with(common)) {
      common = {common.begin(), std::ranges::mismatch(common, name).in1};
    }
  }
  return common.size();
}

/// The keys of names that agree in their first `offset` bytes.
struct SortRound {
  std::span<SortKey> keys;
  std::size_t offset = 0;
};

/// Adds the rounds that are left to `open`. What they cost does not depend on the order of the
/// keys, which can differ between releases of Boost.
void sort_round(const Hash::Fields& fields, const SortRound& round, std::vector<SortRound>& open,
                Budget& budget) {
  constexpr std::size_t few_keys = 16;
  constexpr std::size_t work_of_a_chunk = 8;
  for (SortKey& key : round.keys) {
    key.chunk = chunk_of(fields[key.field].first, round.offset);
  }
  boost::sort::pdqsort_branchless(
      round.keys.begin(), round.keys.end(),
      [](const SortKey& one, const SortKey& other) { return one.chunk < other.chunk; });
  for (std::span<SortKey> rest = round.keys; !rest.empty();) {
    const std::uint64_t chunk = rest.front().chunk;
    const std::span<SortKey> same{
        rest.begin(),
        std::ranges::find_if(rest, [chunk](const SortKey& key) { return key.chunk != chunk; })};
    rest = rest.subspan(same.size());
    if (same.size() == 1 || (chunk & 0xff) <= name_chunk_bytes) {
      continue;
    }
    const auto bits = static_cast<std::size_t>(std::bit_width(same.size()));
    budget.spend_from_level_2(same.size() * (work_of_a_chunk + bits / 2));
    if (same.size() <= few_keys) {
      std::ranges::sort(same, {}, [&](const SortKey& key) { return fields[key.field].first; });
    } else {
      open.push_back({same, round.offset + name_chunk_bytes});
    }
  }
}

}  // namespace

Hash::Hash(Workspace& items, ByteView key, ItemKind kind)
    : items_(items), key_(key), item_(items.get(key).value_or(Item{.kind = kind})) {
  if (item_.pages == 0) {
    bytes_ = item_.value.size();
    size_ = count_fields(item_.value);
    items_.budget().spend_from_level_2(static_cast<std::size_t>(size_));
    loaded_[0].stored = item_.value;
    return;
  }
  ByteView totals = item_.value;
  pages_ = item_.pages;
  bytes_ = read_varint(totals).value_or(0);
  size_ = read_varint(totals).value_or(0);
}

std::uint32_t Hash::page_number_of(ByteView name, std::uint32_t pages) {
  return page_number_for(hash_of_name(name), pages);
}

Hash::Page& Hash::page_at(std::uint32_t number) {
  const auto [entry, is_new] = loaded_.try_emplace(number);
  if (is_new) {
    entry->second.stored = items_.page(key_, number);
    prefetch_page(entry->second.stored);
  }
  items_.budget().spend(work_of_a_step + entry->second.content().size() / Budget::bytes_in_work);
  items_.budget().spend_from_level_2(bytes_ > Budget::cached_bytes_max ? work_of_a_cold_page
                                                                       : work_of_a_page);
  return entry->second;
}

Hash::Page& Hash::page_of(ByteView name) {
  items_.budget().spend(name.size() / Budget::bytes_in_work);
  return page_at(page_number_of(name, pages_));
}

Bytes& Hash::edit(Page& page) {
  return page.changed ? *page.changed : page.changed.emplace(items_.copy_of_page(page.stored));
}

/// For a caller that hashes or copies each of them.
Hash::Fields Hash::fields_at(std::uint32_t number) {
  Fields fields;
  add_fields(page_at(number).content(), fields);
  items_.budget().spend_from_level_2(work_of_moving * fields.size());
  return fields;
}

std::uint64_t Hash::work_of_fields() const {
  return work_of_a_step * size_ + (work_of_a_step + work_of_a_page) * pages_ +
         bytes_ / Budget::bytes_in_work;
}

std::size_t Hash::work_of_a_search() {
  return work_of_a_step + work_of_a_page;
}

// --- reading -------------------------------------------------------------------------------------

std::optional<ByteView> Hash::find(ByteView name) {
  if (items_.has_failed()) {
    return std::nullopt;
  }
  const FieldLocation location = locate_field(page_of(name).content(), name, items_.budget());
  return location.bytes != 0 ? std::optional{location.value} : std::nullopt;
}

Hash::Fields Hash::fields() {
  Fields all;
  add_fields_to(all);
  sort(all, items_.budget());
  return all;
}

void Hash::add_fields_to(Fields& fields) {
  items_.budget().foresee(work_of_fields(), 1);
  if (items_.budget().spend(work_of_a_step * size_) && fields.empty()) {
    fields.reserve(static_cast<std::size_t>(size_));
  }
  for (std::uint32_t number = 0; number < pages_ && !items_.has_failed(); ++number) {
    add_fields(page_at(number).content(), fields);
  }
}

void Hash::sort(Fields& fields, Budget& budget) {
  if (budget.is_refused() || std::ranges::is_sorted(fields, {}, &Field::first)) {
    return;
  }
  std::vector<SortKey> keys(fields.size());
  for (std::size_t field = 0; field < keys.size(); ++field) {
    keys[field].field = field;
  }
  for (std::vector<SortRound> open{{keys, common_bytes(fields)}}; !open.empty();) {
    const SortRound round = open.back();
    open.pop_back();
    sort_round(fields, round, open, budget);
    if (budget.is_refused()) {
      return;
    }
  }
  Fields sorted;
  sorted.reserve(fields.size());
  for (const SortKey& key : keys) {
    sorted.push_back(fields[key.field]);
  }
  fields = std::move(sorted);
}

std::uint64_t Hash::scan(std::uint64_t cursor, std::uint64_t count, Fields& found) {
  constexpr std::uint64_t end = std::uint64_t{1} << 32;
  constexpr int pages_max = 64;
  for (int i = 0; i < pages_max && cursor < end && found.size() < count; ++i) {
    const std::uint32_t number =
        page_number_for(reversed(static_cast<std::uint32_t>(cursor)), pages_);
    for (const Field& field : fields_at(number)) {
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
    ByteView page = page_at(number).content();
    const std::size_t count = count_fields(page);
    items_.budget().spend(count);
    items_.budget().spend_from_level_2(work_of_passing * count);
    if (count > 0) {
      for (std::uint64_t passed = 0; passed < field % count * 2; ++passed) {
        read_string(page);
      }
      return read_string(page);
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
        "a member, field name or value is too long: each may have at most 1048576 bytes");
  }
  if (items_.has_failed()) {
    return false;
  }
  items_.budget().spend_from_level_2(work_of_moving + value.size() / Budget::bytes_in_work);
  Bytes field;
  write_field(field, {name, value});
  Bytes& page = edit(page_of(name));
  const FieldLocation location = locate_field(page, name, items_.budget());
  page.replace(location.offset, location.bytes, field);
  reduce(bytes_, location.bytes);
  bytes_ += field.size();
  size_ += location.bytes == 0 ? 1 : 0;
  if (bytes_ > bytes_max) {
    return items_.budget().refuse(
        "the hash or set would be too large: it may take at most 512 MiB");
  }
  balance();
  return location.bytes == 0;
}

bool Hash::erase(ByteView name) {
  if (items_.has_failed()) {
    return false;
  }
  Page& page = page_of(name);
  const FieldLocation location = locate_field(page.content(), name, items_.budget());
  if (location.bytes == 0) {
    return false;
  }
  edit(page).erase(location.offset, location.bytes);
  reduce(bytes_, location.bytes);
  reduce(size_, 1);
  return true;
}

void Hash::fill(const Fields& fields) {
  Bytes field;
  for (const Field& each : fields) {
    field.clear();
    write_field(field, each);
    bytes_ += field.size();
  }
  size_ = fields.size();
  pages_ = static_cast<std::uint32_t>((std::max(bytes_, page_bytes) - 1) / page_bytes + 1);
  // Before the pages take the memory.
  if (!items_.budget().spend(static_cast<std::size_t>(2 * work_of_moving * size_ + bytes_ / 4)) ||
      !items_.budget().hold(static_cast<std::size_t>(bytes_))) {
    return;
  }
  items_.budget().hold(0, static_cast<std::size_t>(bytes_));
  std::vector<Bytes> pages(pages_);
  for (const Field& each : fields) {
    write_field(pages[page_number_of(each.first, pages_)], each);
  }
  for (std::uint32_t number = 0; number < pages_; ++number) {
    loaded_[number].changed = std::move(pages[number]);
  }
}

void Hash::split() {
  const std::uint32_t number = pages_ - std::bit_floor(pages_);
  const Fields fields = fields_at(number);
  Page& from = loaded_[number];
  Bytes& moved = loaded_[pages_++].changed.emplace();
  Bytes kept;
  for (const Field& field : fields) {
    write_field(page_number_of(field.first, pages_) == pages_ - 1 ? moved : kept, field);
  }
  if (!moved.empty()) {
    from.changed = std::move(kept);
  }
}

void Hash::merge() {
  Fields fields = fields_at(--pages_);
  if (!fields.empty()) {
    Page& to = page_at(pages_ - std::bit_floor(pages_));
    add_fields(to.content(), fields);
    items_.budget().spend_from_level_2(work_of_a_step * fields.size());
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
  while (bytes_ < (pages_ - 1) * page_bytes / 4 && !items_.has_failed()) {
    merge();
  }
}

void Hash::write() {
  if (size_ == 0) {
    return items_.erase(key_);
  }
  balance();
  if (pages_ > 1 && item_.pages == 0) {
    edit(page_at(0));  // it leaves the item's value
  }
  Bytes totals;
  BufferedAppend to{totals};
  to.varint(bytes_);
  to.varint(size_);
  to.finish();
  item_.value = pages_ == 1 ? page_at(0).content() : totals;
  item_.pages = pages_ == 1 ? 0 : pages_;
  items_.put(key_, item_);
  for (auto& [number, page] : loaded_) {
    if (page.changed && pages_ > 1 && !items_.has_failed()) {
      items_.move_page(key_, number, std::move(*page.changed));
    }
  }
}

}  // namespace kv::commands
