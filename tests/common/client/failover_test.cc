#include "common/client/failover.h"

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(client_failover)

using namespace kv;
using namespace kv::client;
using namespace std::chrono_literals;

namespace {

CallResult says(Status status, std::string why = {}) {
  return {.outcome = Outcome::answered,
          .reply = {.status = status, .value = {}, .why = std::move(why)},
          .why = {}};
}

const CallResult silence{.outcome = Outcome::timed_out, .reply = {}, .why = "silent"};
const CallResult hang_up{.outcome = Outcome::lost, .reply = {}, .why = "lost"};
const CallResult closed_port = not_sent("refused", Obstacle::no_listener, "Start it");

/// How one server behaves, and what it got. Silence takes the whole timeout.
struct ListedServer {
  CallResult to_ping = says(Status::ok);
  CallResult to_others = says(Status::ok);
  Duration takes = 1ms;
  std::string memory;
  int operations = 0;  // without pings

  void always(const CallResult& result) { to_ping = to_others = result; }
};

struct ListedTransport final : Transport {
  ListedTransport(ListedServer& its_server, Instant& its_time) : fake(its_server), time(its_time) {}

  CallResult call(const Command& command, Duration timeout) override {
    const bool ping = command.verb == Verb::ping;
    const CallResult& result = ping ? fake.to_ping : fake.to_others;
    fake.operations += ping ? 0 : 1;
    time += result.outcome == Outcome::timed_out ? timeout : ping ? Duration{1ms} : fake.takes;
    return result;
  }
  std::string memory() const override { return fake.memory; }
  std::string server() const override { return "fake"; }

  ListedServer& fake;
  Instant& time;
};

struct ServerList : EventSink {
  ServerList() {
    std::vector<std::unique_ptr<Transport>> transports;
    transports.reserve(servers.size());
    for (ListedServer& server : servers) {
      transports.push_back(std::make_unique<ListedTransport>(server, time));
    }
    const auto pause = [this](Duration duration) {
      time += duration;
      on_pause();
    };
    failover = std::make_unique<Failover>(
        std::move(transports),
        Failover::Options{.name = "list", .now = [this] { return time; }, .pause = pause}, *this);
  }
  void event(Level, std::string_view) override {}
  void report(std::string_view text) override { told += text; }

  CallResult call(Verb verb) const {
    Command command;
    command.verb = verb;
    return failover->call(command, 2s);
  }

  std::vector<ListedServer> servers{3};
  Instant time{};
  std::function<void()> on_pause = [] {};
  std::string told;
  std::unique_ptr<Failover> failover;
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(a_write_passes_paused_servers_and_runs_once, ServerList) {
  servers[0].always(silence);
  servers[1].always(silence);
  BOOST_TEST((call(Verb::put) == says(Status::ok)));
  BOOST_TEST(servers[0].operations + servers[1].operations == 0);
  BOOST_TEST(servers[2].operations == 1);
  BOOST_TEST((time < Instant{2s}));
  BOOST_TEST(told == "moved from fake to fake: silent");
}

BOOST_FIXTURE_TEST_CASE(a_read_moves_on_and_the_client_stays_there, ServerList) {
  servers[0].to_others = silence;
  BOOST_TEST((call(Verb::get) == says(Status::ok)));
  servers[0].to_others = says(Status::ok);
  call(Verb::get);
  BOOST_TEST(servers[1].operations == 2);
  BOOST_TEST(told.contains("answered a PING"));  // so it is not paused
}

BOOST_FIXTURE_TEST_CASE(a_replica_that_cannot_serve_is_left, ServerList) {
  servers[0].to_others = says(Status::unavailable, "no majority");
  BOOST_TEST((call(Verb::put) == says(Status::ok)));
  BOOST_TEST(told.ends_with("UNAVAILABLE no majority"));
}

BOOST_FIXTURE_TEST_CASE(when_none_serves_the_reason_of_a_server_is_the_result, ServerList) {
  servers[0].always(closed_port);
  servers[1].to_others = says(Status::unavailable, "no majority");
  servers[2].always(silence);
  BOOST_TEST((call(Verb::put) == servers[1].to_others));
  BOOST_TEST((call(Verb::get) == servers[1].to_others));
}

BOOST_AUTO_TEST_CASE(a_write_in_doubt_goes_to_no_other_store_but_the_next_one_does) {
  for (const CallResult& doubt : {silence, hang_up, says(Status::unknown)}) {
    ServerList list;
    list.servers[0].to_others = doubt;
    const CallResult result = list.call(Verb::put);
    BOOST_TEST((result.outcome == doubt.outcome && result.reply == doubt.reply));
    BOOST_TEST(list.servers[1].operations == 0);
    BOOST_TEST((list.call(Verb::put) == says(Status::ok)));
    BOOST_TEST(list.servers[0].operations == 1);
  }
}

BOOST_FIXTURE_TEST_CASE(a_write_in_doubt_is_repeated_only_where_it_is_remembered, ServerList) {
  servers[0].memory = servers[2].memory = "cluster";
  servers[1].memory = "alone";
  servers[0].to_others = hang_up;
  BOOST_TEST((call(Verb::put) == says(Status::ok)));
  BOOST_TEST(servers[1].operations == 0);
}

BOOST_FIXTURE_TEST_CASE(a_later_refusal_does_not_end_the_doubt, ServerList) {
  servers[0].memory = servers[1].memory = servers[2].memory = "cluster";
  servers[0].to_others = hang_up;
  servers[1].to_others = says(Status::unavailable, "no majority");
  servers[2].to_others = says(Status::aborted);
  const CallResult result = call(Verb::put);
  BOOST_TEST((result.outcome == Outcome::lost));
  BOOST_TEST(result.advice.ends_with("UNAVAILABLE no majority"));
}

BOOST_FIXTURE_TEST_CASE(a_refused_write_with_copies_under_way_goes_to_no_other, ServerList) {
  servers[0].to_others = says(Status::unavailable);
  servers[0].to_others.copies_under_way = true;
  call(Verb::put);
  BOOST_TEST(servers[1].operations == 0);
}

BOOST_FIXTURE_TEST_CASE(a_slow_refusal_is_not_traded_for_a_timeout, ServerList) {
  servers[0].to_others = says(Status::unavailable);
  servers[0].takes = 1200ms;
  BOOST_TEST((call(Verb::put) == says(Status::unavailable)));
}

BOOST_AUTO_TEST_CASE(a_full_store_an_abort_or_a_bad_request_is_no_reason_to_move) {
  const CallResult full{.outcome = Outcome::answered,
                        .reply = Reply::failure(Status::unavailable, FailureReason::store_is_full)};
  for (const CallResult& result : {full, says(Status::aborted), not_sent("too long")}) {
    ServerList list;
    list.servers[0].to_others = result;
    BOOST_TEST((list.call(Verb::put) == result));
    list.call(Verb::get);
    BOOST_TEST(list.servers[1].operations == 0);
  }
}

BOOST_FIXTURE_TEST_CASE(it_waits_for_servers_to_start_but_not_until_the_timeout, ServerList) {
  for (ListedServer& server : servers) {
    server.always(closed_port);
  }
  BOOST_TEST(call(Verb::put).advice == "Start it");
  BOOST_TEST((time < Instant{2s}));
  on_pause = [this] { servers[1].always(says(Status::ok)); };
  BOOST_TEST((call(Verb::put) == says(Status::ok)));
}

BOOST_AUTO_TEST_SUITE_END()
