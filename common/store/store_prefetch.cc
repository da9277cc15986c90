// Loads the entries of pipelined requests into the processor's caches before they are executed.
//
// A search misses the cache several times, and each miss waits for the one before. Here the misses
// of many requests overlap. Nothing here changes a result, or counts in a budget.
#include <boost/container/static_vector.hpp>

#include "common/kv/items/page_bytes.h"
#include "common/kv/program.h"
#include "common/store/store.h"

namespace kv {
namespace {

/// Requests are read twice for this, which pays only in a store beyond the second cache.
constexpr std::size_t far_bytes_least = 1024 * 1024;
constexpr std::size_t expected_requests_max = 64;

}  // namespace

/// It guesses that a command's first argument is a key. It stops at a repeated key: the commands of
/// one collection gain nothing.
[[gnu::flatten]] void Store::expect_requests(ByteView requests) const {
  if (table_.subtable_bytes() < far_bytes_least) {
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
