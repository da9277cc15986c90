#include "common/replica/loop/requests/request_queue.h"

#include <map>
#include <string>

#include <boost/test/unit_test.hpp>

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_request_queue)

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Space = storage::Journal::Space;

constexpr Duration timeout = seconds{5};

Command put(const std::string& key) {
  return {.verb = Verb::put, .key = key};
}

Command get(const std::string& key) {
  return {.verb = Verb::get, .key = key};
}

/// A queue with its open requests and a clock.
struct World final : HostDriver {
  void reserve(const std::string& key, std::uint64_t holder, std::uint64_t lives_ms) {
    std::vector<ChangeBatch> batches{{.turns = {{key, holder, lives_ms}}}};
    queue.take_reservations(batches, time);
    BOOST_TEST(batches.empty());
    time += milliseconds{1};
  }
  RequestId add(Command command) {
    const RequestId id{++last_id};
    queue.add({.command = std::move(command), .submitted = time, .id = id});
    time += milliseconds{1};
    return id;
  }
  /// Returns the keys of the delivered requests. A refused request shows as `-`.
  std::string serve() {
    std::string keys;
    queue.serve(time, host, [&](WaitingRequest& request, Admission admission) {
      if (admission.action == Admission::Action::refuse) {
        keys += '-';
        return open.answer(request.id, {.status = Status::unavailable});
      }
      keys += request.command.key;
      open.mark_delivered(request);
      if (!host.knows_time) {
        queue.block_writes_behind(request);
      }
    });
    return keys;
  }
  bool holds(Command command) {
    const std::size_t waiting = queue.size();
    add(std::move(command));
    serve();
    return queue.size() > waiting;
  }
  Instant due() const { return queue.due(time, host); }

  Instant now() const override { return time; }
  void note(Level, std::string_view) override {}
  void send(std::vector<Send>&) override {}
  void answer(RequestId id, const Reply& reply, const Service::Done&) override {
    replies[id] = reply;
  }
  bool may_be_in_outage() const override { return false; }
  Outage outage() override { return {}; }
  void fail(const std::string& why) override { BOOST_FAIL(why); }

  Instant time{seconds{1}};
  std::uint64_t last_id = 0;
  HostFacts host;
  std::map<RequestId, Reply> replies;
  OpenRequests open{*this, timeout, nullptr};
  RequestQueue queue{open,
                     {.timeout = timeout, .turn_requests_max = 4, .turn_bytes_max = SIZE_MAX}};
};

}  // namespace

BOOST_AUTO_TEST_CASE(reads_pass_waiting_writes_and_writes_keep_their_order_across_reasons) {
  World world;
  world.reserve("a", 1, 1000);
  BOOST_TEST(world.holds(put("a")));
  world.host.space = Space::wait;
  BOOST_TEST(world.holds(put("b")));
  world.host.is_starting = true;
  BOOST_TEST(world.holds(put("c")));
  world.add(get("r"));
  BOOST_TEST(world.serve() == "r");

  world.add(put("d"));
  world.host = {};
  world.reserve("a", 1, 0);
  BOOST_TEST(world.serve() == "abcd");
  BOOST_TEST(world.queue.empty());
}

BOOST_AUTO_TEST_CASE(a_full_turn_leaves_the_rest_for_a_turn_that_is_due_at_once) {
  World world;
  for (const char* const key : {"a", "b", "c", "d", "e"}) {
    world.add(put(key));
  }
  BOOST_TEST(world.serve() == "abcd");
  BOOST_TEST((world.due() == world.time));
  BOOST_TEST(world.serve() == "e");
  BOOST_TEST((world.due() == never));
}

BOOST_AUTO_TEST_CASE(a_request_that_times_out_in_the_queue_releases_its_bytes) {
  World world;
  world.host.space = Space::wait;
  BOOST_TEST(world.holds({.verb = Verb::put, .key = "a", .value = Bytes(1000, 'v')}));
  BOOST_TEST(world.queue.take_released_bytes() == 0U);
  world.time += timeout;
  BOOST_TEST(world.serve() == "-");
  BOOST_TEST(world.queue.take_released_bytes() > 1000U);
}

BOOST_AUTO_TEST_CASE(the_start_ends_when_a_waiting_write_has_used_half_of_its_time) {
  World world;
  world.queue.start_until(world.time + timeout);
  world.host.is_starting = true;
  const Instant submitted = world.time;
  BOOST_TEST(world.holds(put("a")));
  BOOST_TEST((world.due() == submitted + timeout / 2));
  BOOST_TEST(!world.queue.is_starting(world.due()));
}

BOOST_AUTO_TEST_CASE(writes_wait_behind_a_write_without_the_time_but_its_resubmission_does_not) {
  World world;
  world.host.knows_time = false;
  const RequestId first = world.add(put("a"));
  world.add(put("b"));
  BOOST_TEST(world.serve() == "a");
  BOOST_TEST((world.due() == never));

  world.host.knows_time = true;
  Command returned = put("a");
  returned.stamp.now_ms = Stamp::time_unknown;
  world.queue.resubmit(first, std::move(returned), world.time);
  BOOST_TEST(world.serve() == "a");
  world.open.answer(first, {});
  BOOST_TEST(world.serve() == "b");
}

BOOST_AUTO_TEST_CASE(no_plain_write_overtakes_one_that_waits_for_a_reserved_key) {
  World world;
  world.reserve("a", 1, 1000);
  BOOST_TEST(!world.holds(put("b")));
  BOOST_TEST(world.holds(put("a")));
  BOOST_TEST(world.holds(put("b")));
  BOOST_TEST(!world.holds(get("a")));
  BOOST_TEST(!world.holds({.verb = Verb::update, .key = "a"}));
  BOOST_TEST(world.serve() == "");
  world.reserve("a", 1, 0);
  BOOST_TEST(world.serve() == "ab");
  BOOST_TEST((world.due() == never));
}

BOOST_AUTO_TEST_CASE(
    a_reservation_holds_batches_of_its_keys_and_one_of_all_keys_holds_every_write) {
  World world;
  world.reserve("a", 1, 1000);
  BOOST_TEST(world.holds({.verb = Verb::batch, .writes = {{.key = "b"}, {.key = "a"}}}));
  World wide;
  wide.reserve("", 1, 1000);
  BOOST_TEST(wide.holds({.verb = Verb::erase, .key = "z"}));
  World sweeping;
  sweeping.reserve("a", 1, 1000);
  BOOST_TEST(!sweeping.holds({.verb = Verb::expire, .writes = {{.key = "a"}}}));
  sweeping.reserve("", 1, 1000);
  BOOST_TEST(sweeping.holds({.verb = Verb::expire, .writes = {{.key = "b"}}}));
}

BOOST_AUTO_TEST_CASE(a_write_waits_only_for_the_reservation_that_it_found_and_not_for_ever) {
  World world;
  world.reserve("a", 1, 1000);
  BOOST_TEST(world.holds(put("a")));
  world.reserve("a", 2, 1000);
  BOOST_TEST(world.serve() == "a");

  const Instant arrived = world.time;
  BOOST_TEST(world.holds(put("a")));
  BOOST_TEST((world.due() < arrived + milliseconds{1000}));
  for (; world.serve().empty(); world.time += milliseconds{100}) {
    BOOST_REQUIRE((world.time < arrived + KeyReservations::wait_max));
    world.reserve("a", 2, 1000);
  }
  BOOST_TEST((world.time >= arrived + KeyReservations::wait_max));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::host
