#include <algorithm>
#include <utility>

#include "common/core/number_text.h"
#include "common/store/commands/call.h"
#include "common/store/commands/foreseen_writes.h"

namespace kv::commands {
namespace {

void answer_value(Call& call, const std::optional<Item>& item) {
  item ? call.answer_string(item->value) : call.answer_null();
}

void get(Call& call) {
  answer_value(call, call.items.get(call[1]));
}

// --- SET and what it replaces --------------------------------------------------------------------

constexpr std::array<Option, 8> set_options{{{"nx"},
                                             {"xx"},
                                             {"get"},
                                             {"keepttl"},
                                             {"ex", true},
                                             {"px", true},
                                             {"exat", true},
                                             {"pxat", true}}};
constexpr std::array<Option, 5> getex_options{
    {{"persist"}, {"ex", true}, {"px", true}, {"exat", true}, {"pxat", true}}};

/// The number counts from `from_ms` in UTC. Nothing: it has answered with an error.
std::optional<std::uint64_t> read_end(Call& call, ByteView text, TimeUnit unit,
                                      std::uint64_t from_ms) {
  const std::optional<std::int64_t> number = wire::integer_of(text);
  const auto ends_ms = number ? end_of(*number, unit, from_ms) : std::nullopt;
  if (!ends_ms) {
    call.out.error(number ? "ERR invalid expire time in '" + in_small_letters(call[0]) + "' command"
                          : integer_error);
    return std::nullopt;
  }
  return call.items.basis().time().from_utc(*ends_ms);
}

/// The end that EX, PX, EXAT or PXAT gives; 0 without them. They exclude each other, and the option
/// `rival`. Nothing: it has answered with an error.
std::optional<std::uint64_t> end_in_options(Call& call, std::string_view rival) {
  constexpr std::array<std::string_view, 4> names{"ex", "px", "exat", "pxat"};
  const auto is_given = [&call](std::string_view name) { return call.options.has(name); };
  const auto given = std::ranges::count_if(names, is_given);
  if (given + int{is_given(rival)} > 1) {
    call.out.error(syntax_error);
    return std::nullopt;
  }
  if (given == 0) {
    return 0;
  }
  const std::string_view name = *std::ranges::find_if(names, is_given);
  return read_end(call, call.options[name].value_or(""),
                  name.starts_with('p') ? TimeUnit::milliseconds : TimeUnit::seconds,
                  name.ends_with("at") ? 0 : call.items.utc_ms());
}

void set(Call& call) {
  if (call.size() == 3) [[likely]] {
    call.items.put(call[1], {.value = call[2]});
    return call.out.ok();
  }
  const bool if_absent = call.options.has("nx");
  const bool if_there = call.options.has("xx");
  const bool wants_old = call.options.has("get");
  const bool keeps_end = call.options.has("keepttl");
  if (if_absent && if_there) {
    return call.out.error(syntax_error);
  }
  const std::optional<std::uint64_t> ends_ms = end_in_options(call, "keepttl");
  if (!ends_ms) {
    return;
  }
  const bool looks = if_absent || if_there || wants_old || keeps_end;
  const std::optional<Item> old = looks ? call.items.get(call[1]) : std::nullopt;
  if (wants_old && old && old->kind != ItemKind::string) {
    return call.out.error(wrong_type_error);
  }
  const bool sets = old ? !if_absent : !if_there;
  if (wants_old) {
    answer_value(call, old);
  } else if (sets) {
    call.out.ok();
  } else {
    call.out.null();
  }
  if (sets) {
    call.items.put(call[1],
                   {.value = call[2], .ends_ms = keeps_end && old ? old->ends_ms : *ends_ms});
    if (*ends_ms != 0 && *ends_ms > call.items.now_ms()) {
      call.items.notify(Notice::expire, call[1]);
    }
  }
}

void setnx(Call& call) {
  const bool sets = !call.items.get(call[1]);
  if (sets) {
    call.items.put(call[1], {.value = call[2]});
  }
  call.out.integer(sets ? 1 : 0);
}

void set_until(Call& call, TimeUnit unit) {
  if (const auto ends_ms = read_end(call, call[2], unit, call.items.utc_ms())) {
    call.items.put(call[1], {.value = call[3], .ends_ms = *ends_ms});
    call.items.notify(Notice::expire, call[1]);
    call.out.ok();
  }
}

void setex(Call& call) {
  set_until(call, TimeUnit::seconds);
}

void psetex(Call& call) {
  set_until(call, TimeUnit::milliseconds);
}

void getset(Call& call) {
  answer_value(call, call.items.get(call[1]));
  call.items.put(call[1], {.value = call[2]});
}

void getdel(Call& call) {
  const std::optional<Item> item = call.items.get(call[1]);
  answer_value(call, item);
  if (item) {
    call.items.erase(call[1]);
  }
}

void getex(Call& call) {
  const std::optional<std::uint64_t> ends_ms = end_in_options(call, "persist");
  if (!ends_ms) {
    return;
  }
  std::optional<Item> item = call.items.get(call[1]);
  answer_value(call, item);
  if (item && (*ends_ms != 0 || call.options.has("persist"))) {
    const bool changes = std::exchange(item->ends_ms, *ends_ms) != 0 || *ends_ms != 0;
    if (changes) {
      call.items.notify_as(*ends_ms != 0 ? Notice::expire : Notice::persist);
      call.items.edit(call[1], *item);
    }
  }
}

// --- several keys --------------------------------------------------------------------------------

void mget(Call& call) {
  call.out.array(call.size() - 1);
  for (std::size_t i = 1; i < call.size(); ++i) {
    const std::optional<Item> item = call.items.get(call[i]);
    item && item->kind == ItemKind::string ? call.answer_string(item->value) : call.answer_null();
  }
}

bool comes_in_pairs(Call& call) {
  if (call.size() % 2 == 1) {
    return true;
  }
  call.out.error(wrong_count_error(call[0]));
  return false;
}

void put_pairs(Call& call) {
  const auto pairs = std::span{call.words}.subspan(1);
  foresee_writes(call.items, {pairs, 2}, [pairs](std::size_t number) {
    constexpr std::size_t frame_bytes = 3;  // see append_program()
    return frame_bytes + pairs[2 * number].size() + pairs[2 * number + 1].size();
  });
  for (std::size_t i = 1; i < call.size(); i += 2) {
    call.items.put(call[i], {.value = call[i + 1]});
  }
}

void mset(Call& call) {
  if (comes_in_pairs(call)) {
    put_pairs(call);
    call.out.ok();
  }
}

void msetnx(Call& call) {
  if (!comes_in_pairs(call)) {
    return;
  }
  bool any = false;
  for (std::size_t i = 1; i < call.size(); i += 2) {
    any = call.items.get(call[i]).has_value() || any;  // each must be known
  }
  if (!any) {
    put_pairs(call);
  }
  call.out.integer(any ? 0 : 1);
}

// --- pieces of a value ---------------------------------------------------------------------------

void length_of(Call& call) {
  const std::optional<Item> item = call.items.get(call[1]);
  call.out.integer(item ? static_cast<std::int64_t>(item->value.size()) : 0);
}

/// Writes `bytes` at `offset`, keeps the item's end and flags, and answers with the length.
void write_at(Call& call, const Item& old, std::uint64_t offset, ByteView bytes) {
  if (offset + bytes.size() > value_bytes_max) {
    return call.out.error("ERR string exceeds maximum allowed size (1048576 bytes)");
  }
  const Splice splice{static_cast<std::size_t>(offset), bytes.size(), bytes};
  call.out.integer(static_cast<std::int64_t>(splice.new_size(old.value)));
  call.items.edit(call[1], old, splice);
}

void append(Call& call) {
  const Item old = call.items.get(call[1]).value_or(Item{});
  write_at(call, old, old.value.size(), call[2]);
}

void setrange(Call& call) {
  const std::optional<std::int64_t> offset = call.integer(2);
  if (!offset) {
    return call.out.error(integer_error);
  }
  if (*offset < 0) {
    return call.out.error("ERR offset is out of range");
  }
  const Item old = call.items.get(call[1]).value_or(Item{});
  if (call[3].empty()) {
    return call.out.integer(static_cast<std::int64_t>(old.value.size()));
  }
  write_at(call, old, static_cast<std::uint64_t>(*offset), call[3]);
}

/// Both ends count; negative ones from behind.
void getrange(Call& call) {
  const std::optional<std::int64_t> first = call.integer(2);
  const std::optional<std::int64_t> last = call.integer(3);
  if (!first || !last) {
    return call.out.error(integer_error);
  }
  const std::optional<Item> item = call.items.get(call[1]);
  const ByteView value = item ? item->value : ByteView{};
  const auto size = static_cast<std::int64_t>(value.size());
  const auto from_front = [size](std::int64_t at) { return at < 0 ? at + size : at; };
  const std::int64_t begin = std::max<std::int64_t>(from_front(*first), 0);
  const std::int64_t end = std::min(std::max<std::int64_t>(from_front(*last), 0), size - 1) + 1;
  const bool backwards = *first < 0 && *last < 0 && *first > *last;
  call.answer(backwards || begin >= end ? ByteView{}
                                        : value.substr(static_cast<std::size_t>(begin),
                                                       static_cast<std::size_t>(end - begin)));
}

}  // namespace

std::vector<CommandInfo> string_commands() {
  using enum Access;
  using enum Keys;
  return {
      {"get", 2, get, reads, a_string},
      {"set", -3, set, writes, one, set_options},
      {"setnx", 3, setnx, writes, one},
      {"setex", 4, setex, writes, one},
      {"psetex", 4, psetex, writes, one},
      {"getset", 3, getset, writes, a_string},
      {"getdel", 2, getdel, writes, a_string},
      {"getex", -2, getex, writes, a_string, getex_options},
      {"mget", -2, mget, reads, all},
      {"mset", -3, mset, writes, pairs},
      {"msetnx", -3, msetnx, writes, pairs},
      {"strlen", 2, length_of, reads, a_string},
      {"append", 3, append, writes, a_string},
      {"setrange", 4, setrange, writes, a_string},
      {"getrange", 4, getrange, reads, a_string},
      {"substr", 4, getrange, reads, a_string},
  };
}

}  // namespace kv::commands
