#include "common/commands/memcache_commands.h"

#include <algorithm>
#include <array>
#include <functional>

#include "common/core/hash.h"
#include "common/wire/memcache.h"
#include "common/wire/number_text.h"

namespace kv::commands {
namespace {

using wire::append_integer;
using wire::memcache_number_of;

/// The version whose commands and answers these are. Libraries choose their requests by it.
constexpr std::string_view memcached_version = "1.6.18";

}  // namespace

void append_memcache_value(Bytes& out, ByteView key, const Item& item, bool with_unique) {
  using namespace std::string_view_literals;
  const wire::NumberText flags{item.flags};
  const wire::NumberText bytes{item.value.size()};
  wire::append_joined(out, "VALUE "sv, key, " "sv, flags.text(), " "sv, bytes.text());
  if (with_unique) {
    out.push_back(' ');
    wire::append_integer(out, unique_of(item));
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
  for (std::size_t i = first; i < call.size(); ++i) {
    const std::optional<Item> item = call.get(call[i]);
    if (!item || !call.items.budget().answer(call.out.size() + item->value.size())) {
      continue;
    }
    append_memcache_value(call.out, call[i], *item, with_unique);
    if (ends_ms) {
      call.items.put(call[i], {.value = item->value, .ends_ms = *ends_ms, .flags = item->flags});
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
  get_from(call, 2, ends_ms_of(*seconds, call.items.now_ms()));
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
  Item item{
      .value = call.data, .ends_ms = ends_ms_of(*seconds, call.items.now_ms()), .flags = *flags};
  std::optional<Item> old;
  if (verb != "set") {
    old = call.get(call[1]);
  }
  Bytes joined;
  if (verb == "append" || verb == "prepend") {
    if (!old) {
      return call.line("NOT_STORED");
    }
    joined = verb == "append" ? Bytes{old->value}.append(call.data)
                              : Bytes{call.data}.append(old->value);
    if (joined.size() > value_bytes_max) {
      return call.line("SERVER_ERROR object too large for cache");
    }
    item = {.value = joined, .ends_ms = old->ends_ms, .flags = old->flags};
  } else if ((verb == "add" && old) || (verb == "replace" && !old)) {
    return call.line("NOT_STORED");
  } else if (compares && (!old || unique_of(old.value_or(Item{})) != *unique)) {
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
  std::optional<Item> item = call.items.get(call[1]);
  if (item) {
    item->ends_ms = ends_ms_of(*seconds, call.items.now_ms());
    call.items.put(call[1], *item);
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

/// Page by page, each in a batch of its own.
void flush(MemcacheCall& call) {
  const auto seconds =
      call.size() > 1 ? memcache_number_of(call[1]) : std::optional<std::int64_t>{0};
  if (call.size() > 2 || !seconds) {
    return call.line(call.size() > 2 ? "ERROR" : bad_format);
  }
  if (*seconds > 0) {
    return call.line("SERVER_ERROR flush_all takes effect at once: it takes no delay");
  }
  if (const auto page = call.items.page({.from = call.steps.from, .keys_most = scan_keys_max})) {
    for (const ByteView key : page->keys) {
      call.items.erase(key);
    }
    call.steps.next_from = page->next;
    call.steps.more = page->next != 0;
    call.line("OK");
  }
}

/// stats cachedump SLAB LIMIT: all keys are in slab 1. A limit of 0 is none.
void list_keys(MemcacheCall& call) {
  const auto limit = call.size() == 4 ? memcache_number_of<std::size_t>(call[3]) : std::nullopt;
  if (!limit) {
    return call.line(bad_format);
  }
  std::vector<ByteView> keys = call[2] == "1" ? call.items.keys("*") : std::vector<ByteView>{};
  std::erase_if(keys, std::not_fn(is_memcache_key));
  keys.resize(*limit == 0 ? keys.size() : std::min(*limit, keys.size()));
  for (const ByteView key : keys) {
    call.line("ITEM " + std::string{key} + " [0 b; 0 s]");
  }
  call.line("END");
}

void stats(MemcacheCall& call) {
  if (call.size() > 2 && call[1] == "cachedump") {
    return list_keys(call);
  }
  constexpr std::array<ByteView, 5> topics{"items", "slabs", "sizes", "settings", "conns"};
  if (call.size() > 1 && std::ranges::find(topics, call[1]) == topics.end()) {
    return call.line(call[1] == "reset" ? "RESET" : "ERROR");
  }
  if (call.size() == 1) {
    const std::optional<ScanPage> page = call.items.page({.keys_most = 0});
    call.line("STAT version " + std::string{memcached_version});
    call.line("STAT time " + std::to_string(call.items.now_ms() / 1000));
    call.line("STAT curr_items " + std::to_string(page ? page->items : 0));
    call.line("STAT bytes " + std::to_string(page ? page->store_bytes : 0));
  }
  call.line("END");
}

void version(MemcacheCall& call) {
  call.line("VERSION " + std::string{memcached_version});
}

void verbosity(MemcacheCall& call) {
  call.line(call.size() == 2 && memcache_number_of<unsigned>(call[1]) ? "OK" : "ERROR");
}

void quit(MemcacheCall& call) {
  call.leaves = true;
}

struct MemcacheCommand {
  std::string_view name;
  void (*run)(MemcacheCall&);
};

constexpr std::array<MemcacheCommand, 20> commands{{
    {"get", get},           {"gets", get},
    {"gat", get_and_touch}, {"gats", get_and_touch},
    {"set", store},         {"add", store},
    {"replace", store},     {"append", store},
    {"prepend", store},     {"cas", store},
    {"delete", erase},      {"touch", touch},
    {"incr", count},        {"decr", count},
    {"flush_all", flush},   {"stats", stats},
    {"version", version},   {"verbosity", verbosity},
    {"quit", quit},         {"shutdown", nullptr},
}};

}  // namespace

bool is_memcache_key(ByteView key) {
  return !key.empty() && key.size() <= wire::memcache_key_bytes_max &&
         std::ranges::none_of(key, [](char byte) {
           return static_cast<unsigned char>(byte) <= ' ' || byte == '\x7f';
         });
}

std::uint64_t unique_of(const Item& item) {
  return hash_of(item.value, item.flags) | 1;
}

std::uint64_t ends_ms_of(std::int64_t seconds, std::uint64_t now_ms) {
  constexpr std::int64_t from_now_max = 30 * 24 * 60 * 60;
  constexpr std::int64_t latest = INT64_MAX / 1000;
  if (seconds <= 0) {
    return seconds == 0 ? 0 : 1;
  }
  return static_cast<std::uint64_t>(std::min(seconds, latest)) * 1000 +
         (seconds <= from_now_max ? now_ms : 0);
}

std::optional<std::uint64_t> add_to(const Item& item, std::uint64_t delta, bool up) {
  const auto number = memcache_number_of<std::uint64_t>(item.value);
  if (!number) {
    return std::nullopt;
  }
  return up ? *number + delta : *number - std::min(*number, delta);
}

void call_memcache(MemcacheCall& call) {
  const auto found = std::ranges::find(commands, call[0], &MemcacheCommand::name);
  if (found != commands.end() && found->run != nullptr) {
    found->run(call);
  } else if (!call_meta(call)) {
    call.line("ERROR");
  }
  if (call.found_others) {
    call.items.take_back();
    call.out.clear();
    call.line("CLIENT_ERROR " + std::string{why_other_kind});
  }
}

}  // namespace kv::commands
