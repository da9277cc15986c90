#include "common/store/commands/memcache_commands.h"

#include <algorithm>
#include <array>
#include <span>

#include "common/core/number_text.h"

namespace kv::commands {
namespace {

using wire::append_integer;
using wire::memcache_number_of;

}  // namespace

void append_memcache_value(Bytes& out, ByteView key, const Item& item, std::uint64_t unique) {
  using namespace std::string_view_literals;
  const wire::NumberText flags{item.flags};
  const wire::NumberText bytes{item.value.size()};
  wire::append_joined(out, "VALUE "sv, key, " "sv, flags.text(), " "sv, bytes.text());
  if (unique != 0) {
    out.push_back(' ');
    wire::append_integer(out, unique);
  }
  wire::append_joined(out, "\r\n"sv, item.value, "\r\n"sv);
}

namespace {

// --- reading -------------------------------------------------------------------------------------

void get_from(MemcacheCall& call, std::size_t first, std::optional<std::uint64_t> ends_ms) {
  if (!std::all_of(call.words.begin() + static_cast<std::ptrdiff_t>(first), call.words.end(),
                   is_memcache_key)) {
    return call.line(bad_format);
  }
  const bool with_unique = call[0].ends_with('s');
  call.items.prefetch(std::span{call.words}.subspan(first));
  for (std::size_t i = first; i < call.size(); ++i) {
    const std::optional<Item> item = call.get(call[i]);
    if (!item || !call.items.budget().answer(call.out.size() + item->value.size())) {
      continue;
    }
    append_memcache_value(call.out, call[i], *item, with_unique ? call.unique_of(call[i]) : 0);
    if (ends_ms) {
      call.touch(call[i], *item, *ends_ms);
    }
  }
  call.line("END");
}

void get(MemcacheCall& call) {
  call.size() == 1 ? call.line("ERROR") : get_from(call, 1, std::nullopt);
}

void get_and_touch(MemcacheCall& call) {
  if (call.size() < 2) {
    return call.line("ERROR");
  }
  const auto seconds = memcache_number_of(call[1]);
  if (!seconds) {
    return call.line("CLIENT_ERROR invalid exptime argument");
  }
  get_from(call, 2, ends_ms_of(*seconds, call.items));
}

// --- storing -------------------------------------------------------------------------------------

/// set, add, replace, append, prepend and cas: KEY FLAGS SECONDS BYTES [UNIQUE], then the data.
void store(MemcacheCall& call) {
  const ByteView verb = call[0];
  const bool compares = verb == "cas";
  if (call.size() != (compares ? 6U : 5U)) {
    return call.line("ERROR");
  }
  const auto flags = memcache_number_of<std::uint32_t>(call[2]);
  const auto seconds = memcache_number_of(call[3]);
  const auto unique =
      compares ? memcache_number_of<std::uint64_t>(call[5]) : std::optional<std::uint64_t>{0};
  if (!is_memcache_key(call[1]) || !flags || !seconds || !unique ||
      !memcache_number_of<std::uint32_t>(call[4])) {
    return call.line(bad_format);
  }
  const Item item{.value = call.data, .ends_ms = ends_ms_of(*seconds, call.items), .flags = *flags};
  std::optional<Item> old;
  if (verb != "set") {
    old = call.get(call[1]);
  }
  if (verb == "append" || verb == "prepend") {
    if (!old) {
      return call.line("NOT_STORED");
    }
    if (!call.insert_data(call[1], *old, verb == "append" ? old->value.size() : 0)) {
      return call.line(has(call.items.basis().feature_level, Feature::long_append_not_stored)
                           ? "NOT_STORED"
                           : "SERVER_ERROR object too large for cache");
    }
    return call.line("STORED");
  }
  if ((verb == "add" && old) || (verb == "replace" && !old)) {
    return call.line("NOT_STORED");
  }
  if (compares && (!old || call.unique_of(call[1]) != *unique)) {
    return call.line(old ? "EXISTS" : "NOT_FOUND");
  }
  call.items.put(call[1], item);
  call.line("STORED");
}

void erase(MemcacheCall& call) {
  const bool has_time = call.size() == 3 && call[2] == "0";  // as old clients send it
  if (call.size() < 2) {
    return call.line("ERROR");
  }
  if ((call.size() != 2 && !has_time) || !is_memcache_key(call[1])) {
    return call.line("CLIENT_ERROR bad command line format.  Usage: delete <key> [noreply]");
  }
  const bool there = call.items.get(call[1]).has_value();
  if (there) {
    call.items.erase(call[1]);
  }
  call.line(there ? "DELETED" : "NOT_FOUND");
}

void touch(MemcacheCall& call) {
  if (call.size() != 3) {
    return call.line("ERROR");
  }
  const auto seconds = memcache_number_of(call[2]);
  if (!is_memcache_key(call[1]) || !seconds) {
    return call.line(seconds ? bad_format : "CLIENT_ERROR invalid exptime argument");
  }
  const std::optional<Item> item = call.items.get(call[1]);
  if (item) {
    call.touch(call[1], *item, ends_ms_of(*seconds, call.items));
  }
  call.line(item ? "TOUCHED" : "NOT_FOUND");
}

void count(MemcacheCall& call) {
  if (call.size() != 3) {
    return call.line("ERROR");
  }
  const auto delta = memcache_number_of<std::uint64_t>(call[2]);
  if (!is_memcache_key(call[1]) || !delta) {
    return call.line(delta ? bad_format : "CLIENT_ERROR invalid numeric delta argument");
  }
  const std::optional<Item> item = call.get(call[1]);
  if (!item) {
    return call.line("NOT_FOUND");
  }
  const std::optional<std::uint64_t> sum = add_to(*item, *delta, call[0] == "incr");
  if (!sum) {
    return call.line("CLIENT_ERROR cannot increment or decrement non-numeric value");
  }
  Bytes text;
  append_integer(text, *sum);
  call.items.put(call[1], {.value = text, .ends_ms = item->ends_ms, .flags = item->flags});
  call.line(text);
}

// --- all of it -----------------------------------------------------------------------------------

void flush(MemcacheCall& call) {
  const auto seconds =
      call.size() > 1 ? memcache_number_of(call[1]) : std::optional<std::int64_t>{0};
  if (call.size() > 2 || !seconds) {
    return call.line(call.size() > 2 ? "ERROR" : bad_format);
  }
  if (*seconds > 0) {
    return call.line("SERVER_ERROR flush_all takes effect at once: it takes no delay");
  }
  call.items.flush_databases(1U << call.items.database());
  call.line("OK");
}

struct MemcacheCommand {
  std::string_view name;
  void (*run)(MemcacheCall&);
};

constexpr std::array<MemcacheCommand, 15> classic_commands{{
    {"get", get},
    {"gets", get},
    {"gat", get_and_touch},
    {"gats", get_and_touch},
    {"set", store},
    {"add", store},
    {"replace", store},
    {"append", store},
    {"prepend", store},
    {"cas", store},
    {"delete", erase},
    {"touch", touch},
    {"incr", count},
    {"decr", count},
    {"flush_all", flush},
}};

const MemcacheCommand* classic_command(ByteView name) {
  const auto found = std::ranges::find(classic_commands, name, &MemcacheCommand::name);
  return found == classic_commands.end() ? nullptr : &*found;
}

}  // namespace

bool is_memcache_key(ByteView key) {
  return !key.empty() && key.size() <= memcache_key_bytes_max &&
         std::ranges::none_of(key, [](char byte) {
           return static_cast<unsigned char>(byte) <= ' ' || byte == '\x7f';
         });
}

std::uint64_t MemcacheCall::unique_of(ByteView key) {
  const Revision kept = items.get(key).value_or(Item{}).unique;
  return kept != 0 ? kept : items.revision_of(key).value_or(0);
}

void MemcacheCall::touch(ByteView key, Item item, std::uint64_t ends_ms) {
  item.ends_ms = ends_ms;
  item.unique = unique_of(key);
  items.edit_with_marks(key, item);
}

bool MemcacheCall::insert_data(ByteView key, const Item& old, std::size_t offset) {
  if (old.value.size() + data.size() > value_bytes_max) {
    return false;
  }
  items.edit(key, {.value = old.value, .ends_ms = old.ends_ms, .flags = old.flags},
             {.offset = offset, .bytes = data});
  return true;
}

std::uint64_t ends_ms_of(std::int64_t seconds, Workspace& items) {
  constexpr std::int64_t latest = INT64_MAX / 1000;
  if (seconds <= 0) {
    return seconds == 0 ? 0 : 1;
  }
  const std::uint64_t ms = static_cast<std::uint64_t>(std::min(seconds, latest)) * 1000;
  const bool is_date = seconds > memcache_seconds_from_now_max;
  return items.basis().time().from_utc(is_date ? ms : items.utc_ms() + ms);
}

std::optional<std::uint64_t> add_to(const Item& item, std::uint64_t delta, bool up) {
  const auto number = memcache_number_of<std::uint64_t>(item.value);
  if (!number) {
    return std::nullopt;
  }
  return up ? *number + delta : *number - std::min(*number, delta);
}

bool is_memcache_builtin(ByteView name) {
  return classic_command(name) != nullptr || is_meta(name);
}

bool names_many_keys(ByteView name) {
  return name.starts_with("get") || name.starts_with("gat");
}

bool is_memcache_write(const std::vector<ByteView>& words) {
  if (words[0] == "mg" && words.size() > 2) {
    return std::any_of(words.begin() + 2, words.end(), [](ByteView flag) {
      return flag.starts_with('N') || flag.starts_with('T');
    });
  }
  constexpr std::array<ByteView, 5> reads{"get", "gets", "mg", "mn", "me"};
  return !std::ranges::contains(reads, words[0]);
}

bool is_silent(const std::vector<ByteView>& words) {
  if (words.size() < 2 || words.back() != "noreply") {
    return false;
  }
  const bool is_key = words.size() == 2 && words[0] == "delete";
  return !is_key && !names_many_keys(words[0]) &&
         (classic_command(words[0]) != nullptr || words[0] == "verbosity");
}

std::optional<Bytes> silently_replaced_key(const std::vector<ByteView>& words) {
  if (words.size() < 4 || !is_memcache_key(words[1])) {
    return std::nullopt;
  }
  if (words[0] == "set" || words[0] == "replace") {
    return is_silent(words) ? std::optional{Bytes{words[1]}} : std::nullopt;
  }
  const auto flags = std::span{words}.subspan(3);
  const auto is_quiet = [](ByteView flag) { return flag.starts_with('q'); };
  const auto needs_old_value = [](ByteView flag) {
    return flag.starts_with('C') || (flag.starts_with('M') && flag.find_first_of("AEPaep") == 1);
  };
  const bool replaces = words[0] == "ms" && std::ranges::any_of(flags, is_quiet) &&
                        std::ranges::none_of(flags, needs_old_value);
  return replaces ? meta_key_of(words) : std::nullopt;
}

void add_memcache_keys(const std::vector<ByteView>& words, std::vector<std::string>& keys) {
  if (words[0] == "flush_all") {
    keys.emplace_back();
  } else if (is_meta(words[0]) && words.size() > 1) {
    keys.push_back(item_key(0, meta_key_of(words).value_or("")));
  } else {
    const std::size_t end = names_many_keys(words[0]) ? words.size() : 2;
    for (std::size_t i = words[0].starts_with("gat") ? 2 : 1; i < std::min(end, words.size());
         ++i) {
      keys.push_back(item_key(0, words[i]));
    }
  }
}

void call_memcache(MemcacheCall& call) {
  if (const MemcacheCommand* const command = classic_command(call[0])) {
    command->run(call);
  } else {
    call_meta(call);
  }
  if (call.found_others) {
    call.items.take_back();
    call.out.clear();
    call.line(std::string{"CLIENT_ERROR "}.append(words_of(FailureReason::other_kind)));
  }
}

}  // namespace kv::commands
