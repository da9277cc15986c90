// Which server an RpcClient talks to. One connection leaves nothing behind for the next.
#include <atomic>
#include <future>
#include <thread>

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <boost/test/unit_test.hpp>

#include "phase2_rpc/client/rpc_client.h"
#include "tests/eventually.h"
#include "tests/phase2_rpc/held_names.h"
#include "tests/phase2_rpc/rpc_world.h"

namespace kv::rpc {
BOOST_AUTO_TEST_SUITE(phase2_client_connection)

namespace {

using namespace std::chrono_literals;
using boost::asio::ip::tcp;
using texts::echo, texts::hold, texts::ignore, texts::on_free_port, texts::Text, texts::World;

const host::Endpoint nobody{.host = "127.0.0.1", .port = 1};

Bytes server_hello() {
  Bytes hello;
  append_frame(hello, {.type = FrameType::hello}, {},
               wire::encode(Hello{.calls_in_flight_max = 100, .bytes_in_flight_max = 1 << 24}));
  return hello;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_server_that_says_good_bye_answers_what_it_was_asked_and_the_next_all_else) {
  World leaving;
  World staying;
  RpcClient client{{.servers = {leaving.server->address(), staying.server->address()}}, ignore};
  auto old = client.call_soon(RpcClient::request_of(hold, Text{"old"}, {}), 30s);
  leaving.service.wait_until_held(1);
  std::thread stopping{[&] { leaving.server->stop(30s); }};
  BOOST_TEST(eventually([&] {  // until it has the server's good-bye
    BOOST_TEST(client.call_and_wait(echo, Text{"new"}, {}, 30s).answer.has_value());
    return client.counts().connected >= 2;
  }));
  BOOST_TEST((old.wait_for(0s) == std::future_status::timeout));
  leaving.service.held.front()(Text{"by the first"});
  BOOST_TEST(RpcClient::read<Text>(old.get()).answer.value().text == "by the first");
  stopping.join();
}

BOOST_AUTO_TEST_CASE(another_address_of_a_name_is_tried_if_nobody_speaks_at_the_first) {
  boost::asio::io_context loop;
  const HeldPort port;
  const tcp::acceptor frozen{loop, {boost::asio::ip::make_address("127.0.0.1"), port.number()}};
  auto options = on_free_port();
  options.listen = port.endpoint("127.0.0.2");
  World world{options};
  const host::Endpoint name = port.endpoint(name_of_two_addresses);
  for (const auto& servers : {std::vector{name}, std::vector{name, nobody}}) {
    RpcClient client{{.servers = servers, .connect_timeout = 50ms}, ignore};
    const auto answered = client.call_and_wait(echo, Text{"x"}, {}, 30s);
    BOOST_TEST(answered.answer.has_value(), answered.result.why);
  }
}

BOOST_AUTO_TEST_CASE(a_connection_begins_with_a_hello_whatever_the_one_before_had_left_to_write) {
  boost::asio::io_context loop;
  tcp::acceptor acceptor{loop, {boost::asio::ip::make_address("127.0.0.1"), 0}};
  RpcClient::Options options{
      .servers = {{.host = "127.0.0.1", .port = acceptor.local_endpoint().port()}}};
  options.core.keep_alive = {.silence_max = 3ms, .ping_timeout = 2ms};
  std::atomic<bool> done{false};
  int strange = 0;
  std::thread server{[&] {
    while (!done) {
      tcp::socket client = acceptor.accept();
      Bytes some(header_bytes, '\0');
      boost::system::error_code error;
      boost::asio::read(client, boost::asio::buffer(some), error);
      const Result<FrameHeader> header = read_header(some);
      strange += !error && (!header || header->type != FrameType::hello) ? 1 : 0;
      boost::asio::write(client, boost::asio::buffer(server_hello()), error);
      some.resize(1 << 20);
      while (!error && !done) {  // reads everything, and answers nothing
        client.read_some(boost::asio::buffer(some), error);
      }
    }
  }};
  {
    RpcClient client{options, ignore};
    for (int i = 0; i < 15; ++i) {
      auto large =
          client.call_soon(RpcClient::request_of(echo, Text{std::string(4 << 20, 'x')}, {}), 20ms);
      std::promise<void> told;  // while the loop is blocked, the end of a write waits for its turn
      client.call(hold, Text{}, {}, 20ms, [&](const Answered<Text>&) {
        const Instant end = host::run_now() + 6ms;
        std::ignore = eventually([end] { return host::run_now() >= end; });
        told.set_value();
      });
      told.get_future().wait();
      large.wait();
    }
    done = true;
  }
  tcp::socket{loop}.connect(acceptor.local_endpoint());
  server.join();
  BOOST_TEST(strange == 0);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::rpc
