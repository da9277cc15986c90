#include "common/kv/items/item.h"

#include <optional>
#include <utility>

#include "common/core/buffered_append.h"
#include "common/core/varint.h"

namespace kv {
namespace {

constexpr unsigned kind_shift = 32;
constexpr std::uint64_t kind_mask = 0x3f;
constexpr std::uint64_t awaited = std::uint64_t{1} << 38;
constexpr std::uint64_t has_unique = std::uint64_t{1} << 39;
constexpr unsigned pages_shift = 40;

}  // namespace

Item item_with_head(ByteView stored) {
  ByteView rest = stored.substr(head_mark.size());
  const std::optional<std::uint64_t> ends_ms = read_varint(rest);
  const std::optional<std::uint64_t> flags = ends_ms ? read_varint(rest) : std::nullopt;
  const std::optional<std::uint64_t> unique =
      flags && (*flags & has_unique) != 0 ? read_varint(rest) : std::optional<std::uint64_t>{0};
  if (!flags || !unique ||
      (*flags >> kind_shift & kind_mask) > static_cast<std::uint64_t>(last_of(ItemKind{}))) {
    return {.value = stored};
  }
  return {.value = rest,
          .ends_ms = *ends_ms,
          .flags = static_cast<std::uint32_t>(*flags),
          .kind = static_cast<ItemKind>(*flags >> kind_shift & kind_mask),
          .pages = static_cast<std::uint32_t>(*flags >> pages_shift),
          .unique = *unique,
          .is_awaited = (*flags & awaited) != 0};
}

std::uint64_t content_bytes(const Item& item) {
  ByteView value = item.value;
  return item.pages == 0 ? value.size() : read_varint(value).value_or(0);
}

void append_stored(Bytes& out, const Item& item, Head head) {
  const std::uint64_t flags = item.flags | static_cast<std::uint64_t>(item.kind) << kind_shift |
                              (item.is_awaited ? awaited : 0) |
                              (item.unique != 0 ? has_unique : 0) |
                              std::uint64_t{item.pages} << pages_shift;
  if (head == Head::if_needed && item.ends_ms == 0 && flags == 0 && !has_head(item.value)) {
    out.append(item.value);
    return;
  }
  BufferedAppend to{out};
  to.bytes(head_mark);
  to.varint(item.ends_ms);
  to.varint(flags);
  if (item.unique != 0) {
    to.varint(item.unique);
  }
  to.bytes(item.value);
  to.finish();
}

Bytes stored(const Item& item, Head head) {
  Bytes out;
  out.reserve(head_bytes_max + item.value.size());
  append_stored(out, item, head);
  return out;
}

Bytes without_end(ByteView stored_value) {
  Item item = item_of(stored_value);
  return std::exchange(item.ends_ms, 0) == 0 ? Bytes{stored_value} : stored(item, Head::always);
}

bool matches(ByteView stored, ByteView expected) {
  if (has_head(expected)) [[unlikely]] {
    return item_of(stored) == item_of(expected);
  }
  if (!has_head(stored)) [[likely]] {
    return stored == expected;
  }
  const Item item = item_of(stored);
  return item.kind == ItemKind::string && item.value == expected;
}

}  // namespace kv
