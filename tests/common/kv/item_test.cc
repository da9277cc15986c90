#include "common/kv/items/item.h"

#include <string>

#include <boost/test/unit_test.hpp>

#include "common/store/sessions.h"
#include "common/store/store.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_item)

BOOST_AUTO_TEST_CASE(a_value_with_nothing_beside_it_stands_as_it_is) {
  for (const std::string value : {"", "v", "\n", "\nv"}) {
    BOOST_TEST(stored({.value = value}) == value);
    BOOST_TEST((item_of(value) == Item{.value = value}));
  }
}

BOOST_AUTO_TEST_CASE(what_stands_beside_a_value_comes_back) {
  for (const std::uint64_t ends_ms : {std::uint64_t{0}, std::uint64_t{1}, UINT64_MAX}) {
    for (const std::uint32_t flags : {0U, 7U, UINT32_MAX}) {
      for (const ItemKind kind :
           {ItemKind::string, ItemKind::hash, ItemKind::set, ItemKind::sorted_set}) {
        const Item item{.value = "value", .ends_ms = ends_ms, .flags = flags, .kind = kind};
        const Bytes bytes = stored(item);
        BOOST_TEST((item_of(bytes) == item));
        BOOST_TEST(bytes.size() <= item.value.size() + head_bytes_max);
      }
    }
  }
}

BOOST_AUTO_TEST_CASE(a_value_that_begins_as_a_head_comes_back) {
  const Bytes tricky = stored({.value = "v", .ends_ms = 5});
  BOOST_TEST((item_of(stored({.value = tricky})) == Item{.value = tricky}));
}

BOOST_AUTO_TEST_CASE(a_damaged_head_is_a_value) {
  const Bytes whole = stored({.value = "", .ends_ms = 1'000'000, .flags = 1'000'000});
  for (std::size_t bytes = 0; bytes < whole.size(); ++bytes) {
    const ByteView cut = ByteView{whole}.substr(0, bytes);
    BOOST_TEST((item_of(cut) == Item{.value = cut}));
  }
}

BOOST_AUTO_TEST_CASE(an_item_is_over_from_its_end_on) {
  const Item item{.value = "", .ends_ms = 10};
  BOOST_TEST(!item.is_over(9));
  BOOST_TEST(item.is_over(10));
  BOOST_TEST(!Item{}.is_over(UINT64_MAX));
}

BOOST_AUTO_TEST_CASE(a_comparison_without_a_head_is_of_the_value_alone) {
  const Bytes lasting = stored({.value = "v", .ends_ms = 5});
  BOOST_TEST(matches("v", "v"));
  BOOST_TEST(matches(lasting, "v"));
  BOOST_TEST(!matches(lasting, "w"));
  BOOST_TEST(!matches("v", ""));
}

BOOST_AUTO_TEST_CASE(a_comparison_with_a_head_is_of_the_whole_item) {
  const Bytes until_5 = stored({.value = "v", .ends_ms = 5});
  BOOST_TEST(matches(until_5, until_5));
  BOOST_TEST(!matches(until_5, stored({.value = "v", .ends_ms = 6})));
  BOOST_TEST(!matches(until_5, stored({.value = "v"}, Head::always)));
  BOOST_TEST(matches("v", stored({.value = "v"}, Head::always)));
  BOOST_TEST(!matches("v", until_5));
}

BOOST_AUTO_TEST_CASE(no_value_is_equal_to_a_hash) {
  const Bytes hash = stored({.value = "v", .kind = ItemKind::hash});
  BOOST_TEST(matches(hash, hash));
  BOOST_TEST(!matches(hash, "v"));
  BOOST_TEST(!matches(hash, stored({.value = "v"}, Head::always)));
  BOOST_TEST(!matches("v", hash));
}

BOOST_AUTO_TEST_CASE(a_request_that_comes_again_later_is_the_same) {
  Command command{.verb = Verb::put, .key = "k", .value = stored({.value = "v", .ends_ms = 5})};
  const std::uint32_t first = fingerprint_of(command);
  command.value = stored({.value = "v", .ends_ms = 6});
  BOOST_TEST(fingerprint_of(command) == first);
  command.value = stored({.value = "w", .ends_ms = 6});
  BOOST_TEST(fingerprint_of(command) != first);
}

BOOST_AUTO_TEST_CASE(a_stores_comparisons_pass_over_heads) {
  Store store;
  store.put("k", stored({.value = "v", .ends_ms = 5}));
  BOOST_TEST((store.compare_and_set("k", "w", "x") == Status::conflict));
  BOOST_TEST((store.compare_and_set("k", "v", "x") == Status::ok));
  BOOST_TEST((store.get("k") == "x"));
}

BOOST_AUTO_TEST_CASE(a_head_does_not_count_to_a_values_length) {
  const std::string longest(value_bytes_max, 'v');
  Command command{.verb = Verb::put, .key = "k", .value = stored({.value = longest, .ends_ms = 5})};
  Store store;
  BOOST_TEST((store.apply(command).status == Status::ok));
  command.value = stored({.value = longest + 'v', .ends_ms = 5});
  BOOST_TEST((store.apply(command).status == Status::bad_request));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
