// Whatever a program does with the RPC library works, or is refused with its cause.
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <future>
#include <stdexcept>
#include <thread>

#include <boost/test/unit_test.hpp>

#include "tests/eventually.h"
#include "tests/phase2_rpc/raw_client.h"
#include "tests/phase2_rpc/rpc_world.h"

namespace kv::rpc {
BOOST_AUTO_TEST_SUITE(phase2_host_program)

namespace {

using texts::echo;
using texts::hold;
using texts::on_free_port;
using texts::Text;
using texts::TextService;
using texts::World;
using Drive = RpcClient::Drive;

constexpr Duration forever = Duration::max();
constexpr Method<Text, Text> extra{.id = 30, .name = "test.extra"};

Request request_for(const Method<Text, Text>& method) {
  return RpcClient::request_of(method, Text{}, {});
}

CallResult result_of(RpcClient& client, const Method<Text, Text>& method) {
  return client.call_and_wait(request_for(method), std::chrono::minutes{1});
}

bool serves(RpcClient& client, const Method<Text, Text>& method = echo) {
  return result_of(client, method).code == Code::ok;
}

void serve_extra(World& world, Where where, const std::function<void()>& act) {
  world.service.dispatcher.add(extra.id, extra.name, extra.safety, {.where = where},
                               Dispatcher::Handler{[act](const CallContext&, ByteView) {
                                 act();
                                 return CallResult{};
                               }});
}

/// Collects standard error while it exists.
class StandardError {
 public:
  StandardError() { ::dup2(file_.number(), STDERR_FILENO); }
  ~StandardError() { ::dup2(before_.number(), STDERR_FILENO); }

  bool gets(std::string_view words) const {
    return eventually([&] {
      std::string text(4096, '\0');
      return ::pread(file_.number(), text.data(), text.size(), 0) > 0 && text.contains(words);
    });
  }

 private:
  host::Descriptor before_{::dup(STDERR_FILENO)};
  host::Descriptor file_{::memfd_create("stderr", MFD_CLOEXEC)};
};

}  // namespace

// --- callbacks -----------------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(an_interceptor_that_throws_before_the_handler_refuses_the_call) {
  World world;
  world.service.dispatcher.intercept(
      [](auto&) -> std::optional<CallResult> { throw std::runtime_error{"no token"}; }, {});
  RpcClient client{world.to_server(), {}};
  BOOST_CHECK(result_of(client, echo) ==
              failure(Code::internal, Executed::no, "an interceptor failed: no token"));
}

BOOST_AUTO_TEST_CASE(an_interceptor_that_throws_after_the_handler_leaves_the_answer) {
  const StandardError errors;
  std::atomic<int> seen{0};
  World world;
  world.service.dispatcher.intercept({}, [](auto&&...) { throw 7; });
  world.service.dispatcher.intercept({}, [&](auto&&...) { ++seen; });
  RpcClient client{world.to_server(), {}};
  BOOST_TEST(serves(client));
  BOOST_TEST(serves(client, texts::pooled));
  BOOST_TEST(seen == 2);
  BOOST_TEST(errors.gets("an interceptor failed"));
}

BOOST_AUTO_TEST_CASE(a_done_may_be_empty_or_throw) {
  const StandardError errors;
  World world;
  RpcClient client{world.to_server(), {}};
  client.call(request_for(echo), forever, {});
  client.call(request_for(echo), Duration::min(), {});
  client.call(request_for(hold), forever, {});
  client.call(echo, Text{}, {}, forever, static_cast<void (*)(Answered<Text>&&)>(nullptr));
  client.call(request_for(echo), forever, [](auto&&) { throw std::runtime_error{"no luck"}; });
  BOOST_TEST(serves(client));
  BOOST_TEST(errors.gets("the callback of a call failed: no luck"));
}

BOOST_AUTO_TEST_CASE(drive_passes_an_exception_on_and_the_client_stays_usable) {
  World world;
  RpcClient client{{.servers = {world.server->address()}, .drive = Drive::caller}, {}};
  client.call(request_for(echo), forever, [](auto&&) { throw std::range_error{"no luck"}; });
  BOOST_CHECK_THROW(client.drive([] { return false; }), std::range_error);
  BOOST_TEST(serves(client));
  BOOST_TEST(client.counts().connected == 1U);
}

BOOST_AUTO_TEST_CASE(a_notice_may_be_empty_or_throw) {
  const StandardError errors;
  const HeldPort closed;
  for (const auto& notice : {RpcServer::Notice{}, RpcServer::Notice{[](auto, auto) { throw 7; }}}) {
    TextService service;
    RpcServer server{{.listen = on_free_port().listen, .secret = "a"}, service.dispatcher, notice};
    BOOST_REQUIRE_EQUAL(server.start(), "");
    RpcClient stranger{{.servers = {server.address()}, .secret = "b"}, notice};
    BOOST_TEST(!serves(stranger, hold));
    RpcClient client{{.servers = {closed.endpoint(), server.address()}}, notice};
    BOOST_TEST(serves(client));
  }
  BOOST_TEST(errors.gets("a Notice failed"));
}

BOOST_AUTO_TEST_CASE(a_pool_that_is_missing_or_throws_fails_the_call) {
  using ToPool = Dispatcher::ToPool;
  for (const auto& pool : {ToPool{}, ToPool{[](auto&&) -> bool { throw 7; }}}) {
    Dispatcher dispatcher{{}, pool};
    dispatcher.serve(echo, {.where = Where::pool}, [](auto&, const Text& ask) { return ask; });
    RpcServer server{on_free_port(), dispatcher, {}};
    BOOST_REQUIRE_EQUAL(server.start(), "");
    RpcClient client{{.servers = {server.address()}}, {}};
    BOOST_TEST(result_of(client, echo).why.contains("pool"));
  }
}

BOOST_AUTO_TEST_CASE(the_first_answer_counts_even_with_a_code_that_has_no_name) {
  const StandardError errors;
  World world;
  const Dispatcher::DirectHandler twice = [](auto&, ByteView, Dispatcher::Asked& asked) {
    asked.answer(failure(Code{200}, Executed::maybe, "first"));
    asked.answer({});
    throw std::runtime_error{"too late"};
  };
  world.service.dispatcher.add(extra.id, extra.name, extra.safety, {}, twice);
  RpcClient client{world.to_server(), {}};
  BOOST_CHECK(result_of(client, extra) == failure(Code::unknown, Executed::maybe, "first"));
  BOOST_TEST(errors.gets("an answer is dropped"));
  BOOST_TEST(errors.gets("too late"));
}

BOOST_AUTO_TEST_CASE(an_answer_may_come_after_the_dispatcher_is_gone) {
  std::function<void(const Text&)> respond;
  const auto seen = std::make_shared<int>(0);
  {
    World world;
    world.service.dispatcher.intercept({}, [seen](auto&&...) { ++*seen; });
    RpcClient client{world.to_server(), {}};
    client.call(request_for(hold), forever, {});
    world.service.wait_until_held(1);
    respond = world.service.held.front();
  }
  BOOST_REQUIRE(seen.use_count() == 2);
  std::exchange(respond, nullptr)(Text{});
  BOOST_TEST(*seen == 0);
  BOOST_TEST(seen.use_count() == 1);
}

// --- callbacks that end their owner --------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_handler_may_stop_its_server_and_is_answered) {
  for (const Where where : {Where::reading_thread, Where::pool}) {
    World world{on_free_port(2)};
    serve_extra(world, where, [&server = *world.server] { server.stop(forever); });
    RpcClient client{world.to_server(), {}};
    BOOST_TEST(serves(client, extra));
    BOOST_TEST(eventually([&] { return world.server->counts().connections == 0; }));
  }
}

BOOST_AUTO_TEST_CASE(the_timeout_of_a_handlers_stop_ends_a_call_that_is_never_answered) {
  World world;
  serve_extra(world, Where::reading_thread,
              [&server = *world.server] { server.stop(Duration::min()); });
  RpcClient client{world.to_server(), {}};
  auto held = client.call_soon(request_for(hold), forever);
  BOOST_TEST(serves(client, extra));
  BOOST_CHECK(held.get().code == Code::unavailable);
}

BOOST_AUTO_TEST_CASE(a_handler_may_destroy_its_server_and_no_further_handler_runs) {
  std::atomic<int> ran{0};
  World world{on_free_port(2)};
  RawClient client{*world.server};
  serve_extra(world, Where::reading_thread, [&] {
    world.server.reset();
    ++ran;
  });
  client.ask(extra.id, 2);
  client.hear_answers(2);
  BOOST_TEST(ran == 1);
  BOOST_TEST(client.heard[Code::ok] == 1U);
  BOOST_TEST(client.hears_the_end());
}

BOOST_AUTO_TEST_CASE(a_done_may_destroy_its_client) {
  for (const Drive drive : {Drive::own_thread, Drive::caller}) {
    World world;
    auto client = std::make_unique<RpcClient>(
        RpcClient::Options{.servers = {world.server->address()}, .drive = drive}, nullptr);
    std::atomic<bool> called{false};
    std::atomic<bool> destroyed{false};
    Code held = Code::ok;
    client->call(request_for(hold), forever, [&](CallResult&& result) { held = result.code; });
    client->call(request_for(echo), forever, [&](auto&&) {
      if (eventually([&] { return called.load(); })) {
        client.reset();
        destroyed = true;
      }
    });
    called = true;
    if (drive == Drive::caller) {
      BOOST_CHECK(result_of(*client, hold).code == Code::cancelled);
    }
    BOOST_REQUIRE(eventually([&] { return destroyed.load(); }));
    BOOST_CHECK(held == Code::cancelled);
  }
}

BOOST_AUTO_TEST_CASE(a_notice_may_destroy_its_client) {
  const HeldPort closed;
  std::unique_ptr<RpcClient> client;
  client = std::make_unique<RpcClient>(
      RpcClient::Options{.servers = {closed.endpoint()}, .drive = Drive::caller},
      [&](auto, auto) { client.reset(); });
  Code code = Code::ok;
  client->call(request_for(echo), forever, [&](CallResult&& result) { code = result.code; });
  client->drive([] { return false; });
  BOOST_CHECK(code == Code::cancelled);
}

BOOST_AUTO_TEST_CASE(a_task_may_throw_or_destroy_its_pool) {
  const StandardError errors;
  std::atomic<bool> offered{false};
  std::atomic<bool> last_ran{false};
  auto pool = std::make_unique<WorkPool>(1, 10);
  pool->offer([] { throw 7; });
  pool->offer([&] {
    if (eventually([&] { return offered.load(); })) {
      pool.reset();
    }
  });
  pool->offer([&] { last_ran = true; });
  offered = true;
  BOOST_TEST(eventually([&] { return last_ran.load(); }));
  BOOST_TEST(errors.gets("a task of the pool failed"));
}

// --- durations and options -----------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_stop_without_a_limit_waits_for_the_answer_or_for_a_shorter_stop) {
  World world;
  RpcClient client{world.to_server(), {}};
  auto answered = client.call_soon(request_for(hold), forever);
  auto unanswered = client.call_soon(request_for(hold), forever);
  world.service.wait_until_held(2);
  const std::jthread first_stop{[&] { world.server->stop(forever); }};
  BOOST_TEST(eventually([&] { return !client.connected(); }));
  world.service.held.front()(Text{});
  BOOST_CHECK(answered.get().code == Code::ok);
  world.server->stop(Duration::zero());
  BOOST_TEST(world.server->counts().connections == 0U);
  BOOST_CHECK(unanswered.get().code == Code::unavailable);
}

BOOST_AUTO_TEST_CASE(the_largest_value_of_an_option_means_no_limit) {
  World world{{.listen = on_free_port().listen,
               .connections_max = SIZE_MAX,
               .peer_connections_max = 1,
               .output_bytes_max = SIZE_MAX,
               .write_timeout = forever,
               .hello_timeout = forever,
               .core = {SIZE_MAX, SIZE_MAX, {forever, forever}}}};
  RpcClient client{{.servers = {world.server->address()},
                    .core = {SIZE_MAX, SIZE_MAX, {forever, forever}},
                    .connect_timeout = forever,
                    .back_off = {forever, forever},
                    .waits_for_hello = true},
                   {}};
  BOOST_TEST(serves(client));
}

BOOST_AUTO_TEST_CASE(extreme_durations_do_not_overflow) {
  const Instant now{std::chrono::hours{1}};
  Random random{1};
  BackOff longest{{forever, forever}};
  BackOff negative{{Duration::min(), Duration{-5}}};
  for (int i = 0; i < 3; ++i) {
    BOOST_CHECK(now + longest.next(random) > now);
    BOOST_CHECK(negative.next(random) == Duration::zero());
  }
  BOOST_CHECK(KeepAlive({forever, forever}, now).wake_at() > now);
  BOOST_TEST(timeout_us(now, Instant::min()) == 1U);
}

BOOST_AUTO_TEST_CASE(an_unusable_client_says_why_and_never_falls_back_to_plain_text) {
  World world;
  RpcClient::Options without_file = world.to_server();
  without_file.tls.authority = "/no/such/file";
  for (const auto& options : {RpcClient::Options{}, without_file}) {
    RpcClient client{options, {}};
    client.notify(request_for(echo));
    BOOST_CHECK(result_of(client, echo) ==
                failure(Code::failed_precondition, Executed::no, client.why_unusable()));
  }
  BOOST_TEST(world.server->counts().accepted == 0U);
}

BOOST_AUTO_TEST_CASE(arguments_that_cannot_work_are_refused_at_the_call) {
  TextService service;
  Dispatcher& dispatcher = service.dispatcher;
  BOOST_TEST(RpcServer(on_free_port(0), dispatcher, {}).start().ends_with("must be at least 1"));
  BOOST_CHECK_THROW(dispatcher.add(echo.id, "taken", {}, {}, {}), std::invalid_argument);
  BOOST_CHECK_THROW(dispatcher.add(5'000, "large", {}, {}, {}), std::invalid_argument);
  BOOST_CHECK_THROW(dispatcher.add(extra.id, "", {}, {}, {}), std::invalid_argument);
  BOOST_CHECK_THROW(dispatcher.watch_arriving(extra.id, {}), std::invalid_argument);
  BOOST_CHECK_THROW(WorkPool(0, 1), std::invalid_argument);
  BOOST_CHECK_THROW(service.pool.offer({}), std::invalid_argument);
}

BOOST_AUTO_TEST_CASE(a_function_of_the_other_drive_is_refused) {
  World world;
  RpcClient threaded{world.to_server(), {}};
  BOOST_CHECK_THROW(threaded.drive([] { return true; }), std::logic_error);
  BOOST_CHECK_THROW(threaded.last_failure(), std::logic_error);
  RpcClient driven{{.servers = {world.server->address()}, .drive = Drive::caller}, {}};
  BOOST_CHECK(driven.call_soon(request_for(echo)).get().code == Code::failed_precondition);
}

// --- the order of calls --------------------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_server_runs_once) {
  TextService service;
  RpcServer server{on_free_port(), service.dispatcher, {}};
  BOOST_TEST(server.address().off);
  server.stop(forever);
  BOOST_TEST(server.bind().has_value());
  RpcClient client{{.servers = {server.address()}}, {}};
  BOOST_TEST(server.bind().has_value());
  BOOST_TEST(server.start() == "");
  BOOST_TEST(server.start().ends_with("runs once"));
  BOOST_TEST(serves(client));
  server.stop(forever);
  server.stop(forever);
  BOOST_TEST(server.start().ends_with("runs once"));
  BOOST_TEST(server.bind().error().message.ends_with("runs once"));
}

BOOST_AUTO_TEST_CASE(a_start_that_failed_may_be_repeated) {
  World world;
  RpcServer second{{.listen = world.server->address()}, world.service.dispatcher, {}};
  BOOST_TEST(second.start() != "");
  world.server.reset();
  BOOST_TEST(second.start() == "");
  RpcClient client{{.servers = {second.address()}}, {}};
  BOOST_TEST(serves(client));
}

BOOST_AUTO_TEST_CASE(a_method_may_be_added_while_a_call_runs) {
  static constexpr Method<Text, Text> added{.id = 1'000, .name = "test.added"};
  World world;
  serve_extra(world, Where::reading_thread, [&] {
    world.service.dispatcher.serve(added, {}, [](auto&, const Text& ask) { return ask; });
  });
  RpcClient client{world.to_server(), {}};
  BOOST_TEST(serves(client, extra));
  BOOST_TEST(serves(client, added));
}

BOOST_AUTO_TEST_CASE(a_forked_child_may_destroy_its_copies) {
  auto world = std::make_unique<World>();
  auto client = std::make_unique<RpcClient>(world->to_server(), nullptr);
  BOOST_TEST(serves(*client));
  RpcClient::Options options = world->to_server();
  options.drive = Drive::caller;
  auto driven = std::make_unique<RpcClient>(options, nullptr);
  BOOST_TEST(serves(*driven));
  const pid_t child = ::fork();
  if (child == 0) {
    const bool is_refused = result_of(*client, echo).code == Code::failed_precondition;
    client.reset();
    driven.reset();
    world.reset();
    ::_exit(is_refused ? 0 : 1);
  }
  int status = -1;
  BOOST_TEST(::waitpid(child, &status, 0) == child);
  BOOST_TEST(status == 0);
  BOOST_TEST(serves(*client));
  BOOST_TEST(client->counts().connected == 1U);
  BOOST_TEST(serves(*driven));
  BOOST_TEST(driven->counts().connected == 1U);
}

BOOST_AUTO_TEST_CASE(an_empty_handler_fails_each_call_of_its_method) {
  const Dispatcher::AnyHandler handlers[] = {Dispatcher::Handler{}, Dispatcher::LateHandler{},
                                             Dispatcher::DirectHandler{}};
  for (const Dispatcher::AnyHandler& empty : handlers) {
    for (const Where where : {Where::reading_thread, Where::pool}) {
      World world;
      world.service.dispatcher.add(extra.id, extra.name, extra.safety, {.where = where}, empty);
      RpcClient client{world.to_server(), {}};
      BOOST_TEST((result_of(client, extra).code == Code::internal));
      BOOST_TEST((result_of(client, extra).code == Code::internal));
      BOOST_TEST(serves(client));
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::rpc
