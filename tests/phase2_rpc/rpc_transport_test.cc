#include "phase2_rpc/console/rpc_transport.h"

#include <future>

#include <boost/test/unit_test.hpp>

#include "phase2_rpc/kv_methods.h"
#include "tests/phase2_rpc/rpc_world.h"

namespace kv::rpc {
BOOST_AUTO_TEST_SUITE(phase2_rpc_transport)

namespace {

using namespace std::chrono_literals;

struct NoLog final : client::EventSink {
  void event(Level, std::string_view) override {}
};

RpcServer::Options replica_at(const host::Endpoint& address) {
  RpcServer::Options options{.listen = address, .threads = 1};
  options.core.memory = "one cluster";
  return options;
}

Reply refuse_put(const CallContext&, const Put&) {
  return {.status = Status::unavailable, .value = {}, .why = "no majority"};
}

client::CallResult put_through(RpcTransport& transport) {
  Command put{.verb = Verb::put, .key = "k", .value = "v"};
  put.origin = {.client = "me", .sequence = 1, .first_outstanding = 1};
  return transport.call(put, 30s);
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_replicas_refusal_reaches_the_console_with_its_reason) {
  texts::TextService service;
  service.dispatcher.serve(kv_put, {}, refuse_put);
  RpcServer server{replica_at({}), service.dispatcher, texts::ignore};
  BOOST_REQUIRE_EQUAL(server.start(), "");
  NoLog log;
  RpcTransport transport{{.servers = {server.address()}}, "replica", log};
  const client::CallResult result = put_through(transport);
  BOOST_TEST((result.reply.status == Status::unavailable));
  BOOST_TEST(result.reply.why == "no majority");
  BOOST_TEST(transport.memory() == "one cluster");
}

BOOST_AUTO_TEST_CASE(a_write_that_lost_its_answer_is_unknown_although_its_retry_is_refused) {
  texts::TextService before;
  before.dispatcher.serve_late(kv_put, {}, [&](const CallContext&, const Put&, auto respond) {
    const std::lock_guard lock{before.mutex};
    before.held.emplace_back([respond = std::move(respond)](const texts::Text&) {});
    before.came.notify_all();
  });
  RpcServer dying{replica_at({}), before.dispatcher, texts::ignore};
  BOOST_REQUIRE_EQUAL(dying.start(), "");
  const host::Endpoint address = dying.address();
  NoLog log;
  RpcTransport transport{{.servers = {address}}, "replica", log};
  auto result = std::async(std::launch::async, [&] { return put_through(transport); });
  before.wait_until_held(1);
  dying.stop(0ms);

  texts::TextService after;
  after.dispatcher.serve(kv_put, {}, refuse_put);
  RpcServer restarted{replica_at(address), after.dispatcher, texts::ignore};
  BOOST_REQUIRE_EQUAL(restarted.start(), "");
  const Reply reply = result.get().reply;
  BOOST_TEST((reply.status == Status::unknown));
  BOOST_TEST(reply.why == "no majority");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::rpc
