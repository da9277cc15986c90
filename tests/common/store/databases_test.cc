// What commands about all keys of one database cost, and what they leave alone.
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/core/varint.h"
#include "common/kv/program.h"
#include "common/store/store.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_databases)

namespace {

constexpr std::uint64_t many = 20'000;
constexpr std::uint64_t end_ms = 2'000;

/// Three lasting keys in database `small`, and many that expire in database `large`.
void fill(Store& store, unsigned small, unsigned large) {
  for (const char* key : {"a", "b", "c"}) {
    store.put(item_key(small, key), "v");
  }
  for (std::uint64_t i = 0; i < many; ++i) {
    store.put(item_key(large, std::to_string(i)), stored({.value = "v", .ends_ms = end_ms}));
  }
}

Reply ask(Store& store, Verb verb, unsigned database, std::vector<ByteView> words, Stamp stamp) {
  Bytes request;
  begin_request(request, {.database = database});
  append_words(request, words);
  Bytes requests;
  write_string(requests, request);
  Command command{.verb = verb, .stamp = stamp};
  append_program(command.value, {.requests = requests});
  Reply reply;
  store.apply(command, reply);
  reply.value = Bytes{program_reply_of(reply.value).value_or(ProgramReply{}).answers};
  return reply;
}

}  // namespace

BOOST_AUTO_TEST_CASE(from_level_2_on_a_list_passes_only_its_own_database) {
  for (const unsigned small : {0U, 7U}) {
    Store store;
    fill(store, small, 7 - small);
    for (const std::uint64_t keys_max : {std::uint64_t{0}, std::uint64_t{10}, Scan::every_key}) {
      const Scan scan{
          .keys_max = keys_max, .which = Scan::Which::alive, .now_ms = end_ms, .database = small};
      commands::Budget first{1};
      commands::Budget second{2};
      Listing of_first;
      Listing of_second;
      store.list(scan, first, of_first);
      store.list(scan, second, of_second);
      BOOST_TEST(5 * second.work() < first.work());
      BOOST_TEST(of_second.next == 0U);
      BOOST_TEST(of_second.items + of_second.keys.size() / 2 == 3U);
    }
  }
}

BOOST_AUTO_TEST_CASE(a_list_after_a_mass_expiry_erases_only_a_few_and_nothing_returns) {
  Store store;
  fill(store, 1, 0);
  const Stamp late{.now_ms = end_ms, .feature_level = 2};
  BOOST_TEST(ask(store, Verb::view, 1, {"DBSIZE"}, late).value == ":3\r\n");
  BOOST_TEST((ask(store, Verb::view, 0, {"DBSIZE"}, late).status == Status::aborted));
  BOOST_TEST(ask(store, Verb::update, 0, {"DBSIZE"}, late).value == ":0\r\n");
  BOOST_TEST(store.size() > many - 2'000);
  const Stamp early{.now_ms = end_ms - 500, .feature_level = 2};
  BOOST_TEST(ask(store, Verb::update, 0, {"EXISTS", "1", "2", "3"}, early).value == ":0\r\n");

  BOOST_TEST(ask(store, Verb::update, 1, {"DBSIZE"}, {.now_ms = end_ms}).value == ":3\r\n");
  BOOST_TEST(store.size() == 3U);  // the first level erases them all
}

BOOST_AUTO_TEST_CASE(from_level_2_on_an_expiry_that_nobody_has_seen_breaks_no_guard) {
  const auto commits = [](FeatureLevel level, bool is_seen) {
    Store store;
    store.put("k", stored({.value = "v", .ends_ms = end_ms}));
    Command command{.verb = Verb::update, .stamp = {.now_ms = end_ms, .feature_level = level}};
    append_program(command.value,
                   {.is_guarded = true,
                    .questions = {{Question::Kind::key, "k", store.find("k").version()}},
                    .changes = {.writes = {{"other", "1"}}},
                    .run_ms = end_ms - 1});
    if (is_seen) {
      ask(store, Verb::update, 0, {"DBSIZE"}, command.stamp);
    }
    store.apply(command);
    return store.get("other").has_value();
  };
  BOOST_TEST(commits(2, false));
  BOOST_TEST(!commits(2, true));
  BOOST_TEST(!commits(1, false));
}

BOOST_AUTO_TEST_CASE(a_flush_leaves_the_subtables_of_other_databases_alone) {
  Store store;
  fill(store, 1, 0);
  store.begin_snapshot();  // it gets a copy of each subtable that is touched
  const std::size_t before = store.memory_bytes();
  BOOST_TEST(ask(store, Verb::update, 1, {"FLUSHDB"}, {.now_ms = 1'000}).value == "+OK\r\n");
  BOOST_TEST(store.size() == many);
  BOOST_TEST(store.memory_bytes() < before + before / 10);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
