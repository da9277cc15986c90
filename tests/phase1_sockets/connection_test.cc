// How a connection ends: with rude clients, with vanished ones, and when the server stops.
#include "phase1_sockets/connection.h"

#include <netinet/tcp.h>

#include <future>
#include <semaphore>
#include <string>
#include <thread>
#include <utility>

#include <boost/test/unit_test.hpp>

#include "common/os/net/listen.h"
#include "tests/eventually.h"
#include "tests/must.h"
#include "tests/phase1_sockets/socket_client.h"
#include "tests/server/door_world.h"
#include "tests/vanish.h"

namespace kv::sockets {
BOOST_AUTO_TEST_SUITE(sockets_connection)

namespace {

using namespace std::chrono_literals;

constexpr int small_buffer_bytes = 4096;

server::FrontDoorOptions on_all_ports(server::FrontDoorOptions options = {}) {
  options = server::on_free_ports(options);
  options.resp = options.memcache = options.http = options.tcp;
  return options;
}

/// A PING blocks the loop until the test lets it continue.
class BlockingService final : public Service {
 public:
  void submit(const Command& command, Done done) override {
    if (command.verb == Verb::ping) {
      began.release();
      resume.acquire();
    }
    done({});
  }
  bool healthy() const override { return true; }

  std::binary_semaphore began{0};
  std::binary_semaphore resume{0};
};

/// Answers reads at once with a long value. Writes wait for the test.
class LongValueService final : public Service {
 public:
  static constexpr std::size_t value_bytes = 100'000;

  void submit(const Command& command, Done done) override {
    if (command.verb == Verb::put) {
      return writes.submit(command, std::move(done));
    }
    done({.status = Status::ok, .value = std::string(value_bytes, 'v'), .why = {}});
  }
  bool healthy() const override { return true; }

  server::PatientService writes;
};

/// Stops a door on another thread. It has begun to drain when the constructor returns.
struct Stopping {
  explicit Stopping(server::DoorWorld& world) {
    TcpTalk witness{world.door->tcp()};
    need(witness.ask("\r\n\r\n").starts_with("ERROR"));
    done = std::async(std::launch::async, [&world] { world.door->stop(); });
    witness.receive_until_closed();
  }
  std::future<void> done;  // its destructor waits
};

/// Asks for an answer that the server's kernel takes whole, but the client's does not.
std::string ask_for_much(const server::DoorWorld& world, TcpTalk& client) {
  const std::string value(40'000, 'v');
  client.send("PUT k " + value + "\nGET k\n");
  BOOST_REQUIRE(eventually([&] { return world.metric("requests_total") >= 2; }));
  return "OK\nVALUE " + value + "\n";
}

/// Sends `more` before each read, until the server closes.
std::string receive_while_sending(TcpTalk& client, std::string_view more) {
  std::string received;
  for (std::string chunk = "."; !chunk.empty(); received += chunk) {
    client.send_some(more);
    chunk = client.receive(small_buffer_bytes);
  }
  return received;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_reset_behind_a_request_without_an_answer_frees_the_place) {
  BlockingService service;
  server::DoorWorld world{&service, on_all_ports()};
  TcpTalk other{world.door->tcp()};
  TcpTalk memcache{world.door->memcache()};
  TcpTalk redis{world.door->resp()};
  BOOST_REQUIRE(eventually([&] { return world.metric("connections") == 3; }));
  other.send("PING\n");
  service.began.acquire();
  memcache.send("set k 0 0 1 noreply\r\nx\r\n");
  memcache.reset();
  redis.send("\r\n");
  redis.reset();
  service.resume.release();
  BOOST_TEST(eventually([&] { return world.metric("connections") == 1; }));
}

BOOST_AUTO_TEST_CASE(a_client_that_sends_on_during_a_stop_gets_every_answer) {
  server::DoorWorld world{server::FrontDoorOptions{.drain_timeout = 1h}};
  TcpTalk client{world.door->tcp(), small_buffer_bytes};
  const std::string expected = ask_for_much(world, client);
  const Stopping stopping{world};
  BOOST_TEST((receive_while_sending(client, "PING\n") == expected));
}

BOOST_AUTO_TEST_CASE(a_client_that_sends_on_after_exit_has_the_time_of_a_slow_reader) {
  server::DoorWorld world{server::FrontDoorOptions{.farewell_timeout = 5ms}};
  TcpTalk client{world.door->tcp(), small_buffer_bytes};
  const std::string expected = ask_for_much(world, client);
  client.send("EXIT\n");
  for (int ended = 1; ended <= 4; ++ended) {  // so much time passes
    TcpTalk other{world.door->tcp()};
    other.send("EXIT\n");
    BOOST_REQUIRE(eventually([&] { return world.metric("timeouts_total") >= ended; }));
  }
  BOOST_TEST((receive_while_sending(client, "PING\n") == expected));
}

BOOST_AUTO_TEST_CASE(a_timeout_keeps_the_answers_that_are_on_their_way) {
  server::PatientService service;
  server::DoorWorld world{&service, server::FrontDoorOptions{.request_timeout = 20ms}};
  TcpTalk client{world.door->tcp()};
  client.send("GET a\nGET hal");
  BOOST_REQUIRE(eventually([&] { return world.metric("timeouts_total") == 1; }));
  service.answer(0);
  BOOST_TEST(client.receive_until_closed() == "VALUE a\n");
}

BOOST_AUTO_TEST_CASE(a_stop_executes_no_datagram_that_comes_later) {
  server::PatientService service;
  server::DoorWorld world{&service, on_all_ports({.drain_timeout = 1h})};
  TcpTalk client{world.door->tcp()};
  UdpTalk line{world.door->udp()};
  client.send("GET a\nGET b\n");
  service.wait_for(2);
  const Stopping stopping{world};
  service.answer(0);
  BOOST_TEST(client.receive_line() == "VALUE a\n");  // the loop has had a turn
  line.send("GET c");
  service.answer(1);
  BOOST_TEST(client.receive_until_closed() == "VALUE b\n");
  stopping.done.wait();
  BOOST_TEST(service.count() == 2U);
}

BOOST_AUTO_TEST_CASE(late_in_a_stop_only_the_requests_that_have_begun_are_answered) {
  server::PatientService service;
  server::LogFile file{Level::info};
  LoopContext context{must(host::EventLoop::open()), service, file.log(), {}};
  Occupancy occupancy{1};
  TcpShare share{context, {}, occupancy};
  host::Descriptor listening = must(host::listen_tcp({}));
  TcpTalk client{host::address_of(listening.number())};
  const TcpServer listener{context, std::move(listening), {{&share}}, occupancy};
  const std::jthread thread{[&context] { context.loop->run(); }};
  client.send("GET a\nPUT b 1\n");  // the write waits for the read
  service.wait_for(1);
  context.loop->post([&] {
    share.drain([&context] { context.loop->stop(); });
    share.stop_executing();
    service.answer(0);
  });
  BOOST_TEST(client.receive_until_closed() == "VALUE a\n");
  BOOST_TEST(service.count() == 1U);
}

BOOST_AUTO_TEST_CASE(a_stop_stays_only_a_little_ahead_of_a_slow_reader) {
  constexpr std::size_t answer_bytes = LongValueService::value_bytes + 7;
  LongValueService service;
  server::DoorWorld world{&service,
                          server::FrontDoorOptions{.tcp_limits = {.output_bytes_max = answer_bytes},
                                                   .drain_timeout = 1h}};
  TcpTalk client{world.door->tcp(), small_buffer_bytes};
  std::string requests = "PUT a 1\n";
  for (int i = 0; i < 30; ++i) {
    requests += "GET k\n";
  }
  client.send(requests);
  service.writes.wait_for(1);
  const Stopping stopping{world};
  service.writes.answer(0);
  client.receive(3 + 5 * answer_bytes);
  BOOST_TEST(world.metric("requests_total", "verb=\"get\"") <= 10);
  BOOST_TEST(client.receive_until_closed().size() == 25 * answer_bytes);
}

BOOST_AUTO_TEST_CASE(a_stop_waits_until_a_page_has_arrived) {
  server::FrontDoorOptions options = on_all_ports({.drain_timeout = 1h});
  options.more_figures = [](std::vector<host::Metric>& metrics) {
    metrics.resize(2000, {host::Metric::Kind::gauge, "items", "Keys in the store", {}, 7});
  };
  server::DoorWorld world{options};
  TcpTalk client{world.door->http(), small_buffer_bytes};
  BOOST_TEST(client.ask("GET /metrics HTTP/1.1\r\n\r\n") == "HTTP/1.1 200 OK\r\n");
  const Stopping stopping{world};
  const std::string page = receive_while_sending(client, "GET /status HTTP/1.1\r\n\r\n");
  const std::size_t body_bytes = page.size() - page.find("\r\n\r\n") - 4;
  BOOST_TEST(page.find("Content-Length: " + std::to_string(body_bytes) + "\r\n") != page.npos);
}

BOOST_AUTO_TEST_CASE(a_vanished_client_with_answers_owed_loses_its_place_and_a_paused_one_stays) {
  server::DoorWorld world{server::FrontDoorOptions{
      .tcp_limits = {.silence_max = 600ms, .check_interval = 5ms}, .progress_timeout = 0ms}};
  TcpTalk paused{world.door->tcp(), small_buffer_bytes};
  const std::string expected = ask_for_much(world, paused);
  TcpTalk gone{world.door->tcp()};
  BOOST_REQUIRE(vanish(gone.number()));
  gone.send("PING\n");
  BOOST_REQUIRE(eventually(
      [&] { return world.metric("requests_total") == 3 && world.metric("connections") == 1; }));
  BOOST_TEST((paused.receive(expected.size()) == expected));
  BOOST_TEST(paused.ask("PING\n") == "OK\n");
  gone.reset();
  BOOST_TEST(world.stop_and_read_log().contains("why=vanished"));
}

BOOST_AUTO_TEST_CASE(a_silent_client_is_probed_after_a_minute) {
  const host::Descriptor listening = must(host::listen_tcp({}));
  const TcpTalk client{host::address_of(listening.number())};
  need(wait_until(listening.number(), POLLIN));
  const host::Descriptor accepted{::accept(listening.number(), nullptr, nullptr)};
  const auto option = [&accepted](int level, int name) {
    int value = 0;
    socklen_t size = sizeof value;
    need(::getsockopt(accepted.number(), level, name, &value, &size) == 0);
    return value;
  };
  BOOST_TEST(option(SOL_SOCKET, SO_KEEPALIVE) == 1);
  BOOST_TEST(option(IPPROTO_TCP, TCP_KEEPIDLE) == 60);
  BOOST_TEST(option(IPPROTO_TCP, TCP_KEEPINTVL) * option(IPPROTO_TCP, TCP_KEEPCNT) == 60);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::sockets
