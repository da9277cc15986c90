#include "common/store/commands/collections/hash.h"

#include <map>
#include <set>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "common/core/varint.h"
#include "common/store/store.h"
#include "tests/common/store/commands/in_workspace.h"

namespace kv::commands {
BOOST_AUTO_TEST_SUITE(kv_hash)

namespace {

using Model = std::map<std::string, std::string>;

void set(Workspace& items, const std::string& name, const std::string& value) {
  Hash hash{items, "h"};
  hash.set(name, value);
  hash.write();
}

Model content_of(Store& store) {
  Model content;
  in_workspace(store, [&content](Workspace& items) {
    Hash hash{items, "h"};
    for (const auto& [name, value] : hash.fields()) {
      content.emplace(name, value);
    }
    BOOST_TEST(hash.size() == content.size());
  });
  return content;
}

void change_at_random(Workspace& items, Model& model, Random& random, double growth) {
  const std::string name = std::to_string(random.below(300));
  if (random.chance(0.002)) {
    model.clear();
    items.erase("h");
  } else if (random.chance(growth)) {
    model[name] = std::string(random.chance(0.01) ? 9'000 : random.below(60), 'v');
    set(items, name, model[name]);
  } else {
    Hash hash{items, "h"};
    BOOST_TEST(hash.erase(name) == (model.erase(name) > 0));
    hash.write();
  }
}

}  // namespace

BOOST_AUTO_TEST_CASE(it_is_a_map_and_leaves_no_page_behind) {
  Random random{3};
  Store store;
  Model model;
  for (int round = 0; round < 300; ++round) {
    in_workspace(store, [&](Workspace& items) {
      for (std::uint64_t i = random.below(40); i > 0; --i) {
        change_at_random(items, model, random, round / 50 % 2 == 0 ? 0.8 : 0.02);
      }
    });
    BOOST_REQUIRE((content_of(store) == model));
    BOOST_REQUIRE(store.entries() <= 1 + item_of(store.get("h").value_or("")).pages);
  }
  store.put("h", "a string");
  BOOST_TEST(store.entries() == 1U);
}

BOOST_AUTO_TEST_CASE(a_change_costs_little_even_in_a_large_hash_of_the_old_form) {
  Bytes fields;
  for (int i = 10'000; i < 20'000; ++i) {
    write_string(fields, std::to_string(i));
    write_string(fields, std::string(20, 'v'));
  }
  Store store;
  store.put("h", stored({.value = fields, .ends_ms = UINT32_MAX, .kind = ItemKind::hash}));
  in_workspace(store, [](Workspace& items) { set(items, "first", "v"); });
  BOOST_TEST(in_workspace(store, [](Workspace& items) { set(items, "next", "v"); }) < 4096U);
  BOOST_TEST(content_of(store).size() == 10'002U);
  BOOST_TEST(item_of(store.get("h").value_or("")).ends_ms == UINT32_MAX);
}

BOOST_AUTO_TEST_CASE(a_scan_gives_each_lasting_field_once_while_the_hash_grows_and_shrinks) {
  Store store;
  const std::string padding(30'000, 'v');
  std::multiset<std::string> seen;
  std::uint64_t cursor = 0;
  in_workspace(store, [](Workspace& items) {
    for (int i = 0; i < 500; ++i) {
      set(items, std::to_string(i), "v");
    }
  });
  for (int step = 0; step == 0 || cursor != 0; ++step) {
    in_workspace(store, [&](Workspace& items) {
      set(items, "padding", step % 2 == 0 ? padding : "");
      Hash::Fields found;
      cursor = Hash{items, "h"}.scan(cursor, 10, found);
      for (const auto& [name, value] : found) {
        seen.emplace(name);
      }
    });
  }
  BOOST_TEST(seen.size() == 501U);
  BOOST_TEST(std::set(seen.begin(), seen.end()).size() == 501U);
}

/// Its pages no longer split then, so each further field would cost more than the last.
BOOST_AUTO_TEST_CASE(a_refused_request_adds_no_field) {
  Store store;
  Budget budget;
  Workspace items{store, store.basis()};
  items.begin(budget);
  Hash hash{items, "h"};
  budget.refuse("enough");
  hash.set("name", "value");
  BOOST_TEST(hash.size() == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::commands
