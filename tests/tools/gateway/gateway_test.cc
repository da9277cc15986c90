// A gateway's calls, limits and failures, one at a time.
#include "tools/gateway/gateway.h"

#include <set>

#include <boost/test/unit_test.hpp>

#include "tests/tools/gateway/gateway_world.h"

namespace kv::etcd {
BOOST_FIXTURE_TEST_SUITE(gateway_calls, GatewayWorld)

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

Command put(const std::string& key, const std::string& value, std::uint64_t id = 0) {
  return {.verb = Verb::put, .origin = {id == 0 ? "" : "c", id}, .key = key, .value = value};
}

/// `command` with so many names, each with a value of that size if it is not 0.
Words with_many(Words command, int count, std::size_t value_bytes = 0) {
  for (int i = 0; i < count; ++i) {
    command.push_back("name" + std::to_string(i));
    command.resize(command.size() + (value_bytes > 0 ? 1 : 0), std::string(value_bytes, 'v'));
  }
  return command;
}

}  // namespace

BOOST_AUTO_TEST_CASE(get_put_delete_and_cas_are_one_call_each_also_with_an_id) {
  std::uint64_t id = 0;
  for (const char* const client : {"", "c"}) {
    for (const auto& [verb, expected, status] : {std::tuple{Verb::get, "", Status::not_found},
                                                 {Verb::erase, "", Status::not_found},
                                                 {Verb::compare_and_set, "v", Status::not_found},
                                                 {Verb::put, "", Status::ok},
                                                 {Verb::compare_and_set, "other", Status::conflict},
                                                 {Verb::compare_and_set, "v", Status::ok},
                                                 {Verb::get, "", Status::ok},
                                                 {Verb::erase, "", Status::ok}}) {
      const Command command{
          .verb = verb, .origin = {client, ++id}, .key = "k", .value = "v", .expected = expected};
      BOOST_TEST((ask(command).status == status), id);
      BOOST_TEST(etcd.txns == id);
    }
  }
}

BOOST_AUTO_TEST_CASE(another_gateway_gives_a_retry_the_first_answer_and_does_not_execute_it) {
  Command first = put("k", "first", 1);
  first.wants_revision = true;
  const Reply answer = ask(first);
  ask(put("k", "second"));
  Gateway other{etcd, "/q/", timeout};
  Reply again;
  other.submit(first, [&again](const Reply& reply) { again = reply; });
  etcd.run();
  BOOST_TEST((again == answer && answer.revision == 2));
  BOOST_TEST(ask({.key = "k"}).value == "second");
  BOOST_TEST(ask(put("k", "third", 1)).why == "this ID was used for another request");
}

BOOST_AUTO_TEST_CASE(outcomes_and_expired_items_leave_etcd_with_their_leases) {
  ask(put("kept", "v", 1));
  say(with_many({"hset", "paged"}, 40, 200));
  BOOST_TEST(etcd.keys("/q/pages/").size() > 1U);
  BOOST_TEST(say({"expire", "paged", "5"}) == ":1\r\n");
  BOOST_TEST(say({"hset", "paged", "more", "v"}) == ":1\r\n");
  etcd.pass(milliseconds{Outcome::kept_ms - 1000});
  BOOST_TEST(etcd.keys("/q/requests/").size() == 1U);
  BOOST_TEST(etcd.keys("/q/pages/").empty());
  etcd.pass(seconds{7});
  BOOST_TEST(etcd.keys("/q/requests/").empty());
  BOOST_TEST(etcd.keys("/q/items/").size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_put_over_a_large_hash_leaves_no_page) {
  say(with_many({"hset", "paged"}, 40, 200));
  ask(put("paged", "v"));
  BOOST_TEST(etcd.keys("/q/pages/").empty());
}

BOOST_AUTO_TEST_CASE(a_lease_that_somebody_has_revoked_is_granted_again) {
  ask(put("k", "v", 1));
  etcd.revoke_all_leases();
  BOOST_TEST((ask(put("k", "v", 2)).status == Status::ok));
}

BOOST_AUTO_TEST_CASE(what_it_cannot_do_exactly_is_refused_by_name_and_changes_nothing) {
  const auto is_refused = [this](const Command& command, const std::string& name) {
    const Reply reply = ask(command);
    BOOST_TEST((reply.status == Status::bad_request && reply.why.contains(name)),
               name << ": " << reply.why);
  };
  is_refused(redis({{"set", "k", "v", "px", "1500"}}), "expiry to the millisecond");
  is_refused({.verb = Verb::put, .key = "k", .lives_ms = 1}, "expiry to the millisecond");
  is_refused(redis({{"set", "k", "v"}, {"revision", "k"}}), "revision");
  is_refused(redis({with_many({"mset"}, 129, 1)}), "too many operations");
  is_refused(redis({with_many({"mset"}, 2, value_bytes_max)}), "too large");
  BOOST_TEST(etcd.keys("/").empty());
  BOOST_TEST(say(with_many({"mset"}, 128, 1)) == "+OK\r\n");
  BOOST_TEST(say(with_many({"del"}, 127)) == ":127\r\n");
}

BOOST_AUTO_TEST_CASE(a_point_in_time_may_have_milliseconds) {
  const std::string end = std::to_string(etcd.wall_ms() + 1500);
  BOOST_TEST(say({"set", "k", "1", "pxat", end}) == "+OK\r\n");
  BOOST_TEST(say({"incr", "k"}) == ":2\r\n");
  BOOST_TEST(say({"pttl", "k"}) == ":1500\r\n");
}

BOOST_AUTO_TEST_CASE(a_read_erases_any_number_of_expired_items) {
  for (int i = 0; i < 200; ++i) {
    say({"set", "name" + std::to_string(i), "v", "ex", i < 150 ? "1" : "100"});
  }
  etcd.pass(milliseconds{1001});
  BOOST_TEST(answer_in(ask(as_read(redis({with_many({"exists"}, 300)})))) == ":50\r\n");
  BOOST_TEST(etcd.keys("/q/items/").size() == 50U);
}

BOOST_AUTO_TEST_CASE(a_list_conflicts_with_a_write_over_an_expired_item) {
  say({"set", "k", "v", "ex", "1"});
  etcd.pass(seconds{2});
  BOOST_REQUIRE(etcd.keys("/q/items/").size() == 1U);
  const std::uint64_t its_read = etcd.txns + 1;
  etcd.on_txn = [&] {
    if (etcd.txns == its_read) {
      etcd.txn({.then = {put_op(Layout{"/q/"}.key_of("k"), "new")}}, timeout,
               [](const Response&) {});
    }
  };
  BOOST_TEST(answer_in(ask(redis({{"dbsize"}, {"set", "x", "1"}}))) == "*2\r\n:1\r\n+OK\r\n");
}

BOOST_AUTO_TEST_CASE(a_pipeline_is_split_before_it_burdens_other_commands) {
  std::vector<Words> expiring;
  for (int i = 0; i < 100; ++i) {
    expiring.push_back({"setex", std::to_string(i), "100", "v"});
  }
  BOOST_TEST((ask(pipeline(expiring)).status == Status::bad_request));
  expiring.resize(50);
  BOOST_TEST((ask(pipeline(expiring)).status == Status::ok));
  BOOST_TEST(etcd.keys(Layout{"/q/"}.last_cell()).empty());
  BOOST_TEST((ask(pipeline({{"dbsize"}, {"set", "k", "v"}})).status == Status::bad_request));
}

BOOST_AUTO_TEST_CASE(an_increment_is_not_starved_by_sets_of_its_key) {
  etcd.delay_max = milliseconds{5};
  bool has_counted = false;
  const std::function<void()> set_again = [&] {
    gateway.submit(redis({{"set", "hot", "1"}}), [&](const Reply&) {
      if (!has_counted) {
        etcd.after({}, set_again);
      }
    });
  };
  for (int client = 0; client < 20; ++client) {
    set_again();
  }
  BOOST_TEST(say({"incr", "hot"}) == ":2\r\n");
  BOOST_TEST(gateway.conflicts() < 20U);
  has_counted = true;
  etcd.run();
}

BOOST_AUTO_TEST_CASE(a_watch_notices_a_key_that_came_and_went_even_during_the_exec) {
  const auto watch = [this] {
    const Revision revision = ask({.key = "k", .wants_revision = true}).revision;
    return redis({{"incr", "done"}}, {{"k", Found{std::nullopt, revision}.version()}});
  };
  BOOST_TEST(answer_in(ask(watch())) == "*1\r\n:1\r\n");
  for (const Words& end : {Words{"del", "k"}, {"flushall"}, {"expire", "k", "1"}}) {
    const Command exec = watch();
    say({"set", "k", "v"});
    say(end);
    etcd.pass(seconds{5});
    BOOST_TEST(answer_in(ask(exec)) == "*-1\r\n", end.front());
  }
  const Command exec = watch();
  const Layout layout{"/q/"};
  const std::uint64_t its_read = etcd.txns + 1;
  etcd.on_txn = [&] {
    if (etcd.txns == its_read) {
      etcd.txn({.then = {put_op(layout.cell_of("k"), {})}}, timeout, [](const Response&) {});
    }
  };
  BOOST_TEST(answer_in(ask(exec)) == "*-1\r\n");
}

BOOST_AUTO_TEST_CASE(lists_of_keys_come_in_pages_from_one_revision) {
  constexpr int count = static_cast<int>(ReadItems::listed_keys_max) + 100;
  const Layout layout{"/q/"};
  for (int first = 0; first < count; first += 100) {
    Txn txn;
    for (int i = first; i < first + 100; ++i) {
      txn.then.push_back(put_op(layout.key_of("k" + std::to_string(i)), "v"));
    }
    etcd.txn(txn, timeout, [](const Response&) {});
  }
  etcd.run();
  std::set<std::string> scanned;
  for (std::uint64_t from = 0, pages = 0; pages == 0 || from != 0; ++pages) {
    const KeyPage page = key_page_of(ask(key_page_command(from)), "");
    BOOST_REQUIRE(page.keys.size() <= scan_keys_max && pages < 7);
    for (const std::string& key : page.keys) {
      BOOST_REQUIRE(scanned.insert(key).second);
    }
    from = page.next;
  }
  BOOST_TEST(scanned.size() == std::size_t{count});
  const std::uint64_t first_page = etcd.txns + 1;
  etcd.on_txn = [&] {
    if (etcd.txns == first_page) {
      etcd.txn({.then = {erase_op(layout.items_of(0))}}, timeout, [](const Response&) {});
    }
  };
  BOOST_TEST(say({"dbsize"}) == ":" + std::to_string(count) + "\r\n");
}

BOOST_AUTO_TEST_CASE(a_read_starts_again_if_its_revision_is_compacted) {
  say(with_many({"hset", "paged"}, 40, 200));
  const std::string whole = say({"hgetall", "paged"});
  const std::uint64_t first_read = etcd.txns + 1;
  etcd.on_txn = [&] {
    if (etcd.txns == first_read) {
      etcd.txn({.then = {put_op("other", "v")}}, timeout, [&](const Response&) {});
    }
    etcd.compact();
  };
  BOOST_TEST(say({"hgetall", "paged"}) == whole);
  BOOST_TEST(etcd.txns == first_read + 4);
}

BOOST_AUTO_TEST_CASE(pipelined_writes_to_one_key_keep_their_order) {
  etcd.delay_max = milliseconds{5};
  std::vector<Status> statuses;
  for (int i = 0; i < 30; ++i) {
    const Command next{.verb = i == 0 ? Verb::put : Verb::compare_and_set,
                       .key = "k",
                       .value = std::to_string(i),
                       .expected = std::to_string(i - 1)};
    gateway.submit(next, [&](const Reply& reply) { statuses.push_back(reply.status); });
  }
  etcd.run();
  BOOST_TEST((statuses == std::vector(30, Status::ok)));
}

BOOST_AUTO_TEST_CASE(concurrent_requests_share_calls_and_each_gets_its_own_answer) {
  std::vector<Reply> replies(300);
  for (const Verb verb : {Verb::put, Verb::compare_and_set, Verb::get, Verb::erase}) {
    const std::uint64_t before = etcd.txns;
    for (std::size_t i = 0; i < replies.size(); ++i) {
      const std::string name = std::to_string(i);
      gateway.submit({.verb = verb, .key = name, .value = name, .expected = i % 2 == 0 ? name : ""},
                     [&reply = replies[i]](const Reply& own) { reply = own; });
    }
    etcd.run();
    BOOST_TEST(etcd.txns - before < 20U);
    for (std::size_t i = 0; i < replies.size(); ++i) {
      const bool differs = verb == Verb::compare_and_set && i % 2 == 1;
      BOOST_REQUIRE((replies[i] == Reply{.status = differs ? Status::conflict : Status::ok,
                                         .value = verb == Verb::get ? std::to_string(i) : ""}));
    }
  }
}

BOOST_AUTO_TEST_CASE(transactions_that_read_what_another_writes_share_no_call) {
  SharedCalls calls{etcd};
  int succeeded = 0;
  const auto put_if_absent = [&](const KeyRange& read, const Bytes& written) {
    calls.txn({.ifs = {{.keys = read}}, .then = {put_op(written, "v")}}, timeout,
              [&succeeded](const Response& response) { succeeded += response.result.succeeded; });
  };
  put_if_absent({"first"}, "first");  // the others wait for it
  put_if_absent({"a"}, "b");
  put_if_absent({"b"}, "c");
  put_if_absent({"a0", "b0"}, "d");
  put_if_absent({"x"}, "y");
  etcd.run();
  BOOST_TEST(succeeded == 3);
}

BOOST_AUTO_TEST_CASE(transactions_with_different_deadlines_share_no_call) {
  SharedCalls calls{etcd};
  for (const auto& [key, limit_s] : {std::pair{"first", 4}, {"a", 1}, {"b", 4}, {"c", 1}}) {
    calls.txn({.then = {put_op(key, "v")}}, seconds{limit_s}, [](const Response&) {});
  }
  etcd.run();
  BOOST_TEST(etcd.txns == 3U);
}

BOOST_AUTO_TEST_CASE(open_commands_hold_a_limited_amount_of_what_they_have_read) {
  Gateway small{etcd, "/q/", timeout, /*read_bytes_max=*/25'000};
  for (const char* const key : {"a", "b", "c"}) {
    ask(put(key, std::string(10'000, 'v')));
  }
  std::multiset<Status> statuses;
  const auto append_to = [&](const char* key) {
    small.submit(redis({{"append", key, "!"}}),
                 [&statuses](const Reply& reply) { statuses.insert(reply.status); });
  };
  for (const char* const key : {"first", "a", "b", "c"}) {  // the last three share a read
    append_to(key);
  }
  etcd.run();
  BOOST_TEST((statuses.count(Status::ok) == 3 && statuses.count(Status::unavailable) == 1));
  append_to("c");
  etcd.run();
  BOOST_TEST(statuses.count(Status::ok) == 4U);
}

BOOST_AUTO_TEST_CASE(with_a_full_quota_writes_are_not_sent_and_reads_go_on) {
  ask(put("k", "v"));
  say({"set", "expired", "v", "ex", "1"});
  etcd.pass(milliseconds{1001});
  etcd.own_health.is_full = true;
  BOOST_TEST(
      (ask(put("k", "other")) == Reply::failure(Status::unavailable, FailureReason::etcd_is_full)));
  BOOST_TEST(ask({.key = "k"}).value == "v");
  BOOST_TEST((ask({.key = "expired"}).status == Status::not_found));
}

BOOST_AUTO_TEST_CASE(a_command_that_etcd_never_answers_ends_in_time) {
  etcd.faults = 1;
  for (const Command& command : {put("k", "v"), put("k", "v", 1), Command{.key = "k"}}) {
    const Instant began = etcd.now();
    const Status status = ask(command).status;
    BOOST_TEST((status == Status::unavailable ||
                (status == Status::unknown && command.verb == Verb::put)));
    BOOST_TEST((etcd.now() - began <= timeout));
  }
  etcd.run();
  BOOST_TEST(gateway.is_idle());
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::etcd
