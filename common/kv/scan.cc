#include "common/kv/scan.h"

#include <array>
#include <utility>

#include "common/core/varint.h"
#include "common/kv/items/stored_key.h"

namespace kv {
namespace {

/// Scan::limits_values shares a number with Scan::which.
constexpr std::uint64_t limits_values_bit = 4;

}  // namespace

Command command_of(const Scan& scan) {
  Command command;
  command.verb = Verb::scan;
  write_varint(command.value, scan.from);
  write_varint(command.value, scan.keys_max);
  write_varint(command.value, static_cast<std::uint64_t>(scan.which) |
                                  (scan.limits_values ? limits_values_bit : 0));
  write_varint(command.value, scan.now_ms);
  write_varint(command.value, scan.kind ? static_cast<std::uint64_t>(*scan.kind) + 1 : 0);
  write_varint(command.value, scan.database);
  write_varint(command.value, scan.overdue_ms);
  command.value += scan.pattern;
  return command;
}

std::optional<Scan> scan_of(ByteView bytes) {
  std::array<std::uint64_t, 7> numbers{};
  for (std::uint64_t& number : numbers) {
    const std::optional<std::uint64_t> read = read_varint(bytes);
    if (!read) {
      return std::nullopt;
    }
    number = *read;
  }
  const auto [from, keys_max, bits, now_ms, kind, database, overdue_ms] = numbers;
  const std::uint64_t which = bits & ~limits_values_bit;
  if (which > std::to_underlying(Scan::Which::due) ||
      kind > static_cast<std::uint64_t>(last_of(ItemKind{})) + 1 ||
      (database >= databases && database != Scan::every_database)) {
    return std::nullopt;
  }
  return Scan{.from = from,
              .keys_max = keys_max,
              .which = static_cast<Scan::Which>(which),
              .now_ms = now_ms,
              .kind = kind == 0 ? std::nullopt : std::optional{static_cast<ItemKind>(kind - 1)},
              .database = static_cast<unsigned>(database),
              .overdue_ms = overdue_ms,
              .pattern = std::string{bytes},
              .limits_values = (bits & limits_values_bit) != 0};
}

void begin_page(Bytes& out, std::uint64_t next, std::uint64_t items, std::uint64_t store_bytes,
                bool is_full) {
  write_varint(out, next);
  write_varint(out, items);
  write_varint(out, store_bytes);
  write_varint(out, is_full ? 1 : 0);
}

std::optional<ScanPage> page_of(ByteView reply) {
  ScanPage page;
  const auto next = read_varint(reply);
  const auto items = next ? read_varint(reply) : std::nullopt;
  const auto store_bytes = items ? read_varint(reply) : std::nullopt;
  const auto is_full = store_bytes ? read_varint(reply) : std::nullopt;
  if (!is_full) {
    return std::nullopt;
  }
  page.is_full = *is_full != 0;
  page.next = *next;
  page.items = *items;
  page.store_bytes = *store_bytes;
  while (!reply.empty()) {
    const std::optional<ByteView> key = read_string(reply);
    if (!key) {
      return std::nullopt;
    }
    page.keys.push_back(*key);
  }
  return page;
}

}  // namespace kv
