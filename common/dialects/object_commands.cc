// OBJECT and MEMORY: how a key is stored. They read only the key's item and none of its pages, so a
// large key costs as much as a small one.
#include "common/dialects/command_table.h"

namespace kv::dialects {
namespace {

/// What a store adds to Totals::used_bytes for each entry, besides its key and its value.
constexpr std::uint64_t bytes_beside_entry = 32;

/// Redis's names for the nearest forms: all bytes in one piece, or divided by hash or by order.
std::string_view encoding_of(const Item& item) {
  if (item.kind == ItemKind::string) {
    return "raw";
  }
  if (item.pages == 0) {
    return "listpack";
  }
  return item.kind == ItemKind::sorted_set ? "skiplist" : "hashtable";
}

void object_encoding(commands::Call& call) {
  const std::optional<Item> item = call.items.get(call[2]);
  item ? call.out.bulk(encoding_of(*item)) : call.out.null();
}

/// Only Quintet has this command. `quintet copy` asks it, because no command of Redis carries
/// flags.
void object_flags(commands::Call& call) {
  const std::optional<Item> item = call.items.get(call[2]);
  item ? call.out.integer(item->flags) : call.out.null();
}

void object_refcount(commands::Call& call) {
  call.items.get(call[2]) ? call.out.integer(1) : call.out.null();
}

void refuse_untracked(commands::Call& call, const char* error) {
  call.items.get(call[2]) ? call.out.error(error) : call.out.null();
}

void object_freq(commands::Call& call) {
  refuse_untracked(call,
                   "ERR An LFU maxmemory policy is not selected, access frequency not tracked.");
}

void object_idletime(commands::Call& call) {
  refuse_untracked(call, "ERR idle time not tracked: a read leaves no time in the store");
}

/// MEMORY USAGE key [SAMPLES count]. The item knows the size of its pages, so it needs no samples.
void memory_usage(commands::Call& call) {
  for (std::size_t i = 3; i < call.size(); i += 2) {
    if (!call.is(i, "samples") || i + 1 == call.size()) {
      return call.out.error(commands::syntax_error);
    }
    if (const std::optional<std::int64_t> count = call.integer(i + 1); !count || *count < 0) {
      return call.out.error(count ? commands::syntax_error : commands::integer_error);
    }
  }
  const std::optional<Item> item = call.items.get(call[2]);
  if (!item) {
    return call.out.null();
  }
  const Bytes key = item_key(call.items.database(), call[2]);
  Item head = *item;
  head.value = {};
  std::uint64_t bytes = bytes_beside_entry + key.size() + stored(head).size() + item->value.size();
  if (item->pages > 0) {
    bytes += content_bytes(*item) + item->pages * (bytes_beside_entry + page_key(key, 0).size());
  }
  call.out.integer(static_cast<std::int64_t>(bytes));
}

void memory_stats(commands::Call& call) {
  const Totals totals = call.items.totals();
  const auto add = [&call](std::string_view name, std::uint64_t value) {
    call.out.bulk(name);
    call.out.integer(static_cast<std::int64_t>(value));
  };
  call.out.map(3);
  add("total.allocated", totals.memory_bytes);
  add("keys.count", totals.items());
  add("dataset.bytes", totals.used_bytes);
}

}  // namespace

std::vector<commands::CommandInfo> object_commands() {
  using enum commands::Access;
  return {
      {"object", -2, nullptr, server},
      {"object|encoding", 3, object_encoding, reads, commands::Keys::one},
      {"object|flags", 3, object_flags, reads, commands::Keys::one},
      {"object|freq", 3, object_freq, reads, commands::Keys::one},
      {"object|help", 2, help, server},
      {"object|idletime", 3, object_idletime, reads, commands::Keys::one},
      {"object|refcount", 3, object_refcount, reads, commands::Keys::one},
      {"memory", -2, nullptr, server},
      {"memory|help", 2, help, server},
      {"memory|stats", 2, memory_stats, server},
      {"memory|usage", -3, memory_usage, reads, commands::Keys::one},
  };
}

}  // namespace kv::dialects
