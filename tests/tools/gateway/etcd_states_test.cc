// A gateway on an etcd that is full, corrupt, restored, or of another version.
#include <boost/test/unit_test.hpp>

#include "tests/tools/gateway/gateway_world.h"
#include "tools/gateway/write_probe.h"

namespace kv::etcd {
namespace {

struct ProbedWorld : GatewayWorld {
  /// What /healthz says after so many seconds. Each status ends the outage `why_briefly_out`.
  std::string why_after(int time_s, const std::string& why_briefly_out = {}) {
    for (int tick = 0; tick < time_s * 10; ++tick) {
      bool is_due = false;
      probe.tick();
      etcd.after(std::chrono::milliseconds{100}, [&is_due] { is_due = true; });
      const Health by_status = etcd.own_health;
      if (!why_briefly_out.empty()) {
        etcd.own_health = {.why_out = why_briefly_out, .out_since = etcd.now()};
      }
      etcd.run([&is_due] { return is_due; });
      if (!why_briefly_out.empty()) {
        etcd.own_health = by_status;
      }
    }
    return probe.health().why.value_or("");
  }
  std::string read(const Words& words) { return answer_in(ask(as_read(redis({words})))); }

  WriteProbe probe{etcd, "/q/", timeout};
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(gateway_etcd_states, ProbedWorld)

BOOST_AUTO_TEST_CASE(no_write_passes_the_quota) {
  for (const Command& write : std::vector<Command>{
           {.verb = Verb::compare_and_set, .key = "k", .value = "2", .expected = "1"},
           {.verb = Verb::compare_and_set,
            .origin = {"c", 2},
            .key = "k",
            .value = "2",
            .expected = "1"},
           {.verb = Verb::erase, .origin = {"c", 2}, .key = "absent"},
           {.verb = Verb::put, .origin = {"c", 2}, .key = "k", .value = "2"},
           redis({{"incr", "k"}})}) {
    GatewayWorld world;
    world.ask({.verb = Verb::put, .origin = {"c", 1}, .key = "k", .value = "1"});
    world.etcd.quota_bytes = world.etcd.used_bytes;
    BOOST_TEST((world.ask(write).reason == FailureReason::etcd_is_full));
    BOOST_TEST(world.etcd.used_bytes == world.etcd.quota_bytes);
  }
}

BOOST_AUTO_TEST_CASE(no_shared_call_passes_the_quota) {
  etcd.quota_bytes = 0;
  SharedCalls calls{etcd};
  for (const char* const key : {"first", "a", "b"}) {  // the last two share a call
    calls.txn({.ifs = {{.keys = {key}}}, .then = {put_op(key, "v")}}, timeout,
              [](const Response& response) {
                BOOST_TEST((response.reason == FailureReason::etcd_is_full));
              });
  }
  etcd.run();
  BOOST_TEST((etcd.txns == 2 && etcd.used_bytes == 0));
}

BOOST_AUTO_TEST_CASE(a_full_etcd_takes_deletions_and_a_watch_notices_them) {
  const Revision revision = ask({.key = "a", .wants_revision = true}).revision;
  const Command exec = redis({{"incr", "n"}}, {{"a", Found{std::nullopt, revision}.version()}});
  say({"mset", "a", "1", "b", "1", "c", "1", "d", "1"});
  say({"hset", "hash", "f", "1", "g", "1"});
  etcd.own_health.is_full = true;
  BOOST_TEST((ask({.verb = Verb::erase, .key = "a"}).status == Status::ok));
  BOOST_TEST((ask({.verb = Verb::erase, .key = "a"}).status == Status::not_found));
  BOOST_TEST(say({"del", "b", "c"}) == ":2\r\n");
  BOOST_TEST(say({"hdel", "hash", "f"}) == words_of(FailureReason::etcd_is_full));
  BOOST_TEST(say({"rename", "d", "e"}) == words_of(FailureReason::etcd_is_full));
  BOOST_TEST((ask({.verb = Verb::erase, .origin = {"c", 1}, .key = "d"}).reason ==
              FailureReason::etcd_is_full));
  etcd.own_health.is_full = false;
  BOOST_TEST(answer_in(ask(exec)) == "*-1\r\n");
  etcd.own_health.is_full = true;
  etcd.is_new = true;
  BOOST_TEST(say({"flushall"}) == words_of(FailureReason::etcd_is_full));
  etcd.is_new = false;
  BOOST_TEST(say({"flushall"}) == "+OK\r\n");
  BOOST_TEST(etcd.keys("/q/items/").empty());
}

BOOST_AUTO_TEST_CASE(a_corrupt_etcd_is_sent_no_write_and_reads_go_on) {
  say({"set", "k", "v"});
  say({"set", "expired", "v", "ex", "1"});
  etcd.pass(std::chrono::milliseconds{1001});
  etcd.own_health.is_corrupt = true;
  const std::uint64_t before = etcd.txns;
  BOOST_TEST((ask({.verb = Verb::erase, .key = "k"}) ==
              Reply{.status = Status::unavailable, .why = why_etcd_is_corrupt}));
  BOOST_TEST(etcd.txns == before);
  BOOST_TEST((ask({.key = "expired"}).status == Status::not_found));
  etcd.is_new = true;
  BOOST_TEST(read({"dbsize"}) == ":1\r\n");
}

BOOST_AUTO_TEST_CASE(health_follows_whatever_makes_writes_fail_and_the_probe_writes_nothing) {
  BOOST_TEST(!why_after(0).empty());
  BOOST_TEST(why_after(1).empty());
  etcd.quota_bytes = 0;
  BOOST_TEST(why_after(9) == words_of(FailureReason::etcd_is_full));
  etcd.quota_bytes = SIZE_MAX;
  etcd.own_health = {.is_corrupt = true};
  BOOST_TEST(why_after(9) == why_etcd_is_corrupt);
  BOOST_TEST((probe.health().offer == ServerHealth::Offer::reads));
  etcd.own_health = {.why_out = "no leader"};
  BOOST_TEST(why_after(9) == "no leader");
  etcd.own_health = {};
  BOOST_TEST(why_after(0).empty());
  etcd.answer_to_writes = {.status = Status::bad_request, .why = "permission denied"};
  BOOST_TEST(why_after(1) == "permission denied");
  etcd.answer_to_writes = {.status = Status::unavailable, .why = "too many requests"};
  BOOST_TEST(why_after(2).empty());
  BOOST_TEST(why_after(3) == "writes fail; too many requests");
  etcd.answer_to_writes = {};
  BOOST_TEST(why_after(1).empty());
  BOOST_TEST(etcd.used_bytes == 0U);
}

BOOST_AUTO_TEST_CASE(a_stalled_commit_shows_although_each_failure_takes_the_only_member_out) {
  BOOST_TEST(why_after(1).empty());
  etcd.answer_to_writes = {.status = Status::unknown, .why = "request timed out"};
  BOOST_TEST(why_after(6, "no member can serve") == "writes fail; request timed out");
}

BOOST_AUTO_TEST_CASE(it_offers_reads_if_only_writes_are_refused) {
  etcd.answer_to_writes = {.status = Status::bad_request, .why = "permission denied"};
  BOOST_TEST(why_after(1) == "permission denied");
  BOOST_TEST((probe.health().offer == ServerHealth::Offer::reads));
  etcd.refuses_reads = true;
  BOOST_TEST(why_after(1) == "permission denied");
  BOOST_TEST((probe.health().offer == ServerHealth::Offer::nothing));
}

BOOST_AUTO_TEST_CASE(a_flush_that_deletes_nothing_writes_nothing_to_a_full_etcd) {
  say({"set", "k", "v"});
  etcd.own_health.is_full = true;
  BOOST_TEST(say({"flushall"}) == "+OK\r\n");
  const std::size_t used_bytes = etcd.used_bytes;
  BOOST_TEST(say({"flushall"}) == "+OK\r\n");
  BOOST_TEST(say({"flushdb"}) == "+OK\r\n");
  BOOST_TEST(etcd.used_bytes == used_bytes);
}

BOOST_AUTO_TEST_CASE(what_was_read_from_one_cluster_is_not_committed_to_the_next) {
  say({"set", "k", "1"});
  etcd.on_txn = [this] { etcd.own_health.replacements = 1; };
  BOOST_TEST((ask(redis({{"incr", "k"}})) ==
              Reply{.status = Status::unavailable, .why = why_etcd_was_replaced}));
  BOOST_TEST(say({"incr", "k"}) == ":2\r\n");
}

BOOST_AUTO_TEST_CASE(lists_omit_expired_items_although_etcd_omits_their_leases) {
  etcd.is_new = true;
  for (int i = 0; i < 300; ++i) {
    say({"set", "brief" + std::to_string(i), "v", "ex", "1"});
  }
  say({"set", "kept", "v"});
  say({"set", "later", "v", "ex", "100"});
  etcd.pass(std::chrono::seconds{2});
  BOOST_REQUIRE(etcd.keys("/q/items/").size() == 302U);
  BOOST_TEST(read({"dbsize"}) == ":2\r\n");
  BOOST_TEST(read({"keys", "brief*"}) == "*0\r\n");
  BOOST_TEST(!read({"scan", "0", "count", "100"}).contains("brief"));
}

BOOST_AUTO_TEST_CASE(a_list_omits_an_expired_item_that_is_erased_while_its_lease_is_unknown) {
  etcd.is_new = true;
  say({"set", "brief", "v", "ex", "1"});
  etcd.pass(std::chrono::seconds{2});
  etcd.on_txn = [this] { etcd.revoke_all_leases(); };
  BOOST_TEST(read({"dbsize"}) == ":0\r\n");
}

BOOST_AUTO_TEST_CASE(a_list_of_items_without_an_expiry_fetches_no_values) {
  say({"mset", "a", "1", "b", "2"});
  for (const bool is_new : {false, true}) {
    etcd.is_new = is_new;
    BOOST_TEST(read({"dbsize"}) == ":2\r\n");
    BOOST_TEST(etcd.sent_value_bytes == 0U);
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::etcd
