// Loads the entries of pipelined requests into the processor's caches before they are executed.
//
// A search misses the cache several times, and each miss waits for the one before. Here the misses
// of many requests overlap. Nothing here changes a result, or counts in a budget.
#include <algorithm>
#include <array>

#include <boost/container/static_vector.hpp>

#include "common/kv/items/page_bytes.h"
#include "common/kv/program.h"
#include "common/store/store.h"

namespace kv {
namespace {

/// A store up to this size is in the nearest caches anyway.
constexpr std::size_t cached_bytes = 32 * 1024;

constexpr std::size_t cache_line_bytes = 64;

/// Requests are read twice for this, which pays only in a store beyond the second cache.
constexpr std::size_t far_bytes_least = 1024 * 1024;
constexpr std::size_t expected_requests_max = 64;

}  // namespace

void Store::expect(std::span<HashedKey> keys) const {
  for (HashedKey& key : keys) {
    key.hash = hash_of_key(key.key);
  }
  if (keys.size() < 2 || subtable_bytes_ < cached_bytes) {
    return;
  }
  constexpr std::size_t at_once = 32;
  std::array<const Subtable*, at_once> subtables;
  while (!keys.empty()) {
    const std::span<HashedKey> some = keys.first(std::min(keys.size(), at_once));
    keys = keys.subspan(some.size());
    for (std::size_t i = 0; i < some.size(); ++i) {
      subtables[i] = &subtable_of(address_of(some[i]));
      __builtin_prefetch(subtables[i]);
    }
    for (std::size_t i = 0; i < some.size(); ++i) {
      __builtin_prefetch(subtables[i]->group_of(tag_of(some[i].hash)));
    }
    for (std::size_t i = 0; i < some.size(); ++i) {
      if (const char* entry = subtables[i]->likely_entry(tag_of(some[i].hash)); entry != nullptr) {
        __builtin_prefetch(entry);
        __builtin_prefetch(entry + cache_line_bytes);
      }
    }
  }
}

/// It guesses that a command's first argument is a key. It stops at a repeated key: the commands of
/// one collection gain nothing.
[[gnu::flatten]] void Store::expect_requests(ByteView requests) const {
  if (subtable_bytes_ < far_bytes_least) {
    return;
  }
  boost::container::static_vector<HashedKey, expected_requests_max> keys;
  Request request;
  for (ByteView bytes, name, key; keys.size() < keys.capacity() && take_string(requests, bytes);) {
    const bool is_alone = keys.empty() && requests.empty();
    const bool has_key = !is_alone && read_request(bytes, request) && request.database == 0 &&
                         read_varint(request.commands) >= 2U &&
                         take_string(request.commands, name) && take_string(request.commands, key);
    if (!has_key || (!keys.empty() && key == keys.back().key)) {
      break;
    }
    keys.push_back({.key = key});
  }
  expect({keys.data(), keys.size()});
}

}  // namespace kv
