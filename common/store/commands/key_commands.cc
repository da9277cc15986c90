#include <algorithm>
#include <utility>

#include "common/core/number_text.h"
#include "common/store/commands/call.h"
#include "common/store/commands/glob.h"

namespace kv::commands {
namespace {

// --- which there are -----------------------------------------------------------------------------

void exists(Call& call) {
  std::int64_t count = 0;
  for (std::size_t i = 1; i < call.size(); ++i) {
    count += call.items.get(call[i]) ? 1 : 0;
  }
  call.out.integer(count);
}

void del(Call& call) {
  constexpr std::size_t work_of_erasing_a_page = 384;
  constexpr std::size_t pages_paid_max = Budget::work_max / work_of_erasing_a_page * 3 / 4;
  std::int64_t count = 0;
  for (std::size_t i = 1; i < call.size(); ++i) {
    if (const std::optional<Item> item = call.items.get(call[i])) {
      // The store erases the pages. One key must never be too large for that.
      call.items.budget().spend_from_level_2(std::min<std::size_t>(item->pages, pages_paid_max) *
                                             work_of_erasing_a_page);
      call.items.erase(call[i]);
      ++count;
    }
  }
  call.out.integer(count);
}

/// Quintet's own command. It gives an absent key's revision too.
void revision(Call& call) {
  if (const std::optional<Revision> found = call.items.revision_of(call[1])) {
    return call.out.integer(static_cast<std::int64_t>(*found));
  }
  call.out.error(
      "ERR the revision of this write is not known yet: leave scripts, INCRBYFLOAT, HINCRBYFLOAT "
      "and commands without keys out of the MULTI");
}

void type(Call& call) {
  const std::optional<Item> item = call.items.get(call[1]);
  call.out.simple(item ? name_of(item->kind) : "none");
}

void rename(Call& call, bool if_absent) {
  const std::optional<Item> item = call.items.get(call[1]);
  if (!item) {
    return call.out.error("ERR no such key");
  }
  if (if_absent && call.items.get(call[2])) {
    return call.out.integer(0);
  }
  if (call[1] != call[2]) {
    constexpr std::size_t work_of_moving_a_page = 256;  // at least
    call.items.budget().foresee(item->pages, work_of_moving_a_page);
    call.items.put(call[2], *item);
    for (std::uint32_t page = 0; page < item->pages && !call.items.has_failed(); ++page) {
      call.items.put_page(call[2], page, call.items.page(call[1], page));
    }
    call.items.erase(call[1]);
    call.items.notify(Notice::rename_from, call[1]);
    call.items.notify(Notice::rename_to, call[2]);
  }
  if (if_absent) {
    call.out.integer(1);
  } else {
    call.out.ok();
  }
}

void rename_always(Call& call) {
  rename(call, false);
}

void rename_if_absent(Call& call) {
  rename(call, true);
}

// --- how long they live --------------------------------------------------------------------------

constexpr std::array<Option, 4> expire_options{{{"nx"}, {"xx"}, {"gt"}, {"lt"}}};

/// Nothing if they go together.
std::optional<std::string_view> conflict_in(const GivenOptions& options) {
  if (options.has("nx") && (options.has("xx") || options.has("gt") || options.has("lt"))) {
    return "ERR NX and XX, GT or LT options at the same time are not compatible";
  }
  if (options.has("gt") && options.has("lt")) {
    return "ERR GT and LT options at the same time are not compatible";
  }
  return std::nullopt;
}

/// Whether NX, XX, GT and LT let `ends_ms` replace the item's end.
bool may_end(const GivenOptions& options, const Item& item, std::uint64_t ends_ms) {
  const bool has_end = item.ends_ms != 0;
  const std::uint64_t old_ms = has_end ? item.ends_ms : UINT64_MAX;
  return !options.has(has_end ? "nx" : "xx") && (!options.has("gt") || ends_ms > old_ms) &&
         (!options.has("lt") || ends_ms < old_ms);
}

void expire(Call& call, TimeUnit unit, std::uint64_t from_ms) {
  if (const auto why = conflict_in(call.options)) {
    return call.out.error(*why);
  }
  const std::optional<std::int64_t> number = call.integer(2);
  if (!number) {
    return call.out.error(integer_error);
  }
  const std::int64_t step = unit == TimeUnit::seconds ? 1000 : 1;
  std::int64_t ends = 0;
  if (__builtin_mul_overflow(*number, step, &ends) ||
      __builtin_add_overflow(ends, static_cast<std::int64_t>(from_ms), &ends)) {
    return call.out.error("ERR invalid expire time in '" + in_small_letters(call[0]) + "' command");
  }
  std::optional<Item> item = call.items.get(call[1]);
  const std::uint64_t ends_ms =
      ends > 0 ? call.items.basis().time().from_utc(static_cast<std::uint64_t>(ends)) : 0;
  const bool does = item && may_end(call.options, *item, ends_ms);
  if (does) {
    item->ends_ms = std::max<std::uint64_t>(ends_ms, 1);  // 0 would be never
    call.items.edit(call[1], *item);
  }
  call.out.integer(does ? 1 : 0);
}

void expire_seconds(Call& call) {
  expire(call, TimeUnit::seconds, call.items.utc_ms());
}
void expire_milliseconds(Call& call) {
  expire(call, TimeUnit::milliseconds, call.items.utc_ms());
}
void expire_at_seconds(Call& call) {
  expire(call, TimeUnit::seconds, 0);
}
void expire_at_milliseconds(Call& call) {
  expire(call, TimeUnit::milliseconds, 0);
}

/// -2 without a key, -1 without an end.
void answer_end(Call& call, TimeUnit unit, std::uint64_t from_ms) {
  const std::optional<Item> item = call.items.get(call[1]);
  if (!item || item->ends_ms == 0) {
    return call.out.integer(item ? -1 : -2);
  }
  const std::uint64_t left = call.items.basis().time().to_utc(item->ends_ms) - from_ms;
  call.out.integer(
      static_cast<std::int64_t>(unit == TimeUnit::seconds ? (left + 500) / 1000 : left));
}

void ttl(Call& call) {
  answer_end(call, TimeUnit::seconds, call.items.utc_ms());
}
void pttl(Call& call) {
  answer_end(call, TimeUnit::milliseconds, call.items.utc_ms());
}
void expiretime(Call& call) {
  answer_end(call, TimeUnit::seconds, 0);
}
void pexpiretime(Call& call) {
  answer_end(call, TimeUnit::milliseconds, 0);
}

void persist(Call& call) {
  std::optional<Item> item = call.items.get(call[1]);
  const bool does = item && std::exchange(item->ends_ms, 0) != 0;
  if (does) {
    call.items.edit(call[1], *item);
  }
  call.out.integer(does ? 1 : 0);
}

// --- all of them ---------------------------------------------------------------------------------

constexpr std::array<Option, 3> scan_options{{{"match", true}, {"count", true}, {"type", true}}};

void scan(Call& call) {
  const std::optional<ScanRequest> request = read_scan_request(call, call[1]);
  if (!request) {
    return;
  }
  // Each page hashes a whole subtable, of up to a thousand keys. Ten keys are not worth that.
  constexpr std::uint64_t keys_without_count = 256;
  const FeatureLevel level = call.items.basis().feature_level;
  const bool chooses_count = !call.options.has("count") && has(level, Feature::longer_scan_pages);
  Scan wanted{.from = request->cursor,
              .keys_max = chooses_count ? keys_without_count : request->count,
              .limits_values = chooses_count && has(level, Feature::scan_limits_values)};
  const std::optional<ByteView> type = call.options["type"];
  for (std::size_t kind = 0; type && kind < item_kind_names.size(); ++kind) {
    if (in_small_letters(*type) == item_kind_names[kind]) {
      wanted.kind = static_cast<ItemKind>(kind);
    }
  }
  ScanPage page = call.items.list(wanted);
  std::erase_if(page.keys, [&](ByteView key) {
    return (type && !wanted.kind) || !matches_glob(request->pattern, key, call.items.budget());
  });
  begin_scan_answer(call, page.next, page.keys.size());
  for (const ByteView key : page.keys) {
    call.out.bulk(key);
  }
}

void keys(Call& call) {
  const ScanPage page = call.items.list({.keys_max = Scan::every_key, .pattern = Bytes{call[1]}});
  call.out.array(page.keys.size());
  for (const ByteView key : page.keys) {
    call.answer(key);
  }
}

void dbsize(Call& call) {
  call.out.integer(static_cast<std::int64_t>(call.items.size()));
}

/// One of the keys that follow a random position. Every key is possible, but some are more likely.
///
/// Only a part of the positions is used, and its size depends on the number of shards. So each
/// search that finds nothing halves the range, and the last one begins at 0.
void randomkey(Call& call) {
  constexpr std::uint64_t choice = 16;
  std::uint64_t range = std::uint64_t{1} << 52;
  for (std::uint64_t from = call.items.random() % range;;) {
    const ScanPage page = call.items.list({.from = from, .keys_max = choice});
    if (!page.keys.empty()) {
      return call.out.bulk(page.keys[call.items.random() % page.keys.size()]);
    }
    if (call.items.misses() || call.items.has_failed() || (page.next == 0 && range == 1)) {
      return call.out.null();
    }
    if (page.next == 0) {
      range = range > scan_position_mask ? range / 2 : 1;
    }
    from = page.next != 0 ? page.next : call.items.random() % range;
  }
}

void flush(Call& call) {
  if (call.size() > 2) {
    return call.out.error(syntax_error);
  }
  call.items.flush_databases(call.is(0, "flushall") ? all_databases : 1U << call.items.database());
  call.out.ok();
}

}  // namespace

std::optional<ScanRequest> read_scan_request(Call& call, ByteView cursor_text) {
  const auto cursor = wire::integer_of<std::uint64_t>(cursor_text);
  const auto count = wire::integer_of(call.options["count"].value_or("10"));
  if (!cursor || !count || *count < 1) {
    call.out.error(!cursor ? "ERR invalid cursor" : !count ? integer_error : syntax_error);
    return std::nullopt;
  }
  return ScanRequest{.cursor = *cursor,
                     .count = static_cast<std::uint64_t>(*count),
                     .pattern = call.options["match"].value_or("*")};
}

void begin_scan_answer(Call& call, std::uint64_t next_cursor, std::size_t words) {
  call.out.array(2);
  call.out.bulk(wire::NumberText{next_cursor}.text());
  call.out.array(words);
}

std::vector<CommandInfo> key_commands() {
  using enum Access;
  using enum Keys;
  return {
      {"exists", -2, exists, reads, all},
      {"touch", -2, exists, reads, all},
      {"del", -2, del, writes, all},
      {"unlink", -2, del, writes, all},
      {"type", 2, type, reads, one},
      {"revision", 2, revision, reads, one},
      {"rename", 3, rename_always, writes, two},
      {"renamenx", 3, rename_if_absent, writes, two},
      {"expire", -3, expire_seconds, writes, one, expire_options, true},
      {"pexpire", -3, expire_milliseconds, writes, one, expire_options, true},
      {"expireat", -3, expire_at_seconds, writes, one, expire_options, true},
      {"pexpireat", -3, expire_at_milliseconds, writes, one, expire_options, true},
      {"ttl", 2, ttl, reads, one},
      {"pttl", 2, pttl, reads, one},
      {"expiretime", 2, expiretime, reads, one},
      {"pexpiretime", 2, pexpiretime, reads, one},
      {"persist", 2, persist, writes, one},
      {"scan", -2, scan, reads, every, scan_options},
      {"keys", 2, keys, reads, every},
      {"dbsize", 1, dbsize, reads, every},
      {"randomkey", 1, randomkey, reads, every},
      {"flushdb", -1, flush, writes, every, flush_options},
      {"flushall", -1, flush, writes, every, flush_options},
  };
}

}  // namespace kv::commands
