#include "common/kv/change.h"

#include <array>
#include <utility>

#include "common/core/buffered_append.h"
#include "common/core/number_text.h"
#include "common/core/varint.h"
#include "common/kv/items/item.h"
#include "common/kv/items/stored_key.h"

namespace kv {

std::string to_text(const Position& position) {
  const std::string revision = std::to_string(position.revision);
  return position.index == Position::whole ? revision
                                           : revision + "." + std::to_string(position.index);
}

std::optional<Position> position_of(std::string_view text) {
  const std::size_t dot = text.find('.');
  const auto revision = wire::integer_of<Revision>(text.substr(0, dot));
  const auto index = dot == std::string_view::npos
                         ? Position::whole
                         : wire::integer_of<std::uint32_t>(text.substr(dot + 1));
  return revision && index ? std::optional{Position{*revision, *index}} : std::nullopt;
}

std::string_view name_of(ChangeKind kind) {
  constexpr std::array<std::string_view, static_cast<std::size_t>(last_of(ChangeKind{})) + 1> names{
      "put", "modify", "delete", "expire", "flush", "reload", "loaded", "message", "notice"};
  return names[std::to_underlying(kind)];
}

ChangeView change_of(ByteView key, std::optional<ByteView> stored, Revision revision) {
  const KeyParts parts = parts_of(key);
  ChangeView change{.position = {revision, 0},
                    .kind = ChangeKind::erase,
                    .database = parts.database,
                    .key = parts.name};
  if (stored) {
    const Item item = item_of(*stored);
    change.kind = item.kind == ItemKind::string ? ChangeKind::put : ChangeKind::modify;
    change.value = item.kind == ItemKind::string ? item.value : ByteView{};
  }
  return change;
}

void append_change(Bytes& out, const ChangeView& change) {
  BufferedAppend to{out};
  to.byte(static_cast<char>(change.kind));
  to.byte(static_cast<char>(change.notice));
  to.byte(static_cast<char>(change.database));
  to.varint(change.position.revision);
  to.varint(change.position.index);
  to.string(change.key);
  to.string(change.value);
  to.finish();
}

bool read_change(ByteView& bytes, ChangeView& change) {
  if (bytes.size() < 3) {
    return false;
  }
  change.kind = static_cast<ChangeKind>(bytes[0]);
  change.notice = static_cast<Notice>(bytes[1]);
  change.database = static_cast<std::uint8_t>(bytes[2]);
  bytes.remove_prefix(3);
  const std::optional<std::uint64_t> revision = read_varint(bytes);
  const std::optional<std::uint64_t> index = read_varint(bytes);
  const std::optional<ByteView> key = read_string(bytes);
  const std::optional<ByteView> value = read_string(bytes);
  if (!revision || !index || !key || !value) {
    return false;
  }
  change.position = {*revision, static_cast<std::uint32_t>(*index)};
  change.key = *key;
  change.value = *value;
  return change.kind <= last_of(change.kind) && change.notice <= last_of(change.notice) &&
         change.database < databases;
}

}  // namespace kv
