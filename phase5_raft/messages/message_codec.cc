#include <type_traits>
#include <utility>

#include "common/wire/fields.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/raft_log.h"

namespace kv::raft {
namespace {

template <typename Variant>
Bytes encode_any(const Variant& any) {
  Bytes bytes(1, static_cast<char>(any.index()));
  std::visit([&bytes](const auto& value) { wire::encode_to(value, bytes); }, any);
  return bytes;
}

/// As encode_any(). `append` adds the entries, which have so many bytes.
template <typename Variant, typename Head>
Bytes encode_around(const Head& head, std::size_t entry_bytes, auto append) {
  constexpr std::size_t head_bytes_max = 11 * varint_bytes_max;
  Bytes bytes;
  bytes.reserve(head_bytes_max + entry_bytes);
  bytes.push_back(static_cast<char>(Variant{std::in_place_type<Head>}.index()));
  wire::FieldWriter writer{bytes};
  const auto write = [&]<typename Field>(std::string_view name, const Field& field) {
    if constexpr (std::is_same_v<Field, Bytes>) {
      writer.write_varint(entry_bytes);
      append(bytes);
    } else {
      writer(name, field);
    }
  };
  Head::fields(head, write);
  return bytes;
}

template <typename Variant>
Bytes encode_from_log(const auto& head, const RaftLog& log, Index last) {
  const std::size_t bytes =
      last == head.previous ? 0 : log.bytes_behind(head.previous) - log.bytes_behind(last);
  return encode_around<Variant>(head, bytes, [&](Bytes& out) {
    if (bytes > 0) {
      log.copy_to(out, head.previous + 1, bytes);
    }
  });
}

template <typename Variant, std::size_t number>
std::optional<Variant> decode_one(ByteView bytes) {
  auto value = wire::decode<std::variant_alternative_t<number, Variant>>(bytes);
  if (!value) {
    return std::nullopt;
  }
  return Variant{std::in_place_index<number>, std::move(*value)};
}

template <typename Variant, std::size_t... numbers>
std::optional<Variant> decode_any(ByteView bytes, std::index_sequence<numbers...>) {
  if (bytes.empty()) {
    return std::nullopt;
  }
  const auto kind = static_cast<std::uint8_t>(bytes.front());
  bytes.remove_prefix(1);
  std::optional<Variant> any;
  static_cast<void>(
      ((kind == numbers ? (any = decode_one<Variant, numbers>(bytes), true) : false) || ...));
  return any;
}

}  // namespace

std::optional<Message> decode_message(ByteView bytes) {
  return decode_any<Message>(bytes, std::make_index_sequence<std::variant_size_v<Message>>{});
}

Bytes encode_message(const Message& message) {
  return encode_any(message);
}

std::optional<Record> decode_record(ByteView bytes) {
  return decode_any<Record>(bytes, std::make_index_sequence<std::variant_size_v<Record>>{});
}

Bytes encode_record(const Record& record) {
  return encode_any(record);
}

Bytes encode_record(const EntriesRecord& head, ByteView entries) {
  return encode_around<Record>(head, entries.size(), [entries](Bytes& out) { out += entries; });
}

Bytes encode_record(const EntriesRecord& head, const RaftLog& log, Index last) {
  return encode_from_log<Record>(head, log, last);
}

Bytes encode_message(const AppendEntries& head, const RaftLog& log, Index last) {
  return encode_from_log<Message>(head, log, last);
}

}  // namespace kv::raft
