#include "common/kv/scan.h"

#include <map>
#include <set>
#include <string>
#include <utility>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "common/core/varint.h"
#include "common/kv/items/item.h"
#include "common/kv/program.h"
#include "common/store/sharded_store.h"
#include "common/store/store.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_scan)

namespace {

std::string key(std::uint64_t number) {
  return "key" + std::to_string(number);
}

/// One page, its keys counted in `seen`; where the next one begins.
template <typename AnyStore>
std::uint64_t walk_on(AnyStore& store, const Scan& scan, std::map<std::string, int>& seen) {
  Reply reply;
  store.apply(command_of(scan), reply);
  BOOST_REQUIRE((reply.status == Status::ok));
  const std::optional<ScanPage> page = page_of(reply.value);
  BOOST_REQUIRE(page.has_value());
  BOOST_TEST(page->items == store.size());
  BOOST_TEST(page->store_bytes == store.memory_bytes());
  for (const ByteView found : page->keys) {
    ++seen[std::string{found}];
  }
  return page->next;
}

template <typename AnyStore>
std::map<std::string, int> walk(AnyStore& store, Scan scan = {}) {
  std::map<std::string, int> seen;
  int pages = 0;
  do {
    scan.from = walk_on(store, scan, seen);
    BOOST_REQUIRE(scan.from < std::uint64_t{1} << 53);
    BOOST_REQUIRE(++pages < 100'000);
  } while (scan.from != 0);
  return seen;
}

template <typename AnyStore>
void gives_each_key_once(AnyStore& store) {
  constexpr std::uint64_t keys = 5'000;
  for (std::uint64_t i = 0; i < keys; ++i) {
    Reply reply;
    store.apply({.verb = Verb::put, .key = key(i), .value = "v"}, reply);
  }
  for (const std::uint64_t most : {1U, 10U, 1'000U, 1'000'000U}) {
    const auto seen = walk(store, {.keys_max = most});
    BOOST_TEST(seen.size() == keys);
    BOOST_TEST(std::ranges::all_of(seen, [](const auto& each) { return each.second == 1; }));
  }
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_walk_gives_each_key_once) {
  Store store;
  gives_each_key_once(store);
}

BOOST_AUTO_TEST_CASE(a_walk_over_several_stores_gives_each_key_once) {
  ShardedStore store{16};
  gives_each_key_once(store);
}

BOOST_AUTO_TEST_CASE(a_page_takes_keys_from_as_many_shards_as_it_needs) {
  ShardedStore store;
  store.set_clock([] { return std::uint64_t{1'000'000}; });
  Reply reply;
  for (std::uint64_t i = 0; i < 500; ++i) {
    store.apply({.verb = Verb::put, .key = key(i), .value = "v"}, reply);
  }
  std::map<std::string, int> seen;
  Scan scan{.keys_max = 100};
  for (std::size_t page = 1; page <= 5; ++page) {
    scan.from = walk_on(store, scan, seen);
    BOOST_TEST(seen.size() == 100 * page);
  }
  BOOST_TEST(scan.from == 0U);
  store.apply(prefix_page_command("key1", 0), reply);
  BOOST_TEST(key_page_of(reply, "key1").keys.size() == 111U);
  BOOST_TEST(key_page_of(reply, "key1").next == 0U);
}

BOOST_AUTO_TEST_CASE(pages_of_any_size_list_the_keys_in_the_order_of_their_hashes) {
  Store store;
  std::map<std::uint64_t, std::string> all;
  std::map<std::uint64_t, std::string> hashes;
  for (std::uint64_t i = 0; i < 5'000; ++i) {
    const bool is_hash = i % 50 == 0;  // so rare that a page must search beyond its first range
    store.put(key(i), stored({.value = "v", .kind = is_hash ? ItemKind::hash : ItemKind::string}));
    const std::uint64_t hash = store.table().hashed(key(i)).hash;
    all[hash] = key(i);
    if (is_hash) {
      hashes[hash] = key(i);
    }
  }
  for (const std::uint64_t most : {1U, 10U, 256U, 1'000U}) {
    for (const auto& [kind, expected] : {std::pair{std::optional<ItemKind>{}, all},
                                         std::pair{std::optional{ItemKind::hash}, hashes}}) {
      Bytes listed;
      Scan scan{.keys_max = most, .kind = kind};
      do {
        Bytes page;
        scan.from = store.scan(scan, page);
        listed += page;
      } while (scan.from != 0);
      Bytes in_order;
      for (const auto& [hash, name] : expected) {
        write_string(in_order, name);
      }
      BOOST_TEST((listed == in_order), most);
    }
  }
}

BOOST_AUTO_TEST_CASE(an_empty_store_has_one_empty_page) {
  Store store;
  std::map<std::string, int> seen;
  BOOST_TEST(walk_on(store, {}, seen) == 0U);
  BOOST_TEST(seen.empty());
}

BOOST_AUTO_TEST_CASE(a_scan_of_no_keys_counts_the_items) {
  Store store;
  store.put("a", "1");
  std::map<std::string, int> seen;
  BOOST_TEST(walk_on(store, {.keys_max = 0}, seen) == 0U);
  BOOST_TEST(seen.empty());
}

BOOST_AUTO_TEST_CASE(what_stays_is_found_whatever_comes_and_goes_meanwhile) {
  Store store;
  Random random{7};
  constexpr std::uint64_t staying = 2'000;
  for (std::uint64_t i = 0; i < staying; ++i) {
    store.put(key(i), "v");
  }
  std::map<std::string, int> seen;
  Scan scan{.keys_max = 20};
  std::uint64_t others = staying;
  do {
    scan.from = walk_on(store, scan, seen);
    for (int i = 0; i < 200; ++i) {  // subtables split, and join again
      if (seen.size() < staying / 2) {
        store.put(key(others++), "v");
      } else if (others > staying) {
        store.erase(key(--others));
      }
    }
  } while (scan.from != 0);
  for (std::uint64_t i = 0; i < staying; ++i) {
    BOOST_REQUIRE(seen.contains(key(i)));
  }
}

BOOST_AUTO_TEST_CASE(a_walk_may_ask_for_what_is_over) {
  Store store;
  for (std::uint64_t i = 0; i < 30'000; ++i) {
    store.put(key(i), i % 1'000 == 0 ? stored({.value = "v", .ends_ms = i + 1}) : "v");
  }
  const auto seen = walk(store, {.keys_max = 100, .which = Scan::Which::over, .now_ms = 10'001});
  BOOST_TEST(seen.size() == 11U);
  BOOST_TEST(seen.contains(key(10'000)));
  const auto others = walk(store, {.keys_max = 100, .which = Scan::Which::alive, .now_ms = 10'001});
  BOOST_TEST(others.size() == store.size() - seen.size());
}

BOOST_AUTO_TEST_CASE(any_position_may_be_asked_for) {
  Store store;
  store.put("a", "1");
  for (const std::uint64_t from : {scan_position_mask, scan_position_mask + 1, UINT64_MAX}) {
    std::map<std::string, int> seen;
    BOOST_TEST(walk_on(store, {.from = from}, seen) == 0U);
  }
}

BOOST_AUTO_TEST_CASE(what_is_no_scan_is_refused) {
  Store store;
  BOOST_TEST((store.apply({.verb = Verb::scan}).status == Status::bad_request));
  ShardedStore stores;
  Reply reply;
  stores.apply({.verb = Verb::scan}, reply);
  BOOST_TEST((reply.status == Status::bad_request));
  BOOST_TEST(!page_of("\x01").has_value());
  BOOST_TEST(!page_of("\x01\x01\x05"
                      "abc")
                  .has_value());
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
