// Load over RPC against a real server in this process.
#include "tools/load/clients/load_rpc.h"

#include <csignal>
#include <mutex>
#include <utility>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/os/clock.h"
#include "common/os/process/descriptor.h"
#include "common/store/sharded_store.h"
#include "phase2_rpc/server/kv_skeleton.h"
#include "phase2_rpc/server/rpc_server.h"
#include "phase2_rpc/server/server_methods.h"
#include "server/store/store_service.h"
#include "tests/phase1_sockets/fake_servers.h"
#include "tests/tools/load/connected_load.h"
#include "tools/load/clients/load_run.h"

namespace kv::load {
BOOST_AUTO_TEST_SUITE(tools_load_rpc)

namespace {

/// A store that gives wrong answers, refuses reads, or is silent, when the test says so.
struct Service : kv::Service {
  void submit(const Command& command, Done done) override {
    if (const std::lock_guard lock{mutex}; silent) {
      return waiting.push_back(std::move(done));
    }
    Reply reply;
    store.apply(command, reply);
    if (command.verb == Verb::get && lies) {
      reply.value = "a lie";
    }
    if (command.verb == Verb::get && refuses) {
      reply = {.status = Status::aborted, .value = {}, .why = "told to"};
    }
    done(reply);
  }
  bool healthy() const override { return true; }
  void set_silent(bool now) {
    const std::lock_guard lock{mutex};
    silent = now;
    for (const Done& done : std::exchange(waiting, {})) {
      done({.status = Status::unavailable, .value = {}, .why = "it was silent"});
    }
  }

  ShardedStore store;
  std::mutex mutex;
  bool silent = false;
  std::vector<Done> waiting;
  bool lies = false;
  bool refuses = false;
};

struct World {
  World() {
    rpc::serve_service(dispatcher, service);
    rpc::serve_server_methods(dispatcher, [] { return true; });
    BOOST_REQUIRE_EQUAL(server.start(), "");
  }
  ~World() { service.set_silent(false); }

  Plan plan() const {
    Plan plan;
    plan.target = {Dialect::line, Transport::rpc, {server.address()}};
    plan.mix.transport = Transport::rpc;
    plan.mix.keys = 50;
    plan.clients = 3;
    plan.depth = 4;
    plan.requests_max = 500;
    return plan;
  }

  /// The results of a complete run.
  Outcome play() const {
    const auto load = connected_load(plan());
    load->fill();
    return load->run();
  }

  Service service;
  rpc::Dispatcher dispatcher{[] { return host::run_now(); },
                             [](const std::function<void()>&) { return false; }};
  rpc::RpcServer server{
      {.listen = {.host = "127.0.0.1", .port = 0}}, dispatcher, [](Level, std::string_view) {}};
};

}  // namespace

BOOST_AUTO_TEST_CASE(every_key_is_put_and_every_answer_is_right) {
  World world;
  const auto load = connected_load(world.plan());
  BOOST_TEST(load->fill().ops == 50U);
  BOOST_TEST(world.service.store.size() == 50U);
  const Outcome outcome = load->run();
  BOOST_TEST(outcome.ops == 500U);
  BOOST_TEST(outcome.errors == 0U);
}

BOOST_AUTO_TEST_CASE(an_open_loop_starts_all_that_is_due) {
  World world;
  Plan plan = world.plan();
  plan.rate = 100'000;
  plan.mix.with_ids = true;
  const auto load = connected_load(plan);
  load->fill();
  BOOST_TEST(load->run().ops == 500U);
}

BOOST_AUTO_TEST_CASE(an_interrupted_run_says_what_it_came_to) {
  for (const std::uint64_t rate : {0U, 1000U}) {
    World world;
    Plan plan = world.plan();
    plan.requests_max = UINT64_MAX;
    plan.seconds = 600;
    plan.rate = rate;
    plan.timeout = std::chrono::milliseconds{100};
    plan.progress = [&world](const Outcome&) {
      world.service.set_silent(true);  // calls under way must not hold it up
      BOOST_TEST(::pthread_kill(::pthread_self(), SIGINT) == 0);
    };
    const auto load = connected_load(plan);
    load->fill();
    const Outcome outcome = load->run();
    BOOST_TEST(outcome.ops > 0U);
    BOOST_TEST(outcome.seconds < 60);
  }
}

BOOST_AUTO_TEST_CASE(a_wrong_answer_is_an_error) {
  World world;
  world.service.lies = true;
  const Outcome outcome = world.play();
  BOOST_TEST(outcome.errors > 0U);
  BOOST_TEST(outcome.first_error.value().contains("a lie"));
}

BOOST_AUTO_TEST_CASE(a_refusal_is_counted_as_what_it_says) {
  World world;
  world.service.refuses = true;
  const Outcome outcome = world.play();
  BOOST_TEST(outcome.errors > 0U);
  BOOST_TEST(outcome.aborted == outcome.errors);
}

BOOST_AUTO_TEST_CASE(a_server_that_is_not_there_is_said_so) {
  const host::Descriptor not_listening{test::bound_socket(SOCK_STREAM)};
  const std::uint16_t port = host::address_of(not_listening.number()).port();
  Plan plan;
  plan.target = {Dialect::line, Transport::rpc, {{.host = "127.0.0.1", .port = port}}};
  plan.timeout = std::chrono::milliseconds{50};
  const auto load = connect_load(plan);
  BOOST_REQUIRE(!load.has_value());
  BOOST_TEST(load.error().message.contains("rpc://127.0.0.1:" + std::to_string(port)));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::load
