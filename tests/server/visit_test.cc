// Another thread answers in the place of a loop that sleeps.
#include <atomic>
#include <future>
#include <string>
#include <thread>

#include <boost/test/unit_test.hpp>

#include "common/os/net/event_loop.h"
#include "tests/eventually.h"
#include "tests/phase1_sockets/socket_client.h"
#include "tests/server/door_world.h"

namespace kv::server {
BOOST_AUTO_TEST_SUITE(sockets_visit)

namespace {

struct RunningLoop {
  ~RunningLoop() {
    loop->post([this] { loop->stop(); });
    thread.join();
  }
  bool visit() {
    return loop->visit([] { return true; });
  }

  const std::unique_ptr<host::EventLoop> loop = must(host::EventLoop::open());
  std::thread thread{[this] { loop->run(); }};
};

struct LeftOver final : host::Again {
  void again() override { is_done = true; }
  std::atomic<bool> is_done{false};
};

/// Often enough to meet the loop asleep, waking and awake.
constexpr std::size_t visit_rounds = 300;

FrontDoorOptions with_resp() {
  return {.resp = {.host = "127.0.0.1", .port = 0, .off = false}};
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_loop_that_does_not_run_has_no_visitors) {
  BOOST_TEST(!must(host::EventLoop::open())->visit([] { return true; }));
}

BOOST_FIXTURE_TEST_CASE(a_loop_has_visitors_only_while_it_sleeps, RunningLoop) {
  std::promise<void> has_begun;
  std::promise<void> may_end;
  loop->post([&has_begun, end = may_end.get_future().share()] {
    has_begun.set_value();
    end.wait();
  });
  has_begun.get_future().wait();
  BOOST_TEST(!visit());
  may_end.set_value();
  BOOST_TEST(eventually([this] { return visit(); }));
}

BOOST_FIXTURE_TEST_CASE(one_sleep_has_a_limited_number_of_visits, RunningLoop) {
  BOOST_REQUIRE(eventually([this] { return visit(); }));
  for (int visits = 1; visits < host::EventLoop::visits_a_sleep_max; ++visits) {
    BOOST_TEST(visit());
  }
  BOOST_TEST(!visit());
}

BOOST_AUTO_TEST_CASE(the_loop_wakes_for_what_a_visitor_leaves) {
  LeftOver rest;
  RunningLoop running;
  const auto leave_rest = [&] {
    running.loop->again(rest);
    return true;
  };
  BOOST_REQUIRE(eventually([&] { return running.loop->visit(leave_rest); }));
  BOOST_TEST(eventually([&] { return rest.is_done.load(); }));
}

BOOST_AUTO_TEST_CASE(a_connection_goes_on_whichever_thread_has_answered) {
  PatientService service;
  DoorWorld world{&service, with_resp()};
  sockets::TcpTalk line{world.door->tcp()};
  sockets::TcpTalk resp{world.door->resp()};
  for (std::size_t round = 0; round < visit_rounds; ++round) {
    line.send("GET k" + std::to_string(round) + "\n");
    service.wait_for(2 * round + 1);
    resp.send("INCR n\r\n");
    service.answer(2 * round);
    service.wait_for(2 * round + 2);
    service.answer(2 * round + 1);
    BOOST_REQUIRE(line.receive_line() == "VALUE k" + std::to_string(round) + "\n");
    BOOST_REQUIRE(resp.receive_line() == ":" + std::to_string(round + 1) + "\r\n");
  }
}

BOOST_AUTO_TEST_CASE(requests_behind_the_answered_one_need_no_further_input) {
  PatientService service;
  DoorWorld world{&service, with_resp()};
  for (std::size_t round = 0; round < visit_rounds; ++round) {
    sockets::TcpTalk resp{world.door->resp()};
    resp.send("SET a 1\r\nQUIT\r\n");
    service.wait_for(round + 1);
    service.answer(round);
    BOOST_REQUIRE(resp.receive_until_closed() == "+OK\r\n+OK\r\n");
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::server
