// How a server's connection ends, in plain and with TLS: its client gets the answer of every call
// that ran, and nothing is left behind.
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <future>
#include <optional>

#include <boost/test/unit_test.hpp>

#include "common/os/process/descriptor.h"
#include "common/os/sockets/tls_pipe.h"
#include "tests/common/os/certificates.h"
#include "tests/eventually.h"
#include "tests/must.h"
#include "tests/phase2_rpc/rpc_world.h"
#include "tests/vanish.h"

namespace kv::rpc {
BOOST_AUTO_TEST_SUITE(phase2_connection_end)

namespace {

using namespace std::chrono_literals;
using texts::echo, texts::hold, texts::on_free_port, texts::pooled, texts::Text, texts::World;

constexpr std::size_t large_bytes = 4'000;
constexpr std::size_t large_calls = 10;  // their answers fit into the server's kernel

/// A client of frames that reads only when it is told to. It has little buffer space for answers.
class Visitor {
 public:
  Visitor(const RpcServer& server, const host::TlsFiles& files) {
    const auto address =
        must(host::resolve(server.address(), SOCK_STREAM, host::Purpose::connect)).at(0);
    set(SO_RCVBUF, 8 * 1024);
    BOOST_REQUIRE(::connect(socket_.number(), address.get(), address.length) == 0);
    if (files.wanted()) {
      context_ = must(host::open_tls(files, host::TlsSide::client));
      tls_.emplace(*context_, host::TlsSide::client);
      while (!tls_->established()) {
        say({});
        BOOST_REQUIRE(hear());
      }
    }
    Bytes hello;
    append_frame(hello, {.type = FrameType::hello}, {}, wire::encode(Hello{}));
    say(hello);
  }

  void ask(const Method<Text, Text>& method, std::size_t times = 1, std::size_t bytes = 1) {
    Bytes calls;
    for (std::size_t i = 0; i < times; ++i) {
      append_frame(calls, {.type = FrameType::request, .method = method.id, .id = ++last_id_}, {},
                   wire::encode(Text{std::string(bytes, 'x')}));
    }
    say(calls);
  }

  void say(ByteView plain) {
    Bytes out{plain};
    if (tls_) {
      BOOST_REQUIRE(plain.empty() || tls_->seal(plain));
      out.clear();
      tls_->take_output(out);
    }
    was_reset_ |= ::send(socket_.number(), out.data(), out.size(), MSG_NOSIGNAL) < 0;
  }

  void half_close() {
    if (tls_) {
      tls_->end_output();
      say({});
    }
    ::shutdown(socket_.number(), SHUT_WR);
  }
  void close() { socket_.close(); }
  void vanish() { BOOST_REQUIRE(kv::vanish(socket_.number())); }

  /// Reads once. False at the end.
  bool hear() {
    pollfd entry{.fd = socket_.number(), .events = POLLIN, .revents = 0};
    BOOST_REQUIRE(::poll(&entry, 1, 60'000) == 1);
    std::array<char, 4096> some{};
    const ssize_t count = ::recv(socket_.number(), some.data(), some.size(), 0);
    was_reset_ |= count < 0;
    if (count <= 0) {
      return false;
    }
    const ByteView arrived{some.data(), static_cast<std::size_t>(count)};
    Bytes plain;
    BOOST_REQUIRE(!tls_ || tls_->feed(arrived, plain) || tls_->input_ended());
    return frames_.feed(tls_ ? ByteView{plain} : arrived, [this](const Frame& frame) {
      results += frame.header.type == FrameType::answer && frame.header.code == Code::ok ? 1 : 0;
      pings += frame.header.type == FrameType::ping ? 1 : 0;
    });
  }

  /// Reads everything. True if it ends without a reset, and TLS with close_notify.
  bool hears_an_orderly_end() {
    while (hear()) {
    }
    return !was_reset_ && !frames_.in_the_middle() && (!tls_ || tls_->input_ended());
  }

  std::size_t results = 0;
  std::size_t pings = 0;

 private:
  void set(int name, const auto& value) {
    BOOST_REQUIRE(::setsockopt(socket_.number(), SOL_SOCKET, name, &value, sizeof value) == 0);
  }

  host::Descriptor socket_{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  std::shared_ptr<boost::asio::ssl::context> context_;
  std::optional<host::TlsPipe> tls_;
  FrameStream frames_;
  CallId last_id_ = 0;
  bool was_reset_ = false;
};

/// Runs `play(world, visitor)` in plain, then with TLS.
void both_ways(const std::function<void(World&, Visitor&)>& play,
               RpcServer::Options options = on_free_port()) {
  host::Certificates certificates;
  certificates.authority("ours");
  for (const host::TlsFiles& files : {host::TlsFiles{}, certificates.signed_by("ours", "both")}) {
    BOOST_TEST_CONTEXT((files.wanted() ? "with TLS" : "in plain")) {
      options.tls = files;
      World world{options};
      Visitor visitor{*world.server, files};
      play(world, visitor);
    }
  }
}

bool is_left_alone(const World& world) {
  return eventually([&] { return world.server->counts().connections == 0; });
}

void ask_for_much(World& world, Visitor& visitor) {
  visitor.ask(echo, large_calls, large_bytes);
  visitor.ask(hold);
  world.service.wait_until_held(1);
  world.service.held.front()(Text{});
}

}  // namespace

BOOST_AUTO_TEST_CASE(answers_from_the_pool_follow_a_half_close) {
  both_ways([](World& world, Visitor& visitor) {
    visitor.ask(pooled, 500);
    visitor.half_close();
    BOOST_TEST(visitor.hears_an_orderly_end());
    BOOST_TEST(visitor.results == 500U);
    BOOST_TEST((is_left_alone(world) && world.server->counts().dropped == 0));
  });
}

BOOST_AUTO_TEST_CASE(a_late_answer_follows_a_half_close_and_the_pings_before_it) {
  both_ways([](World& world, Visitor& visitor) {
    visitor.ask(hold);
    visitor.half_close();
    while (visitor.pings == 0) {
      BOOST_REQUIRE(visitor.hear());
    }
    world.service.wait_until_held(1);
    world.service.held.front()(Text{});
    BOOST_TEST(visitor.hears_an_orderly_end());
    BOOST_TEST(visitor.results == 1U);
  });
}

BOOST_AUTO_TEST_CASE(calls_that_are_held_back_at_a_half_close_are_answered) {
  auto options = on_free_port();
  options.output_bytes_max = 1;
  both_ways(
      [](World&, Visitor& visitor) {
        visitor.ask(echo, 50);
        visitor.half_close();
        BOOST_TEST(visitor.hears_an_orderly_end());
        BOOST_TEST(visitor.results == 50U);
      },
      options);
}

BOOST_AUTO_TEST_CASE(a_client_that_vanishes_after_a_half_close_loses_its_place) {
  auto options = on_free_port();
  options.write_timeout = 1ms;
  World world{options};
  Visitor visitor{*world.server, {}};
  visitor.ask(hold);
  world.service.wait_until_held(1);
  visitor.vanish();
  visitor.half_close();
  BOOST_TEST(is_left_alone(world));
}

BOOST_AUTO_TEST_CASE(calls_before_a_protocol_error_are_answered_whatever_follows_it) {
  both_ways([](World& world, Visitor& visitor) {
    visitor.ask(echo, large_calls, large_bytes);
    visitor.ask(hold);
    visitor.say(Bytes(100'000, 'G'));
    world.service.wait_until_held(1);
    world.service.held.front()(Text{});
    while (visitor.results <= large_calls) {
      visitor.say("more garbage");
      BOOST_REQUIRE(visitor.hear());
    }
    BOOST_TEST(visitor.hears_an_orderly_end());
    visitor.close();
    BOOST_TEST((is_left_alone(world) && world.server->counts().dropped == 1));
  });
}

BOOST_AUTO_TEST_CASE(a_server_that_stops_keeps_a_connection_while_its_kernel_holds_answers) {
  World world;
  Visitor slow{*world.server, {}};
  ask_for_much(world, slow);
  Visitor clock{*world.server, {}};  // is silent too, and shows when silence has lasted too long
  const auto stop = std::async(std::launch::async, [&] { world.server->stop(24h); });
  BOOST_TEST(clock.hears_an_orderly_end());
  clock.close();
  slow.ask(echo);  // a closed socket would reply with a reset
  slow.half_close();
  BOOST_TEST(slow.hears_an_orderly_end());
  BOOST_TEST(slow.results == large_calls + 1);
}

BOOST_AUTO_TEST_CASE(a_server_that_dismisses_its_clients_answers_what_runs_and_serves_replicas) {
  constexpr Method<Text, Text> of_replicas{.id = 30, .name = "test.first", .safety = Safety::never};
  World world;
  world.service.dispatcher.serve(of_replicas, {.comes_first = true},
                                 [](const CallContext&, const Text& ask) { return ask; });
  Visitor client{*world.server, {}};
  client.ask(hold);
  world.service.wait_until_held(1);
  world.server->dismiss_clients();
  Visitor late_client{*world.server, {}};
  Visitor replica{*world.server, {}};
  late_client.ask(echo);
  replica.ask(of_replicas);
  world.service.held.front()(Text{});
  for (Visitor* const visitor : {&late_client, &replica}) {
    visitor->half_close();
    BOOST_TEST(visitor->hears_an_orderly_end());
  }
  client.ask(echo);
  client.half_close();
  BOOST_TEST(client.hears_an_orderly_end());
  BOOST_TEST((client.results == 1 && late_client.results == 0 && replica.results == 1));
}

BOOST_AUTO_TEST_CASE(a_stop_without_time_still_sends_the_answers_and_ends_in_order) {
  both_ways([](World& world, Visitor& visitor) {
    ask_for_much(world, visitor);
    world.server->stop(0s);
    BOOST_TEST(visitor.hears_an_orderly_end());
    BOOST_TEST(visitor.results == large_calls + 1);
  });
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::rpc
