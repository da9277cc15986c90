#include "server/dialects/command_connection.h"

#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/kv/items/item.h"
#include "tests/eventually.h"
#include "tests/phase1_sockets/socket_client.h"
#include "tests/server/door_world.h"

namespace kv::server {
BOOST_AUTO_TEST_SUITE(phase1_command_connection)

namespace {

FrontDoorOptions with_all(FrontDoorOptions options = {}) {
  options = on_free_ports(std::move(options));
  options.resp = options.memcache = options.tcp;
  return options;
}

}  // namespace

BOOST_AUTO_TEST_CASE(all_protocols_see_the_same_keys) {
  DoorWorld world{with_all()};
  sockets::TcpTalk redis{world.door->resp()};
  sockets::TcpTalk memcached{world.door->memcache()};
  sockets::TcpTalk line{world.door->tcp()};
  BOOST_TEST(redis.ask("SET a 1 EX 100\r\n") == "+OK\r\n");
  const std::string value = "VALUE a 0 1\r\n1\r\nEND\r\n";
  BOOST_TEST(memcached.exchange("get a\r\n", value.size()) == value);
  BOOST_TEST(line.ask("GET a\n") == "VALUE 1\n");
  BOOST_TEST(line.ask("CAS a 1 2\n") == "OK\n");
  BOOST_TEST(redis.exchange("GET a\r\nTTL a\r\n", 12) == "$1\r\n2\r\n:-1\r\n");
  BOOST_TEST(line.ask("PUTFOR 100000 a 3\n") == "OK\n");
  BOOST_TEST(redis.ask("TTL a\r\n") == ":100\r\n");
}

BOOST_AUTO_TEST_CASE(a_pipeline_of_100_000_requests_is_answered_in_order) {
  DoorWorld world{with_all()};
  sockets::TcpTalk client{world.door->resp()};
  std::string requests;
  std::string expected;
  for (int i = 1; i <= 100'000; ++i) {
    requests += "INCR n\r\n";
    expected += ":" + std::to_string(i) + "\r\n";
  }
  BOOST_TEST((client.exchange(requests, expected.size()) == expected));
}

BOOST_AUTO_TEST_CASE(the_same_in_memcacheds_protocol) {
  DoorWorld world{with_all()};
  sockets::TcpTalk client{world.door->memcache()};
  std::string requests = "set n 0 0 1\r\n0\r\n";
  std::string expected = "STORED\r\n";
  for (int i = 1; i <= 100'000; ++i) {
    requests += "incr n 1\r\n";
    expected += std::to_string(i) + "\r\n";
  }
  BOOST_TEST((client.exchange(requests, expected.size()) == expected));
}

BOOST_AUTO_TEST_CASE(what_is_no_request_ends_one_client_and_harms_no_other) {
  DoorWorld world{with_all()};
  const host::SocketAddress resp = world.door->resp();
  const host::SocketAddress memcache = world.door->memcache();
  sockets::TcpTalk neighbour{resp};
  struct Wrong {
    const host::SocketAddress& port;
    std::string request;
    std::string answer;  // and the end
  };
  const std::string page = "POST / HTTP/1.1\r\nHost: x\r\n\r\n";
  const std::string get = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
  const std::vector<Wrong> all{
      {resp, page, ""},
      {resp, get, ""},
      {resp, "*-7x\r\n", "-ERR Protocol error: invalid multibulk length\r\n"},
      {resp, "*1\r\n$-1\r\n", "-ERR Protocol error: invalid bulk length\r\n"},
      {resp, "*1\r\n:1\r\n", "-ERR Protocol error: expected '$', got something else\r\n"},
      {memcache, page, ""},
      {memcache, get, ""},
      {memcache, "\x80\x01", ""},
      {memcache, std::string(70'000, 'x'), "CLIENT_ERROR line too long\r\n"}};
  for (const Wrong& wrong : all) {
    sockets::TcpTalk client{wrong.port};
    client.send(wrong.request);
    BOOST_TEST(client.receive_until_closed() == wrong.answer, wrong.request.substr(0, 20));
    BOOST_TEST(neighbour.ask("PING\r\n") == "+PONG\r\n");
  }
  BOOST_TEST(
      sockets::TcpTalk{resp}.ask("LPUSH a b\r\n").starts_with("-ERR unknown command 'LPUSH'"));
  BOOST_TEST(sockets::TcpTalk{memcache}.ask("hset a b c\r\n") == "ERROR\r\n");
}

BOOST_AUTO_TEST_CASE(who_never_reads_holds_up_nobody_else_and_no_memory) {
  DoorWorld world{with_all()};
  sockets::TcpTalk setter{world.door->resp()};
  const std::string value(1'000'000, 'v');
  BOOST_TEST(setter.ask("*3\r\n$3\r\nSET\r\n$1\r\nv\r\n$1000000\r\n" + value + "\r\n") ==
             "+OK\r\n");
  sockets::TcpTalk deaf{world.door->resp()};
  std::string requests;
  for (int i = 0; i < 1'000; ++i) {
    requests += "GET v\r\n";
  }
  deaf.send(requests);
  std::string gets;
  for (int i = 0; i < 1'000; ++i) {
    gets += "get v\r\n";
  }
  sockets::TcpTalk deaf_too{world.door->memcache()};
  deaf_too.send(gets);
  for (int i = 0; i < 100; ++i) {
    BOOST_TEST(setter.ask("PING\r\n") == "+PONG\r\n");
  }
  BOOST_TEST(world.metric("answer_bytes_held") < 8e6);
}

BOOST_AUTO_TEST_CASE(what_has_arrived_is_answered_before_the_door_closes) {
  PatientService service;
  DoorWorld world{&service, with_all()};
  sockets::TcpTalk client{world.door->resp()};
  client.send("SET a 1\r\nSET b 2\r\n");
  service.wait_for(1);  // they are one program
  std::thread stopper{[&world] { world.door->stop(); }};
  service.answer(0);
  BOOST_TEST(client.receive_until_closed() == "+OK\r\n+OK\r\n");
  stopper.join();
}

BOOST_AUTO_TEST_CASE(who_leaves_before_the_answer_harms_nobody) {
  PatientService service;
  DoorWorld world{&service, with_all()};
  {
    sockets::TcpTalk client{world.door->resp()};
    client.send("STRLEN a\r\n");
    service.wait_for(1);
    client.reset();
  }
  service.answer(0);
  sockets::TcpTalk other{world.door->resp()};
  BOOST_TEST(other.ask("PING\r\n") == "+PONG\r\n");
}

BOOST_AUTO_TEST_CASE(one_client_too_many_is_told_so_in_its_protocol) {
  FrontDoorOptions options = with_all();
  options.connections_max = 1;
  DoorWorld world{options};
  sockets::TcpTalk first{world.door->resp()};
  BOOST_TEST(first.ask("PING\r\n") == "+PONG\r\n");
  BOOST_TEST(sockets::TcpTalk{world.door->resp()}.receive_until_closed() ==
             "-ERR max number of clients reached\r\n");
  BOOST_TEST(sockets::TcpTalk{world.door->memcache()}.receive_until_closed() ==
             "ERROR Too many open connections\r\n");
}

BOOST_AUTO_TEST_CASE(the_list_of_clients_has_all_that_are_connected) {
  DoorWorld world{with_all()};
  sockets::TcpTalk asker{world.door->resp()};
  const auto is_listed = [&asker] {
    const std::size_t bytes = std::stoul(asker.ask("CLIENT LIST\r\n").substr(1));
    return asker.receive(bytes + 2).contains(" name=other ");
  };
  sockets::TcpTalk other{world.door->resp()};
  BOOST_TEST(other.ask("CLIENT SETNAME other\r\n") == "+OK\r\n");
  BOOST_TEST(is_listed());
  other.reset();
  BOOST_TEST(eventually([&] { return !is_listed(); }));
}

BOOST_AUTO_TEST_CASE(the_totals_of_info_can_be_reset) {
  DoorWorld world{with_all()};
  sockets::TcpTalk client{world.door->resp()};
  BOOST_TEST(client.ask("CONFIG RESETSTAT\r\n") == "+OK\r\n");
  const std::string info = client.receive(std::stoul(client.ask("INFO\r\n").substr(1)));
  BOOST_TEST(info.contains("received:0\r\ntotal_commands_processed:1\r\n"), info);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::server
