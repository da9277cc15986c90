// A server listens at all addresses of its name, or says why not. A client knows what a server may
// have got, and leaves the server's port free.
#include <pthread.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <future>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/test/unit_test.hpp>

#include "common/os/process/descriptor.h"
#include "common/os/sockets/self_connection.h"
#include "tests/eventually.h"
#include "tests/phase2_rpc/held_names.h"
#include "tests/phase2_rpc/rpc_world.h"
#include "tests/phase2_rpc/scripted_server.h"

namespace kv::rpc {
BOOST_AUTO_TEST_SUITE(phase2_ports)

namespace {

using namespace std::chrono_literals;
using boost::asio::ip::tcp;
using texts::add, texts::echo, texts::hold, texts::ignore, texts::on_free_port, texts::Text;
using texts::TextService, texts::World;

/// While it exists, the process can open at most so many more descriptors.
class FewDescriptors {
 public:
  explicit FewDescriptors(int count) {
    BOOST_REQUIRE(::getrlimit(RLIMIT_NOFILE, &before_) == 0);
    const host::Descriptor lowest{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    const rlimit few{.rlim_cur = static_cast<rlim_t>(lowest.number() + count),
                     .rlim_max = before_.rlim_max};
    BOOST_REQUIRE(::setrlimit(RLIMIT_NOFILE, &few) == 0);
  }
  FewDescriptors(const FewDescriptors&) = delete;
  FewDescriptors& operator=(const FewDescriptors&) = delete;
  ~FewDescriptors() { ::setrlimit(RLIMIT_NOFILE, &before_); }

 private:
  rlimit before_{};
};

/// While it exists, no thread can start: its stack would be larger than the address space.
class NoThreads {
 public:
  NoThreads() {
    pthread_attr_t huge;
    BOOST_REQUIRE(::pthread_getattr_default_np(&before_) == 0 && ::pthread_attr_init(&huge) == 0 &&
                  ::pthread_attr_setstacksize(&huge, std::size_t{1} << 60) == 0 &&
                  ::pthread_setattr_default_np(&huge) == 0);
    ::pthread_attr_destroy(&huge);
  }
  NoThreads(const NoThreads&) = delete;
  NoThreads& operator=(const NoThreads&) = delete;
  ~NoThreads() {
    ::pthread_setattr_default_np(&before_);
    ::pthread_attr_destroy(&before_);
  }

 private:
  pthread_attr_t before_{};
};

/// Replaces the world's server by a new one at the same port.
void restart_server(World& world) {
  auto same = on_free_port();
  same.listen = world.server->address();
  world.server.reset();
  world.server = std::make_unique<RpcServer>(same, world.service.dispatcher, ignore);
  BOOST_REQUIRE_EQUAL(world.server->start(), "");
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_server_listens_at_every_address_of_its_name) {
  const World world{{.listen = {.host = name_of_two_addresses, .port = 0}}};
  for (const char* const host : {"127.0.0.1", "127.0.0.2"}) {
    RpcClient client{{.servers = {{.host = host, .port = world.server->address().port}}}, ignore};
    BOOST_TEST(client.call_and_wait(echo, Text{}, {}, 30s).answer.has_value(), host);
  }
}

BOOST_AUTO_TEST_CASE(a_server_does_not_start_if_one_address_of_its_name_is_taken) {
  for (const std::string host : {"127.0.0.1", "127.0.0.2"}) {
    World first{{.listen = {.host = host, .port = 0}}};
    const std::uint16_t port = first.server->address().port;
    RpcServer second{{.listen = {.host = name_of_two_addresses, .port = port}},
                     first.service.dispatcher,
                     ignore};
    BOOST_TEST(second.start().ends_with(": Address already in use"), host);
  }
}

BOOST_AUTO_TEST_CASE(a_server_with_too_few_descriptors_says_so) {
  TextService service;
  for (int count = 0; count < 8; ++count) {
    std::string why;
    {
      const FewDescriptors few{count};
      why = RpcServer{on_free_port(4), service.dispatcher, ignore}.start();
    }
    BOOST_TEST(why.ends_with("Too many open files"), why);
  }
}

BOOST_AUTO_TEST_CASE(a_server_without_threads_says_so_and_frees_its_port) {
  TextService service;
  const HeldPort port;
  RpcServer first{{.listen = port.endpoint(), .threads = 2}, service.dispatcher, ignore};
  {
    const NoThreads none;
    BOOST_TEST(first.start().starts_with("cannot start a thread for RPC: "));
  }
  BOOST_TEST(RpcServer({.listen = first.address()}, service.dispatcher, ignore).start() == "");
}

BOOST_AUTO_TEST_CASE(a_client_gets_to_every_address_of_a_name_whose_addresses_rotate) {
  for (const auto& [silent, serving] :
       {std::pair{"127.0.0.1", "127.0.0.2"}, {"127.0.0.2", "127.0.0.1"}}) {
    const HeldPort port;
    World world{{.listen = port.endpoint(serving)}};
    RpcServer frozen{{.listen = port.endpoint(silent)}, world.service.dispatcher, ignore};
    BOOST_REQUIRE(frozen.bind().has_value());
    for (int clients = 0; clients < 2; ++clients) {  // their first answers differ in order
      RpcClient client{
          {.servers = {port.endpoint(name_of_rotating_addresses)}, .connect_timeout = 50ms},
          ignore};
      BOOST_TEST(client.call_and_wait(echo, Text{}, {}, 30s).answer.has_value());
    }
  }
}

BOOST_AUTO_TEST_CASE(a_socket_that_reached_itself_counts_as_refused_and_leaves_its_port_free) {
  boost::asio::io_context loop;
  tcp::socket socket{loop, tcp::v4()};
  socket.bind({boost::asio::ip::address_v4::loopback(), 0});
  const tcp::endpoint own = socket.local_endpoint();
  socket.connect(own);
  BOOST_TEST(host::reset_if_self_connected(socket.native_handle(),
                                           host::address_of(socket.native_handle())));
  socket.close();
  tcp::socket next{loop, tcp::v4()};
  BOOST_CHECK_NO_THROW(next.bind(own));  // without SO_REUSEADDR, so not beside a TIME_WAIT
}

BOOST_AUTO_TEST_CASE(a_server_starts_at_a_port_that_the_kernel_gave_to_a_client) {
  const auto start_at_a_clients_port = [] {
    World world;
    std::promise<std::string> from;
    world.service.dispatcher.intercept(
        [&](const CallContext& context) {
          from.set_value(context.caller.address);
          return std::optional<CallResult>{};
        },
        nullptr);
    RpcClient client{world.to_server(), ignore};
    BOOST_REQUIRE(client.call_and_wait(echo, Text{}, {}, 30s).answer.has_value());
    auto options = on_free_port();
    options.listen = host::read_endpoint(from.get_future().get()).value();
    return RpcServer(options, world.service.dispatcher, ignore).start();
  };
  // The kernel may have given the same port to another program's connection, which keeps servers
  // away. If our client did that, every attempt would fail.
  std::string why = start_at_a_clients_port();
  for (int attempt = 0; attempt < 50 && !why.empty(); ++attempt) {
    why = start_at_a_clients_port();
  }
  BOOST_TEST(why == "");
}

BOOST_AUTO_TEST_CASE(a_call_that_never_left_the_client_is_not_executed) {
  std::optional<ScriptedServer> server{std::in_place};
  RpcClient::Options options = server->client_options();
  options.drive = RpcClient::Drive::caller;
  std::vector<Executed> ends;
  RpcClient client{options, ignore};
  std::vector<CallNumber> numbers;
  for (const std::size_t bytes : {1U, 7U << 20, 7U << 20, 1U}) {  // more than a kernel takes
    numbers.push_back(client.call(RpcClient::request_of(hold, Text{std::string(bytes, 'x')}, {}),
                                  1h, [&](CallResult&& end) { ends.push_back(end.executed); }));
  }
  auto heard = std::async(std::launch::async, [&] {
    server->accept();
    server->hear_requests(1);
    server.reset();
  });
  client.drive([&] { return !ends.empty(); });
  heard.get();
  client.cancel(numbers.back());  // it waits for another server
  client.drive([&] { return ends.size() >= 2; });
  BOOST_TEST((ends == std::vector{Executed::maybe, Executed::no}));
  BOOST_TEST((client.counts().retried == 3 && client.counts().retried_in_doubt == 0));
}

BOOST_AUTO_TEST_CASE(a_client_driven_by_its_caller_sends_no_call_to_a_server_that_has_hung_up) {
  World world;
  auto options = world.to_server();
  options.drive = RpcClient::Drive::caller;
  options.silence_trusted = 0s;
  RpcClient client{options, ignore};
  BOOST_REQUIRE(client.call_and_wait(echo, Text{}, {}, 30s).answer.has_value());
  restart_server(world);
  std::optional<Code> code;
  client.call(RpcClient::request_of(add, Text{"1"}, {}), 30s,
              [&](CallResult&& result) { code = result.code; });
  client.drive([&] { return code.has_value(); });
  BOOST_TEST((code == Code::ok));
}

BOOST_AUTO_TEST_CASE(a_client_that_sends_only_one_way_calls_finds_a_server_that_came_back) {
  World world;
  RpcClient client{world.to_server(), ignore};
  BOOST_REQUIRE(client.call_and_wait(echo, Text{}, {}, 30s).answer.has_value());
  restart_server(world);
  BOOST_TEST(eventually([&] {
    client.notify(RpcClient::request_of(add, Text{"1"}, {}));
    const std::lock_guard lock{world.service.mutex};
    return world.service.sum > 0;
  }));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::rpc
