#include "common/store/views/store_view.h"

#include <atomic>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <thread>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "common/core/varint.h"
#include "common/kv/program.h"
#include "common/store/store.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_store_view)

namespace {

std::shared_ptr<StoreView> view_of(Store& store) {
  Command command{.verb = Verb::view, .stamp = {.now_ms = 1'000, .feature_level = 2}};
  append_program(command.value, {.is_guarded = true, .wants_view = true});
  Reply reply;
  store.read(command, reply);
  BOOST_REQUIRE(reply.view);
  return reply.view;
}

std::optional<Bytes> value_in(const StoreView& view, ByteView key) {
  return view.find(key).value_or(StoreView::Entry{.stored = "(lost)"}).stored;
}

/// By pages, or all at once.
std::multiset<Bytes> keys_in(const StoreView& view, std::uint64_t keys_max) {
  std::multiset<Bytes> keys;
  Scan scan{.keys_max = keys_max};
  do {
    commands::Budget budget;
    Listing listing;
    BOOST_REQUIRE(view.list(scan, budget, listing));
    for (ByteView rest = listing.keys; const std::optional<ByteView> key = read_string(rest);) {
      keys.emplace(*key);
    }
    scan.from = listing.next;
  } while (scan.from != 0);
  return keys;
}

using Model = std::map<Bytes, Bytes>;
constexpr std::uint64_t key_count = 3'000;

void shows(const StoreView& view, const Model& model) {
  std::multiset<Bytes> keys;
  std::size_t wrong = 0;
  for (std::uint64_t i = 0; i < key_count; ++i) {
    const Bytes key = std::to_string(i);
    const auto wanted = model.find(key);
    wrong += value_in(view, key) !=
                     (wanted == model.end() ? std::nullopt : std::optional{wanted->second})
                 ? 1
                 : 0;
    if (wanted != model.end()) {
      keys.insert(key);
    }
  }
  BOOST_TEST(wrong == 0U);
  BOOST_TEST((keys_in(view, 500) == keys));
  BOOST_TEST((keys_in(view, Scan::every_key) == keys));
  commands::Budget budget;
  Listing count;
  BOOST_REQUIRE(view.list({.keys_max = 0}, budget, count));
  BOOST_TEST(count.items == keys.size());
}

}  // namespace

BOOST_AUTO_TEST_CASE(each_view_shows_its_own_moment_through_writes_erasures_and_flushes) {
  Random random{1};
  Store store;
  Model model;
  std::vector<std::pair<std::shared_ptr<StoreView>, Model>> views;
  for (int round = 0; round < 12; ++round) {
    const double erases = round % 3 == 2 ? 0.9 : 0.1;  // so that subtables split and merge
    for (int i = 0; i < 4'000; ++i) {
      const Bytes key = std::to_string(random.below(key_count));
      if (random.chance(erases)) {
        store.erase(key);
        model.erase(key);
      } else {
        store.put(key, model[key] = std::to_string(random.next()));
      }
    }
    if (round == 7) {
      store.commit({.flushed = 1});
      model.clear();
    }
    views.emplace_back(view_of(store), model);
    if (views.size() > 3) {
      const auto closed = views.begin() + static_cast<std::ptrdiff_t>(random.below(3));
      shows(*closed->first, closed->second);
      views.erase(closed);
    }
  }
}

BOOST_AUTO_TEST_CASE(a_view_is_lost_with_its_store_and_when_too_much_changes) {
  auto store = std::make_unique<Store>();
  const std::size_t values = UndoLog::bytes_max / value_bytes_max;
  const Bytes value(value_bytes_max, 'v');
  for (std::size_t i = 0; i < values; ++i) {
    store->put(std::to_string(i), value);
  }
  const auto old = view_of(*store);
  for (std::size_t i = 0; i < values - 1; ++i) {
    store->erase(std::to_string(i));
  }
  BOOST_TEST((value_in(*old, "0") == value));
  const auto young = view_of(*store);
  store->erase(std::to_string(values - 1));
  BOOST_TEST(!old->find("0"));
  BOOST_TEST((value_in(*young, std::to_string(values - 1)) == value));

  store->clear();
  BOOST_TEST(!young->find("0"));
  const auto last = view_of(*store);
  store.reset();
  BOOST_TEST(!last->find("0"));
}

BOOST_AUTO_TEST_CASE(another_thread_reads_a_view_while_the_store_changes) {
  Store store;
  for (int round = 0; round < 20; ++round) {
    store.put("a", std::to_string(round));
    std::atomic<bool> has_ended{false};
    int wrong = 0;
    std::thread reader{[&, view = view_of(store)]() mutable {
      for (int i = 0; i < 500; ++i) {
        wrong += value_in(*view, "a") != std::to_string(round) || value_in(*view, "b") ? 1 : 0;
      }
      view.reset();
      has_ended = true;
    }};
    for (std::uint64_t i = 0; !has_ended; ++i) {
      store.put("a", "later");
      store.put("b", "later");
      store.put(std::to_string(i % key_count), "so that it splits");
    }
    reader.join();
    store.erase("b");
    BOOST_TEST(wrong == 0);
  }
}

BOOST_AUTO_TEST_CASE(a_list_pays_only_for_the_changes_that_it_passes) {
  Store store;
  const auto view = view_of(store);
  const auto work_of = [&view](const Scan& scan) {
    commands::Budget budget;
    Listing listing;
    BOOST_TEST((view->list(scan, budget, listing) && listing.keys.empty() && listing.items == 0));
    return budget.work();
  };
  const std::uint64_t undisturbed = work_of({.keys_max = 0});
  for (std::uint64_t i = 0; i < key_count; ++i) {
    store.put(item_key(1, std::to_string(i)), "v");
  }
  BOOST_TEST(work_of({.keys_max = 0}) == undisturbed);
  BOOST_TEST(4 * work_of({.database = 1}) < work_of({.keys_max = Scan::every_key, .database = 1}));
}

BOOST_AUTO_TEST_CASE(only_undecided_keys_are_in_doubt) {
  Store store;
  const auto view = view_of(store);
  BOOST_TEST(!view->is_undecided({}));
  view->set_undecided({"b", "a"});
  BOOST_TEST((view->is_undecided("a") && view->is_undecided({}) && !view->is_undecided("c")));
  view->set_undecided({"b", ""});
  BOOST_TEST(view->is_undecided("c"));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
