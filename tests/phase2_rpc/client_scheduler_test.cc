// Replicas and new connections wait for a part of the work for busy clients, not for all of it.
#include "phase2_rpc/server/client_scheduler.h"

#include <string>

#include <boost/test/unit_test.hpp>

#include "phase2_rpc/kv_methods.h"
#include "server/replica/peers/peer_messages.h"
#include "tests/eventually.h"
#include "tests/phase2_rpc/raw_client.h"
#include "tests/server/replica/peer_world.h"

namespace kv::rpc {
BOOST_AUTO_TEST_SUITE(phase2_client_scheduler)

namespace {

void work_for(Duration duration) {
  const Instant end = host::run_now() + duration;
  BOOST_REQUIRE(eventually([end] { return host::run_now() >= end; }));
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_loop_looks_for_others_after_each_portion_of_clients_work) {
  boost::asio::io_context loop;
  ClientScheduler clients{loop};
  std::string order;
  boost::asio::post(loop, [&] {
    for (const char client : {'a', 'b', 'c'}) {
      const auto work = [&, client](Instant) {
        order += client;
        boost::asio::post(loop, [&] { order += '!'; });  // another event
        work_for(ClientScheduler::portion);
      };
      if (!clients.run(host::run_now(), work)) {
        clients.wait(work);
      }
    }
  });
  loop.run();
  BOOST_TEST(order == "a!b!c!");
}

BOOST_AUTO_TEST_CASE(small_pieces_of_work_run_at_once) {
  boost::asio::io_context loop;
  ClientScheduler clients{loop};
  int ran = 0;
  BOOST_TEST(clients.run(host::run_now(), [&](Instant) { ++ran; }));
  BOOST_TEST(ran == 1);
}

BOOST_AUTO_TEST_CASE(clients_that_have_every_place_do_not_keep_a_replica_out) {
  server::Station one{
      1, {}, "", "quintet", {}, {}, {.connections_max = 2, .peer_connections_max = 1}};
  RawClient first{*one.server};
  first.ask(server::peer_messages_method + 1);
  first.hear_answers(1);
  RawClient second{*one.server};
  second.ask(server::peer_messages_method + 1);
  second.hear_answers(1);
  RawClient third{*one.server};
  third.ask(server::peer_messages_method + 1);
  third.hear_answers(1);
  BOOST_TEST(third.heard[Code::unavailable] == 1U);
  BOOST_TEST(third.not_executed == 1U);
  BOOST_TEST(third.hears_the_end());
  BOOST_TEST(one.server->counts().refused == 1U);
  server::Station two{2};
  one.peers_at({one.server->address(), two.server->address()});
  two.peers_at({one.server->address(), two.server->address()});
  two.wait_until([&] { return two.transport->connected({1}); });
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::rpc
