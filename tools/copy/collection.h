// The types of keys that have fields, and the commands for each. A member of a set is a field whose
// value is empty. In a sorted set, the value is the score.
#pragma once

#include <algorithm>
#include <array>

#include "common/core/bytes.h"
#include "common/kv/items/item.h"

namespace kv::copy {

struct Collection {
  ItemKind kind;
  ByteView count;
  ByteView read_all;
  ByteView read_one;
  ByteView scan;
  ByteView add;
};

inline constexpr std::array<Collection, 3> collections{{
    {ItemKind::hash, "HLEN", "HGETALL", "HGET", "HSCAN", "HSET"},
    {ItemKind::set, "SCARD", "SMEMBERS", "SISMEMBER", "SSCAN", "SADD"},
    {ItemKind::sorted_set, "ZCARD", "ZRANGE", "ZSCORE", "ZSCAN", "ZADD"},
}};

/// By the answer to TYPE. Null for any other type.
inline const Collection* collection_named(ByteView type) {
  const auto* const found = std::ranges::find(
      collections, type, [](const Collection& each) { return name_of(each.kind); });
  return found == collections.end() ? nullptr : found;
}

}  // namespace kv::copy
