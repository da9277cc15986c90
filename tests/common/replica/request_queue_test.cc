#include "common/replica/loop/requests/request_queue.h"

#include <map>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/kv/command_group.h"

namespace kv::host {
BOOST_AUTO_TEST_SUITE(host_request_queue)

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Space = storage::Journal::Space;

constexpr Duration timeout = seconds{5};
constexpr std::size_t window_bytes = 10'000;

Command put(const std::string& key) {
  return {.verb = Verb::put, .key = key};
}

/// Returns a write that is long enough to fill the WriteWindow (the limit on bytes in flight) by
/// itself.
Command long_put(const std::string& key) {
  return {.verb = Verb::put, .key = key, .value = Bytes(window_bytes, 'v')};
}

Command numbered(Command write, std::uint64_t sequence) {
  write.origin = {.client = "c", .sequence = sequence};
  return write;
}

Command get(const std::string& key) {
  return {.verb = Verb::get, .key = key};
}

/// A RequestQueue with its OpenRequests and a manual clock.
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
  /// Serves the queue once, and returns the keys of the delivered requests. A refused request shows
  /// as `-`.
  std::string serve() {
    std::string keys;
    open.window().advance(time, {});
    queue.serve(time, host, [&](WaitingRequest& request, Admission admission) {
      if (admission.action == Admission::Action::refuse) {
        keys += '-';
        return request.has_waited_for_capacity
                   ? open.refuse_for_overload(request)
                   : open.answer(request.id, {.status = Status::unavailable});
      }
      keys += request.command.key;
      open.mark_delivered(request, time);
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
  /// Delivers a write that fills the WriteWindow, so that further long writes must wait, and
  /// returns its ID.
  RequestId fill_window() {
    const RequestId id = add(numbered(long_put("l"), 7));
    BOOST_TEST(serve() == "l");
    return id;
  }
  /// Lets a delivered write succeed now. A full window then counts as overload, and not as a
  /// stalled protocol.
  void succeed_once(RequestId delivered) {
    serve();
    open.answer(delivered, {});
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
  OpenRequests open{*this, timeout, window_bytes, nullptr};
  RequestQueue queue{open,
                     {.timeout = timeout, .turn_requests_max = 4, .turn_bytes_max = SIZE_MAX}};
};

}  // namespace

BOOST_AUTO_TEST_CASE(
    reads_overtake_waiting_writes_but_writes_keep_their_order_whatever_they_wait_for) {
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

BOOST_AUTO_TEST_CASE(
    if_more_requests_wait_than_one_turn_of_the_host_loop_may_deliver_the_next_turn_is_due_at_once) {
  World world;
  for (const char* const key : {"a", "b", "c", "d", "e"}) {
    world.add(put(key));
  }
  BOOST_TEST(world.serve() == "abcd");
  BOOST_TEST((world.due() == world.time));
  BOOST_TEST(world.serve() == "e");
  BOOST_TEST((world.due() == never));
}

BOOST_AUTO_TEST_CASE(
    a_request_that_times_out_in_the_queue_no_longer_counts_against_the_byte_limit) {
  World world;
  world.host.space = Space::wait;
  BOOST_TEST(world.holds({.verb = Verb::put, .key = "a", .value = Bytes(1000, 'v')}));
  BOOST_TEST(world.queue.take_released_bytes() == 0U);
  world.time += timeout;
  BOOST_TEST(world.serve() == "-");
  BOOST_TEST(world.queue.take_released_bytes() > 1000U);
}

BOOST_AUTO_TEST_CASE(
    a_small_write_does_not_overtake_a_large_write_that_waits_because_too_much_is_in_flight) {
  World world;
  const RequestId first = world.fill_window();
  BOOST_TEST(!world.holds(put("a")));
  BOOST_TEST(world.holds(long_put("b")));
  BOOST_TEST(world.holds(put("c")));
  BOOST_TEST(!world.holds(get("r")));
  world.open.answer(first, {});
  BOOST_TEST(world.serve() == "bc");
}

BOOST_AUTO_TEST_CASE(
    a_large_write_does_not_overtake_small_writes_that_wait_for_the_next_turn_of_the_host_loop) {
  World world;
  const RequestId first = world.fill_window();
  world.host.space = Space::wait;
  for (const char* const key : {"a", "b", "c", "d", "e"}) {
    BOOST_TEST(world.holds(put(key)));
  }
  world.host = {};
  world.add(long_put("f"));
  BOOST_TEST(world.serve() == "abcd");
  world.open.answer(first, {});
  BOOST_TEST(world.serve() == "ef");
}

BOOST_AUTO_TEST_CASE(
    the_timeout_of_a_write_restarts_on_delivery_only_if_the_write_had_to_wait_because_of_overload) {
  World world;
  const RequestId first = world.fill_window();
  const RequestId waited = world.add(long_put("a"));
  world.serve();
  world.host.is_paused = true;
  const RequestId paused = world.add(put("b"));
  world.serve();

  world.time += seconds{4};
  world.host = {};
  world.open.answer(first, {});
  BOOST_TEST(world.serve() == "ab");
  world.open.expire(world.time + seconds{2});
  BOOST_TEST(world.open.has(waited));
  BOOST_TEST(!world.open.has(paused));
  world.open.expire(world.time + timeout);
  BOOST_TEST((world.replies.at(waited).status == Status::unknown));
}

BOOST_AUTO_TEST_CASE(
    overload_refuses_a_new_write_as_unavailable_but_the_retry_of_a_delivered_write_as_unknown) {
  World world;
  const RequestId short_write = world.add(put("s"));
  world.serve();
  world.fill_window();
  const RequestId fresh = world.add(numbered(long_put("a"), 8));
  const RequestId retry = world.add(numbered(long_put("l"), 7));
  world.time += seconds{1};
  world.succeed_once(short_write);
  world.time += seconds{4};
  BOOST_TEST(world.serve() == "--");
  BOOST_TEST(
      (world.replies.at(fresh) == Reply{.status = Status::unavailable, .why = why_overloaded}));
  BOOST_TEST((world.replies.at(retry) == Reply{.status = Status::unknown, .why = why_overloaded}));
  BOOST_TEST(world.open.writes_overloaded() == 2U);
  BOOST_TEST(world.open.failed_writes() == 0U);

  const Instant submitted = world.time;
  BOOST_TEST(world.holds(long_put("b")));
  BOOST_TEST((world.due() == submitted + WriteWindow::short_wait));
}

BOOST_AUTO_TEST_CASE(
    of_the_first_writes_of_a_thousand_new_clients_fewer_than_five_are_mistaken_for_retries) {
  DeliveredWrites delivered;
  const auto first_of = [](int client) {
    return Origin{.client = "c" + std::to_string(client), .sequence = 1};
  };
  int mistaken = 0;
  for (int client = 0; client < 1000; ++client) {
    mistaken += delivered.may_have(first_of(client)) ? 1 : 0;
    delivered.add(first_of(client));
  }
  BOOST_TEST(mistaken < 5);
  for (int client = 0; client < 1000; ++client) {
    BOOST_TEST(delivered.may_have(first_of(client)));
  }
}

BOOST_AUTO_TEST_CASE(each_write_of_a_refused_group_gets_its_own_status) {
  World world;
  world.fill_window();
  world.host.space = Space::wait;
  Command group = begin_group(numbered(put("l"), 7));
  add_to_group(group, numbered(put("a"), 8));
  world.queue.add({.command = group,
                   .submitted = world.time,
                   .id = {10},
                   .requesters = {{{10}, {}}, {{11}, {}}}});
  world.time += timeout;
  BOOST_TEST(world.serve() == "-");
  BOOST_TEST((world.replies.at({10}).status == Status::unknown));
  BOOST_TEST((world.replies.at({11}).status == Status::unavailable));
}

BOOST_AUTO_TEST_CASE(
    a_refused_write_is_not_blamed_on_overload_if_no_write_at_all_has_succeeded_lately) {
  World world;
  world.fill_window();
  const RequestId write = world.add(long_put("a"));
  world.time += timeout;
  BOOST_TEST(world.serve() == "-");
  BOOST_TEST(world.replies.at(write).why == why_too_busy);
  BOOST_TEST(world.open.writes_overloaded() == 0U);
  BOOST_TEST((world.open.window().wait_max() == timeout));
}

BOOST_AUTO_TEST_CASE(
    a_host_that_has_just_started_holds_a_write_back_for_at_most_half_of_its_timeout) {
  World world;
  world.queue.start_until(world.time + timeout);
  world.host.is_starting = true;
  const Instant submitted = world.time;
  BOOST_TEST(world.holds(put("a")));
  BOOST_TEST((world.due() == submitted + timeout / 2));
  BOOST_TEST(!world.queue.is_starting(world.due()));
}

BOOST_AUTO_TEST_CASE(
    a_write_delivered_while_the_cluster_time_is_unknown_blocks_later_writes_until_it_is_answered) {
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

BOOST_AUTO_TEST_CASE(only_reads_and_script_commits_overtake_a_write_that_waits_for_a_reserved_key) {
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
    a_write_waits_while_a_script_has_reserved_one_of_its_keys_or_has_reserved_all_keys) {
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

BOOST_AUTO_TEST_CASE(
    a_write_waits_a_limited_time_and_only_for_key_reservations_made_before_it_arrived) {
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
