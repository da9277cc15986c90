#include <string>

#include <boost/test/unit_test.hpp>

#include "tests/common/dialects/command_world.h"

namespace kv::dialects {
BOOST_AUTO_TEST_SUITE(commands_sentinel)

namespace {

struct SentinelWorld {
  SentinelWorld() {
    server.health = [this] { return health; };
  }
  std::string ask(const std::string& lines) {
    Talk<RespConversation> talk{store, server, Client{.id = 1, .reached = reached}};
    return talk.ask(lines + "\r\n");
  }
  bool says(const std::string& lines, const std::string& part) { return ask(lines).contains(part); }
  std::string named() { return ask("SENTINEL GET-MASTER-ADDR-BY-NAME quintet"); }

  WorldStore store{true};
  Server server;
  ServerHealth health;
  std::string reached = "10.0.0.1:6379";
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(a_healthy_server_names_itself_without_asking_the_store, SentinelWorld) {
  BOOST_TEST(named() == resp_request({"10.0.0.1", "6379"}));
  BOOST_TEST(says("SENTINEL masters", "$5\r\nflags\r\n$6\r\nmaster\r\n"));
  BOOST_TEST(ask("SENTINEL masters") == "*1\r\n" + ask("SENTINEL master quintet"));
  BOOST_TEST(ask("SENTINEL slaves quintet\r\nSENTINEL sentinels quintet") == "*0\r\n*0\r\n");
  BOOST_TEST(ask("ROLE") == "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n");
  BOOST_TEST(store.answered == 0U);
}

BOOST_FIXTURE_TEST_CASE(ipv6_has_no_brackets_and_an_ipv4_client_gets_ipv4, SentinelWorld) {
  reached = "[2001:db8::1]:7";
  BOOST_TEST(named() == resp_request({"2001:db8::1", "7"}));
  reached = "[::ffff:10.0.0.2]:7";
  BOOST_TEST(named() == resp_request({"10.0.0.2", "7"}));
}

BOOST_FIXTURE_TEST_CASE(a_server_that_is_out_passes_clients_on_and_says_why, SentinelWorld) {
  health = {.why = "no majority", .offer = ServerHealth::Offer::nothing, .is_out = true};
  server.is_out = true;
  store.refusal = {.status = Status::unavailable};
  BOOST_TEST(named() == "*-1\r\n");
  BOOST_TEST(says("SENTINEL masters", "s_down,master"));
  BOOST_TEST(ask("SENTINEL replicas quintet") == "*0\r\n");
  BOOST_TEST(ask("PING") == "-CLUSTERDOWN no majority\r\n");
  BOOST_TEST(says("ROLE", "slave"));
  BOOST_TEST(says("INFO", "role:slave\r\nconnected_slaves:0\r\nquintet_health:no majority\r\n"));
  health = {};
  BOOST_TEST(ask("PING") == "+PONG\r\n");
}

BOOST_FIXTURE_TEST_CASE(a_server_that_takes_no_writes_names_one_that_does, SentinelWorld) {
  server.sentinels.set_view({.id = "own",
                             .others = {{"silent", {"10.0.0.2", 2}, false, true},
                                        {"behind", {"10.0.0.3", 3}, true, false},
                                        {"old", {}, true, true},
                                        {"good", {"10.0.0.5", 5}, true, true}}});
  BOOST_TEST(named() == resp_request({"10.0.0.1", "6379"}));
  health = {.why = "no member", .offer = ServerHealth::Offer::nothing};
  BOOST_TEST(named() == resp_request({"10.0.0.5", "5"}));
  BOOST_TEST(
      says("SENTINEL masters", "10.0.0.5\r\n$4\r\nport\r\n$1\r\n5\r\n$5\r\nflags\r\n$6\r\nmaster"));
  BOOST_TEST(says("ROLE", "slave"));
  BOOST_TEST(ask("SENTINEL ckquorum quintet").starts_with("+OK 4 usable Sentinels."));
  BOOST_TEST(ask("SENTINEL myid") == "$3\r\nown\r\n");
  BOOST_TEST(ask("SENTINEL sentinels quintet")
                 .starts_with("*3\r\n" + resp_request({"name", "10.0.0.2:2", "ip", "10.0.0.2",
                                                       "port", "2", "runid", "silent", "flags",
                                                       "s_down,sentinel,disconnected"})));
}

BOOST_FIXTURE_TEST_CASE(a_server_that_hears_nobody_takes_its_guesses_in_turn, SentinelWorld) {
  health = {.why = "no majority", .offer = ServerHealth::Offer::nothing};
  server.sentinels.set_view({.id = "own",
                             .others = {{"2", {"b", 2}, false, true},
                                        {"3", {"c", 3}, false, false},
                                        {"4", {"d", 4}, false, true}}});
  BOOST_TEST(named() == resp_request({"b", "2"}));
  BOOST_TEST(named() == resp_request({"d", "4"}));
  BOOST_TEST(named() == resp_request({"b", "2"}));
  BOOST_TEST(ask("SENTINEL ckquorum quintet").starts_with("-NOQUORUM 1 usable Sentinels."));
  BOOST_TEST(ask("SENTINEL ckquorum quintet").ends_with("takes writes: no majority\r\n"));
  health.why.reset();
  BOOST_TEST(ask("SENTINEL ckquorum quintet").ends_with("takes writes\r\n"));
}

BOOST_FIXTURE_TEST_CASE(only_a_local_client_gets_a_loopback_address, SentinelWorld) {
  using enum RespAddress::Reach;
  health = {.why = "no member", .offer = ServerHealth::Offer::nothing};
  server.sentinels.set_view({.id = "own",
                             .others = {{"2", {"127.0.0.1", 2, this_machine}, true, true},
                                        {"3", {"127.0.0.1", 3, same_host}, true, true}}});
  BOOST_TEST(named() == resp_request({"10.0.0.1", "3"}));
  reached = "127.0.0.1:1";
  BOOST_TEST(named() == resp_request({"127.0.0.1", "2"}));
}

BOOST_FIXTURE_TEST_CASE(a_server_that_only_reads_lists_itself_as_a_replica, SentinelWorld) {
  health = {.why = "the disk is full", .offer = ServerHealth::Offer::reads};
  BOOST_TEST(named() == "*-1\r\n");
  BOOST_TEST(says("SENTINEL replicas quintet", "10.0.0.1:6379"));
  BOOST_TEST(says("HELLO 2", "replica"));
  BOOST_TEST(ask("PING") == "+PONG\r\n");
}

BOOST_FIXTURE_TEST_CASE(resp3_has_maps_and_its_own_null, SentinelWorld) {
  BOOST_TEST(says("HELLO 3\r\nSENTINEL masters", "*1\r\n%7\r\n"));
  BOOST_TEST(ask("HELLO 3\r\nSENTINEL get-master-addr-by-name other").ends_with("\r\n_\r\n"));
}

BOOST_FIXTURE_TEST_CASE(other_names_other_subcommands_and_strangers_are_refused, SentinelWorld) {
  for (const std::string subcommand : {"master", "replicas", "sentinels", "ckquorum"}) {
    BOOST_TEST(ask("SENTINEL " + subcommand + " x") == "-ERR No such master with that name\r\n");
  }
  BOOST_TEST(ask("SENTINEL failover quintet").starts_with("-ERR unknown subcommand"));
  BOOST_TEST(ask("SENTINEL").starts_with("-ERR wrong number"));
  server.password = "secret";
  BOOST_TEST(ask("SENTINEL masters").starts_with("-NOAUTH"));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::dialects
