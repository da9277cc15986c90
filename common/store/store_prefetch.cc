// Loads entries into the processor's caches before the requests that need them are executed.
//
// A search misses the cache several times, and each miss waits for the one before. Here the misses
// of many searches overlap. Nothing here changes a result, or counts in a budget.
#include <boost/container/static_vector.hpp>

#include "common/kv/items/page_bytes.h"
#include "common/kv/program.h"
#include "common/store/commands/collections/hash.h"
#include "common/store/store.h"

namespace kv {
namespace {

/// Prefetching reads requests and hashes keys twice. That pays only if the store is larger than the
/// second-level cache.
constexpr std::size_t far_bytes_min = 1024 * 1024;
/// A hash or a set with fewer pages stays in that cache while a pipeline uses it.
constexpr std::uint32_t far_pages_min = 256;
constexpr std::size_t expected_requests_max = 64;

using ExpectedKeys = boost::container::static_vector<HashedKey, expected_requests_max>;

/// Takes the next request from `requests`. It guesses that the first argument is a key, and leaves
/// the further arguments in `request.commands`. False if there is no such key of database 0.
bool take_key(ByteView& requests, Request& request, ByteView& key) {
  ByteView bytes;
  ByteView name;
  return take_string(requests, bytes) && read_request(bytes, request) && request.database == 0 &&
         read_varint(request.commands) >= 2U && take_string(request.commands, name) &&
         take_string(request.commands, key);
}

}  // namespace

void Store::prefetch(std::span<const ByteView> keys) {
  if (table_.subtable_bytes() < far_bytes_min) {
    return;
  }
  boost::container::static_vector<HashedKey, prefetched_keys_max> hashed;
  for (const ByteView key : keys) {
    hashed.push_back({.key = key});
  }
  expect({hashed.data(), hashed.size()});
}

/// Stops at a repeated key. If the first key is repeated, its pages are prefetched instead.
[[gnu::flatten]] void Store::expect_requests(ByteView requests) const {
  if (ByteView rest = requests, first;
      table_.subtable_bytes() < far_bytes_min || !take_string(rest, first) || rest.empty()) {
    return;
  }
  ExpectedKeys keys;
  Request request;
  for (ByteView rest = requests, key;
       keys.size() < keys.capacity() && take_key(rest, request, key);) {
    if (!keys.empty() && key == keys.back().key) {
      if (keys.size() == 1) {
        return prefetch_pages(requests);
      }
      break;
    }
    keys.push_back({.key = key});
  }
  expect({keys.data(), keys.size()});
}

/// Guesses that the second argument of each command is the name of a field or a member.
[[gnu::noinline]] void Store::prefetch_pages(ByteView requests) const {
  Request request;
  ByteView owner;
  if (ByteView rest = requests; !take_key(rest, request, owner)) {
    return;
  }
  const Item item = item_of(get(owner).value_or(""));
  if (item.pages < far_pages_min || item.kind == ItemKind::sorted_set) {
    return;
  }
  Bytes page_keys;  // one after another; they have equal sizes
  Bytes buffer;
  std::size_t count = 0;
  for (ByteView key, name; count < expected_requests_max && take_key(requests, request, key) &&
                           key == owner && take_string(request.commands, name);
       ++count) {
    page_keys += page_key(owner, commands::Hash::page_number_of(name, item.pages), buffer);
  }
  ExpectedKeys keys;
  for (std::size_t i = 0; i < count; ++i) {
    keys.push_back({.key = ByteView{page_keys}.substr(i * buffer.size(), buffer.size())});
  }
  expect({keys.data(), keys.size()});
  for (const HashedKey& key : keys) {
    prefetch_page(get(key).value_or(""));
  }
}

}  // namespace kv
