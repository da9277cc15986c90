#include "common/store/table/subtable.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <new>
#include <span>

#include "common/core/check.h"
#include "common/core/sixteen.h"
#include "common/kv/command.h"
#include "common/kv/items/stored_key.h"
#include "common/store/table/value_memory.h"

namespace kv {
namespace {

constexpr Subtable::Tag empty_tag = 0;
constexpr Subtable::Tag erased_tag = 1;

// The byte before a value: its length, or where to find the length.
constexpr std::uint8_t short_value_max = 250;
constexpr std::uint8_t length_follows = 251;
constexpr std::uint8_t stands_outside = 252;

static_assert(stored_key_bytes_max <= UINT16_MAX);
static_assert(inline_value_bytes_max <= UINT16_MAX);

using Tags = std::array<Subtable::Tag, 8>;

/// Two bits for each tag that equals `tag`, or differs only in the bits of `but`.
unsigned lanes_with(const Tags& tags, Subtable::Tag tag, Subtable::Tag but = 0) {
  const auto eight = sixteen_at<EightTwos>(tags.data());
  return bits_of((eight & static_cast<Subtable::Tag>(~but)) == tag);
}

/// Removes the lowest match and returns its position.
std::size_t first_lane(unsigned lanes) {
  return static_cast<std::size_t>(std::countr_zero(lanes)) / 2;
}
unsigned without_first_lane(unsigned lanes) {
  lanes &= lanes - 1;
  return lanes & (lanes - 1);
}

/// The size of a key in its entry, with its length and the revision.
std::size_t stored_key_bytes(std::size_t key_bytes) {
  return (key_bytes <= UINT8_MAX ? 1 : 3) + key_bytes + sizeof(Revision);
}

/// The size of a value in its entry, with its code.
std::size_t stored_bytes(std::size_t value_bytes) {
  if (value_bytes <= short_value_max) {
    return 1 + value_bytes;
  }
  return value_bytes <= inline_value_bytes_max ? 3 + value_bytes : 1 + sizeof(void*);
}

template <typename Word>
bool equal_words(const char* one, const char* other) {
  Word words[2];
  std::memcpy(&words[0], one, sizeof(Word));
  std::memcpy(&words[1], other, sizeof(Word));
  return words[0] == words[1];
}

bool equal_sixteen(const char* one, const char* other) {
  return bits_of(sixteen_at<Sixteen>(one) == sixteen_at<Sixteen>(other)) == 0xffff;
}

/// As memcmp() == 0, but inlined, since keys are short. The last step may compare some bytes twice.
[[gnu::always_inline]] inline bool equal_bytes(const char* one, const char* other,
                                               std::size_t bytes) {
  if (bytes >= 16) {
    for (std::size_t at = 0; at + 16 < bytes; at += 16) {
      if (!equal_sixteen(one + at, other + at)) {
        return false;
      }
    }
    return equal_sixteen(one + bytes - 16, other + bytes - 16);
  }
  if (bytes >= 8) {
    return equal_words<std::uint64_t>(one, other) &&
           equal_words<std::uint64_t>(one + bytes - 8, other + bytes - 8);
  }
  if (bytes >= 4) {
    return equal_words<std::uint32_t>(one, other) &&
           equal_words<std::uint32_t>(one + bytes - 4, other + bytes - 4);
  }
  while (bytes > 0 && one[bytes - 1] == other[bytes - 1]) {
    --bytes;
  }
  return bytes == 0;
}

void copy_bytes(char* to, ByteView from) {
  if (!from.empty()) {  // an empty view may have a null address
    std::memcpy(to, from.data(), from.size());
  }
}

}  // namespace

[[gnu::weak]] void* allocate_value(std::size_t bytes) {
  return ::operator new(bytes);
}

[[gnu::weak]] void free_value(void* memory) {
  ::operator delete(memory);
}

struct Subtable::Outside {
  std::uint32_t sharers;
  std::uint32_t bytes;
  std::uint32_t capacity : 24;  // with the gap
  std::uint32_t gap : 8;        // before the value

  /// A long value can get a longer head without moving.
  static std::uint8_t gap_for(std::size_t size) {
    return size >= edited_bytes_min ? std::uint8_t{head_bytes_max} : 0;
  }

  char* begin() { return reinterpret_cast<char*>(this + 1) + gap; }
  std::size_t memory_bytes() const { return sizeof(Outside) + capacity; }
  /// A page of a collection changes its size a little with most writes. It keeps its memory then.
  bool suits(std::size_t size) const {
    const std::size_t has = capacity;
    return size > inline_value_bytes_max && gap_for(size) + size <= has && size >= has - has / 8;
  }
  /// The caller writes the value.
  static Outside* make(std::size_t size, std::size_t spare_bytes = 0) {
    constexpr std::uint32_t capacity_max = (1U << 24) - 1;
    static_assert(2 * entry_bytes_max < capacity_max);
    const auto all = static_cast<std::uint32_t>(gap_for(size) + size + spare_bytes);
    void* memory = allocate_value(sizeof(Outside) + all);
    return new (memory)
        Outside{1, static_cast<std::uint32_t>(size), all & capacity_max, gap_for(size)};
  }
};

struct Subtable::Entry {
  char* begin;

  ByteView key() const {
    const auto length = static_cast<std::uint8_t>(*begin);
    return length != 0 ? ByteView{begin + 1, length} : long_key();
  }
  char* code() const {  // behind the key and the revision
    const auto length = static_cast<std::uint8_t>(*begin);
    return begin + (length != 0 ? 1 + length : 3 + long_key().size()) + sizeof(Revision);
  }
  Outside* outside() const {
    if (static_cast<std::uint8_t>(*code()) != stands_outside) {
      return nullptr;
    }
    Outside* outside = nullptr;
    std::memcpy(&outside, code() + 1, sizeof(void*));
    return outside;
  }
  ByteView value() const {
    const char* const at = code();
    const auto number = static_cast<std::uint8_t>(*at);
    return number <= short_value_max ? ByteView{at + 1, number} : long_value();
  }
  std::size_t value_stored_bytes() const { return stored_bytes(value().size()); }
  std::size_t bytes() const { return stored_key_bytes(key().size()) + value_stored_bytes(); }

 private:
  ByteView long_key() const;
  ByteView long_value() const;
};

ByteView Subtable::Entry::long_key() const {
  std::uint16_t length = 0;
  std::memcpy(&length, begin + 1, sizeof length);
  return {begin + 3, length};
}

ByteView Subtable::Entry::long_value() const {
  if (Outside* const far = outside(); far != nullptr) {
    return {far->begin(), far->bytes};
  }
  std::uint16_t length = 0;
  std::memcpy(&length, code() + 1, sizeof length);
  return {code() + 3, length};
}

bool Subtable::Group::has_empty() const {
  return lanes_with(tags, empty_tag) != 0;
}

Subtable::Subtable(unsigned depth, std::size_t& memory_bytes)
    : depth_{depth}, memory_bytes_{memory_bytes} {
  count_memory(sizeof(Subtable));
}

Subtable::~Subtable() {
  release();
  count_memory(-static_cast<std::ptrdiff_t>(sizeof(Subtable)));
}

const char* Subtable::likely_entry(Tag tag) const {
  if (items_ == 0) {
    return nullptr;
  }
  const Group& group = groups_[first_group(tag)];
  const unsigned hits = lanes_with(group.tags, tag);
  if (hits != 0) [[likely]] {
    return at(group.locations[first_lane(hits)]);
  }
  const Slot slot = search(tag, [](Slot) { return true; });  // its first group may have been full
  return slot != nowhere ? at(groups_[slot / group_slots].locations[slot % group_slots]) : nullptr;
}

/// Whether the entry at `location` has this key.
[[gnu::always_inline]] inline bool Subtable::is_of(std::uint32_t location, ByteView key) const {
  const char* const entry = at(location);
  if (static_cast<std::uint8_t>(*entry) == key.size()) [[likely]] {
    return equal_bytes(entry + 1, key.data(), key.size()) && *entry != 0;
  }
  return *entry == 0 && Entry{at(location)}.key() == key;
}

/// The key is nearly always in the group where the search begins, as the first entry with its tag.
Subtable::Slot Subtable::find(Tag tag, ByteView key) const {
  if (items_ == 0) {
    return nowhere;
  }
  const std::uint32_t number = first_group(tag);
  const Group& group = groups_[number];
  if (const unsigned hits = lanes_with(group.tags, tag); hits != 0) [[likely]] {
    const std::size_t lane = first_lane(hits);
    if (is_of(group.locations[lane], key)) [[likely]] {
      return static_cast<Slot>(number * group_slots + lane);
    }
  }
  return find_further(tag, key);
}

[[gnu::noinline]] Subtable::Slot Subtable::find_further(Tag tag, ByteView key) const {
  return search(tag, [this, key](Slot slot) {
    return is_of(groups_[slot / group_slots].locations[slot % group_slots], key);
  });
}

Subtable::Slot Subtable::find_if(Tag tag, const std::function<bool(Slot)>& is_wanted) const {
  return items_ == 0 ? nowhere : search(tag, is_wanted);
}

template <typename IsWanted>
Subtable::Slot Subtable::search(Tag tag, const IsWanted& is_wanted) const {
  for (std::uint32_t number = first_group(tag);;) {
    const Group& group = groups_[number];
    for (unsigned hits = lanes_with(group.tags, tag); hits != 0; hits = without_first_lane(hits)) {
      const auto slot = static_cast<Slot>(number * group_slots + first_lane(hits));
      if (is_wanted(slot)) {
        return slot;
      }
    }
    if (group.has_empty()) {
      return nowhere;
    }
    number = number + 1 == group_count_ ? 0 : number + 1;
  }
}

ByteView Subtable::key_at(Slot slot) const {
  return entry_at(slot).key();
}

[[gnu::flatten]] ByteView Subtable::value_at(Slot slot) const {
  return entry_at(slot).value();
}

[[gnu::flatten]] std::pair<ByteView, ByteView> Subtable::pass_entry(Slot slot) const {
  constexpr std::size_t groups_ahead = 3;
  const std::size_t number = slot / group_slots + groups_ahead;
  const std::size_t lane = slot % group_slots;
  if (number < group_count_ && groups_[number].tags[lane] >= first_tag) {
    __builtin_prefetch(at(groups_[number].locations[lane]));
  }
  const Entry entry = entry_at(slot);
  return {entry.key(), entry.value()};
}

Revision Subtable::revision_at(Slot slot) const {
  Revision revision = 0;
  std::memcpy(&revision, entry_at(slot).code() - sizeof revision, sizeof revision);
  return revision;
}

void Subtable::insert(Tag tag, ByteView key, ByteView value, Revision revision) {
  check(!key.empty() && key.size() <= stored_key_bytes_max && value.size() <= entry_bytes_max);
  check(tag >= first_tag);
  reserve(1);
  const std::size_t head = stored_key_bytes(key.size());
  const std::uint32_t location = append(head + stored_bytes(value.size()));
  char* entry = at(location);
  if (key.size() <= UINT8_MAX) [[likely]] {
    *entry = static_cast<char>(key.size());
  } else {
    const auto length = static_cast<std::uint16_t>(key.size());
    *entry = 0;
    std::memcpy(entry + 1, &length, sizeof length);
  }
  copy_bytes(entry + head - sizeof revision - key.size(), key);
  std::memcpy(entry + head - sizeof revision, &revision, sizeof revision);
  write_value(entry + head, value);
  occupy(tag, location);
}

/// Most new values are as long as the old one.
void Subtable::overwrite(Slot slot, ByteView value, Revision revision) {
  char* const code = entry_at(slot).code();
  std::memcpy(code - sizeof revision, &revision, sizeof revision);
  if (value.size() <= short_value_max && static_cast<std::uint8_t>(*code) == value.size())
      [[likely]] {
    return copy_bytes(code + 1, value);
  }
  overwrite_otherwise(slot, value);
}

[[gnu::noinline]] void Subtable::overwrite_otherwise(Slot slot, ByteView value) {
  check(value.size() <= entry_bytes_max);
  const Entry entry = entry_at(slot);
  Outside* const outside = entry.outside();
  const std::size_t head = stored_key_bytes(entry.key().size());
  const std::size_t now = entry.value_stored_bytes();
  const std::size_t then = stored_bytes(value.size());
  if (outside != nullptr && outside->sharers == 1 && outside->suits(value.size())) {
    outside->bytes = static_cast<std::uint32_t>(value.size());
    outside->gap = Outside::gap_for(value.size());
    std::memmove(outside->begin(), value.data(), value.size());
    return;
  }
  if (then <= now) {  // the unused rest counts as dead
    if (outside != nullptr) {
      drop_entry(entry);
      live_bytes_ += head + now;
    }
    write_value(entry.code(), value);
    live_bytes_ -= now - then;
  } else {
    Group& group = groups_[slot / group_slots];
    const std::uint32_t location = append(head + then);
    std::memcpy(at(location), entry.begin, head);
    write_value(at(location) + head, value);
    drop_entry(entry);
    group.locations[slot % group_slots] =
        location | (group.locations[slot % group_slots] & all_marks);
  }
  compact_if_sparse();
}

void Subtable::edit(Slot slot, const Edit& change, Revision revision) {
  const auto& [kept, head, splice] = change;
  const Entry entry = entry_at(slot);
  Outside* const old = entry.outside();
  const std::size_t body_bytes = splice.new_size(kept);
  const std::size_t size = head.size() + body_bytes;
  check(old != nullptr && body_bytes >= edited_bytes_min && size <= entry_bytes_max);
  const std::size_t before_body = std::size_t{old->gap} + old->bytes - kept.size();
  Outside* outside = old;
  if (old->sharers == 1 && head.size() <= before_body &&
      before_body + body_bytes <= old->capacity) {
    old->gap = static_cast<std::uint8_t>(before_body - head.size());
    old->bytes = static_cast<std::uint32_t>(size);
  } else {
    outside = Outside::make(size, body_bytes > kept.size() ? size / 32 : 0);  // it may grow again
    count_memory(static_cast<std::ptrdiff_t>(outside->memory_bytes()));
    copy_bytes(outside->begin() + head.size(), splice.before(kept));
  }
  char* const body = outside->begin() + head.size();
  const ByteView after = splice.after(kept);
  if (char* const to = body + body_bytes - after.size(); to != after.data()) {
    std::memmove(to, after.data(), after.size());
  }
  std::fill(body + splice.before(kept).size(), body + splice.offset, '\0');
  copy_bytes(body + splice.offset, splice.bytes);
  copy_bytes(outside->begin(), head);
  std::memcpy(entry.code() - sizeof revision, &revision, sizeof revision);
  if (outside != old) {
    std::memcpy(entry.code() + 1, &outside, sizeof(void*));
    unshare(old);
  }
}

void Subtable::erase(Slot slot) {
  Group& group = groups_[slot / group_slots];
  const std::size_t lane = slot % group_slots;
  check(group.tags[lane] >= first_tag);
  drop_entry(entry_at(slot));
  // A search only continues after a full group. So if this group has an empty slot, the slot can
  // become empty too.
  const bool leave_trace = !group.has_empty();
  group.tags[lane] = leave_trace ? erased_tag : empty_tag;
  erased_slots_ += leave_trace ? 1 : 0;
  --items_;
  if (items_ == 0) {
    release();
  } else {
    compact_if_sparse();
  }
}

Subtable::Slot Subtable::occupied_from(Slot slot) const {
  const Slot end = static_cast<Slot>(group_count_ * group_slots);
  while (slot < end && groups_[slot / group_slots].tags[slot % group_slots] < first_tag) {
    ++slot;
  }
  return slot < end ? slot : nowhere;
}

void Subtable::copy_entry(Slot slot, Subtable& other) const {
  const Entry entry = entry_at(slot);
  other.reserve(1);
  const std::uint32_t location = other.append(entry.bytes());
  std::memcpy(other.at(location), entry.begin, entry.bytes());
  if (Outside* const outside = entry.outside(); outside != nullptr) {
    ++outside->sharers;
    ++other.values_outside_;
  }
  const Group& group = groups_[slot / group_slots];
  const std::size_t lane = slot % group_slots;
  other.occupy(group.tags[lane], location | (group.locations[lane] & all_marks));
}

void Subtable::copy_all(Subtable& other) const {
  other.reserve(items_);
  for (Slot slot = occupied_from(0); slot != nowhere; slot = occupied_from(slot + 1)) {
    copy_entry(slot, other);
  }
}

void Subtable::reserve(std::size_t items) {
  const std::size_t wanted = items_ + items;
  if (wanted + erased_slots_ > group_count_ * group_slots_used_max) {
    // Adds a fifth, so that the next rearrangement comes later. This also removes the marks of
    // erased entries.
    lay_out((wanted + wanted / 5) / group_slots_used_max + 1);
  }
}

bool Subtable::is_marked(Slot slot, std::size_t snapshot) const {
  return (groups_[slot / group_slots].locations[slot % group_slots] & first_mark << snapshot) != 0;
}

void Subtable::mark(Slot slot, std::size_t snapshot) {
  groups_[slot / group_slots].locations[slot % group_slots] |= first_mark << snapshot;
}

void Subtable::clear_marks(std::size_t snapshot) {
  for (Group& group : std::span{groups_.get(), group_count_}) {
    for (std::uint32_t& location : group.locations) {
      location &= ~(first_mark << snapshot);
    }
  }
}

Subtable::Slot Subtable::unmarked_from(Slot slot, std::size_t snapshot) const {
  slot = occupied_from(slot);
  while (slot != nowhere && is_marked(slot, snapshot)) {
    slot = occupied_from(slot + 1);
  }
  return slot;
}

Subtable::Entry Subtable::entry_at(Slot slot) const {
  return Entry{at(groups_[slot / group_slots].locations[slot % group_slots])};
}

void Subtable::occupy(Tag tag, std::uint32_t location) {
  std::uint32_t number = first_group(tag);
  for (;; number = number + 1 == group_count_ ? 0 : number + 1) {
    Group& group = groups_[number];
    if (const unsigned free = lanes_with(group.tags, empty_tag, erased_tag); free != 0) {
      const std::size_t lane = first_lane(free);
      erased_slots_ -= group.tags[lane] == erased_tag ? 1 : 0;
      group.tags[lane] = tag;
      group.locations[lane] = location;
      ++items_;
      return;
    }
  }
}

/// Reserves space for an entry and returns its location. The unused end of a chunk counts as dead.
std::uint32_t Subtable::append(std::size_t bytes) {
  if (chunks_.empty() || last_chunk_used_ + bytes > chunk_bytes) {
    check(chunks_.size() < (1U << (32 - chunk_shift)));
    const auto capacity = static_cast<std::ptrdiff_t>(chunks_.capacity());
    const std::size_t fresh = std::max(bytes, chunk_bytes);
    chunks_.push_back(std::make_unique_for_overwrite<char[]>(fresh));
    chunks_bytes_ += fresh;
    last_chunk_used_ = 0;
    const auto grown = static_cast<std::ptrdiff_t>(chunks_.capacity()) - capacity;
    count_memory(static_cast<std::ptrdiff_t>(fresh) +
                 grown * static_cast<std::ptrdiff_t>(sizeof(void*)));
  }
  const std::size_t location = ((chunks_.size() - 1) << chunk_shift) | last_chunk_used_;
  last_chunk_used_ = static_cast<std::uint32_t>(std::min(last_chunk_used_ + bytes, chunk_bytes));
  live_bytes_ += bytes;
  return static_cast<std::uint32_t>(location);
}

void Subtable::write_value(char* to, ByteView value) {
  if (value.size() <= short_value_max) {
    *to++ = static_cast<char>(value.size());
  } else if (value.size() <= inline_value_bytes_max) {
    const auto length = static_cast<std::uint16_t>(value.size());
    *to++ = static_cast<char>(length_follows);
    std::memcpy(to, &length, sizeof length);
    to += sizeof length;
  } else {
    Outside* outside = Outside::make(value.size());
    copy_bytes(outside->begin(), value);
    count_memory(static_cast<std::ptrdiff_t>(outside->memory_bytes()));
    ++values_outside_;
    *to++ = static_cast<char>(stands_outside);
    std::memcpy(to, &outside, sizeof(void*));
    return;
  }
  copy_bytes(to, value);
}

void Subtable::lay_out(std::size_t groups) {
  auto old = std::move(groups_);
  const std::uint32_t old_count = group_count_;
  groups_ = std::make_unique<Group[]>(groups);
  group_count_ = static_cast<std::uint32_t>(groups);
  items_ = 0;
  erased_slots_ = 0;
  for (std::uint32_t number = 0; number < old_count; ++number) {
    for (std::size_t lane = 0; lane < group_slots; ++lane) {
      if (const Tag tag = old[number].tags[lane]; tag >= first_tag) {
        occupy(tag, old[number].locations[lane]);
      }
    }
  }
  count_memory((static_cast<std::ptrdiff_t>(groups) - static_cast<std::ptrdiff_t>(old_count)) *
               static_cast<std::ptrdiff_t>(sizeof(Group)));
}

/// The entry's bytes become dead, and an outside value loses one reference.
void Subtable::drop_entry(const Entry& entry) {
  live_bytes_ -= entry.bytes();
  Outside* const outside = entry.outside();
  if (outside == nullptr) {
    return;
  }
  --values_outside_;
  ++values_dropped_;
  unshare(outside);
}

void Subtable::unshare(Outside* outside) {
  if (--outside->sharers == 0) {
    count_memory(-static_cast<std::ptrdiff_t>(outside->memory_bytes()));
    free_value(outside);
  }
}

void Subtable::compact_if_sparse() {
  const std::size_t used = chunks_bytes_ - (chunk_bytes - last_chunk_used_);
  const std::size_t dead = used - live_bytes_;
  // A full store still takes shorter values. Their gaps must not take the last memory.
  const bool is_tight = is_memory_tight();
  if ((dead > chunk_bytes && dead * (is_tight ? 32 : 4) > used) ||
      (is_tight && values_dropped_ > values_outside_ / 32)) {
    compact();
  }
}

void Subtable::compact() {
  Subtable fresh{depth_, memory_bytes_};
  copy_all(fresh);
  std::swap(groups_, fresh.groups_);
  std::swap(chunks_, fresh.chunks_);
  std::swap(group_count_, fresh.group_count_);
  std::swap(items_, fresh.items_);
  std::swap(erased_slots_, fresh.erased_slots_);
  std::swap(last_chunk_used_, fresh.last_chunk_used_);
  std::swap(values_outside_, fresh.values_outside_);
  std::swap(live_bytes_, fresh.live_bytes_);
  std::swap(chunks_bytes_, fresh.chunks_bytes_);
  fresh.release();
  values_dropped_ = 0;
  if (values_lack_memory != nullptr && values_outside_ > 0) {
    move_values();
  }
}

/// Values of up to 14 KiB share their pages, so a few that remain would keep all pages in use. The
/// allocator puts a copy into a gap of its oldest pages, and the other pages become free.
void Subtable::move_values() {
  constexpr std::size_t shared_bytes_max = 14 * 1024;
  for (Slot slot = occupied_from(0); slot != nowhere; slot = occupied_from(slot + 1)) {
    const Entry entry = entry_at(slot);
    Outside* const old = entry.outside();
    if (old != nullptr && old->sharers == 1 && old->memory_bytes() <= shared_bytes_max) {
      void* const copy = std::memcpy(allocate_value(old->memory_bytes()), old, old->memory_bytes());
      std::memcpy(entry.code() + 1, &copy, sizeof copy);
      free_value(old);
    }
  }
}

void Subtable::release() {
  if (values_outside_ > 0) {
    for (Slot slot = occupied_from(0); slot != nowhere; slot = occupied_from(slot + 1)) {
      drop_entry(entry_at(slot));
    }
  }
  count_memory(-static_cast<std::ptrdiff_t>(chunks_bytes_ + chunks_.capacity() * sizeof(void*) +
                                            group_count_ * sizeof(Group)));
  groups_.reset();
  std::vector<std::unique_ptr<char[]>>{}.swap(chunks_);  // frees its capacity too
  group_count_ = items_ = erased_slots_ = last_chunk_used_ = values_outside_ = 0;
  live_bytes_ = chunks_bytes_ = 0;
}

void Subtable::count_memory(std::ptrdiff_t bytes) {
  memory_bytes_ += static_cast<std::size_t>(bytes);
}

}  // namespace kv
