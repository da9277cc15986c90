#include "common/kv/items/stored_key.h"

#include <algorithm>

namespace kv {
namespace {

constexpr std::size_t page_number_bytes = 4;

Bytes marked(char space, ByteView rest) {
  Bytes key;
  key.reserve(head_mark.size() + 1 + rest.size());
  key.append(head_mark).append(1, space).append(rest);
  return key;
}

/// Of an item's stored key.
unsigned database_of(ByteView key) {
  const bool has_number = is_marked(key) && key.size() > head_mark.size();
  const unsigned number = has_number ? static_cast<std::uint8_t>(key[head_mark.size()]) : 0;
  return number < databases ? number : 0;
}

}  // namespace

KeyParts parts_of_marked(ByteView key) {
  if (key.size() == head_mark.size()) {
    return {.name = key};
  }
  ByteView rest = key.substr(head_mark.size() + 1);
  switch (key[head_mark.size()]) {
    case 'p':
      rest = rest.substr(0, rest.size() - page_number_bytes);
      return {KeySpace::page, database_of(rest), rest};
    case 't':
      return {KeySpace::reservation, database_of(rest), rest};
    case 's':
      return {KeySpace::script, 0, rest};
    case 'l':
      return {KeySpace::script_list, 0, rest};
    default:
      return {KeySpace::item, database_of(key), rest};
  }
}

ByteView owner_of(ByteView key) {
  const KeyParts parts = parts_of(key);
  return parts.space == KeySpace::page || parts.space == KeySpace::reservation ? parts.name : key;
}

bool is_flushed(ByteView key, std::uint32_t spaces) {
  const KeyParts parts = parts_of(key);
  return (spaces & (is_of_scripts(parts.space) ? all_scripts : 1U << parts.database)) != 0;
}

bool is_valid_entry(ByteView key, ByteView stored) {
  const bool is_page = parts_of(key).space == KeySpace::page;
  return !key.empty() && key.size() <= (is_marked(key) ? stored_key_bytes_max : key_bytes_max) &&
         (is_page ? stored.size() <= entry_bytes_max
                  : item_of(stored).value.size() <= value_bytes_max);
}

ByteView marked_item_key(unsigned database, ByteView key, Bytes& buffer) {
  buffer.assign(head_mark).append(1, static_cast<char>(database)).append(key);
  return buffer;
}

Bytes item_key(unsigned database, ByteView key) {
  Bytes buffer;
  return Bytes{item_key(database, key, buffer)};
}

ByteView page_key(ByteView owner, std::uint32_t page, Bytes& buffer) {
  if (const std::size_t bytes = head_mark.size() + 1 + owner.size() + page_number_bytes;
      buffer.size() != bytes) {
    buffer.resize(bytes);
  }
  char* at = std::copy(head_mark.begin(), head_mark.end(), buffer.data());
  *at++ = 'p';
  at = std::copy(owner.begin(), owner.end(), at);
  for (std::size_t i = 0; i < page_number_bytes; ++i) {
    at[i] = static_cast<char>(page >> (8 * i));
  }
  return buffer;
}

Bytes page_key(ByteView owner, std::uint32_t page) {
  Bytes key;
  page_key(owner, page, key);
  return key;
}

Bytes reservation_key(ByteView owner) {
  return marked('t', owner);
}

Bytes script_key(ByteView name) {
  return marked('s', name);
}

std::uint64_t script_bytes_max_for(std::uint64_t memory_max) {
  constexpr std::uint64_t least = 8 * 1024 * 1024;
  constexpr std::uint64_t most = 64 * 1024 * 1024;
  return memory_max == 0 ? most : std::clamp(memory_max / 8, least, most);
}

Bytes script_list_key(ScriptSource source, std::uint8_t number) {
  return marked('l', Bytes{static_cast<char>(number)} + (source == ScriptSource::eval ? "e" : ""));
}

}  // namespace kv
