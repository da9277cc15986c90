#include "common/replica/loop/requests/request_queue.h"

#include <map>
#include <string>

#include <boost/test/unit_test.hpp>

#include "common/kv/command_group.h"
#include "common/store/store.h"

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
struct World final : LoopEnvironment {
  void reserve(const std::string& key, std::uint64_t holder, std::uint64_t lives_ms) {
    std::vector<ChangeBatch> batches{{.reservations = {{key, holder, lives_ms}}}};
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
  void log_event(Level, std::string_view) override {}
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

// Each of the first three writes waits for a different reason: a reserved key, disk space, and the
// host's start.
BOOST_AUTO_TEST_CASE(waiting_writes_keep_their_order_while_reads_overtake_them) {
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

// One turn of the host's loop may deliver four requests here, and five are waiting.
BOOST_AUTO_TEST_CASE(the_queue_is_due_again_at_once_if_a_turn_leaves_requests_behind) {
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

// Write `b` waits because too many bytes are in flight. The small write `c` would still fit.
BOOST_AUTO_TEST_CASE(a_small_write_does_not_overtake_a_waiting_large_write) {
  World world;
  const RequestId first = world.fill_window();
  BOOST_TEST(!world.holds(put("a")));
  BOOST_TEST(world.holds(long_put("b")));
  BOOST_TEST(world.holds(put("c")));
  BOOST_TEST(!world.holds(get("r")));
  world.open.answer(first, {});
  BOOST_TEST(world.serve() == "bc");
}

// One turn of the host's loop delivers only four writes, so `e` is left for the next turn. The
// large write `f` must stay behind it.
BOOST_AUTO_TEST_CASE(a_large_write_does_not_overtake_waiting_small_writes) {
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

// Write `a` waits because too many bytes are in flight. Write `b` waits because the host is paused.
BOOST_AUTO_TEST_CASE(only_a_write_delayed_by_overload_gets_a_new_timeout_on_delivery) {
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

// The protocol has received the first attempt of the retried write, so that write may still take
// effect.
BOOST_AUTO_TEST_CASE(overload_answers_a_new_write_with_unavailable_and_a_retry_with_unknown) {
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

  // The refusals don't shorten the next write's wait, or they would cause further refusals.
  const Instant submitted = world.time;
  BOOST_TEST(world.holds(long_put("b")));
  BOOST_TEST((world.due() == submitted + timeout));
}

BOOST_AUTO_TEST_CASE(the_first_write_of_a_new_client_is_rarely_mistaken_for_a_retry) {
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

// If no write succeeds at all, the cause is not overload but, for example, an election.
BOOST_AUTO_TEST_CASE(a_refusal_blames_overload_only_if_other_writes_succeed) {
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

// The protocol may hand such a write back for a second attempt, and no later write may overtake it.
BOOST_AUTO_TEST_CASE(writes_are_delivered_one_at_a_time_while_the_cluster_time_is_unknown) {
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

BOOST_AUTO_TEST_CASE(a_read_that_met_an_expired_item_returns_as_a_write_with_the_same_answer) {
  for (const VerbSpec& spec : verb_table) {
    if (!reads_one_key(spec.verb)) {
      continue;
    }
    BOOST_TEST_INFO_SCOPE(spec.name);
    const Command read{.verb = spec.verb, .key = "k", .stamp = {.now_ms = 1'000}};
    World world;
    const RequestId id = world.add(read);
    world.serve();
    world.queue.resubmit(id, Command{read}, world.time);
    Command again;
    world.queue.serve(world.time, world.host,
                      [&again](WaitingRequest& request, Admission) { again = request.command; });
    BOOST_TEST((again.verb == Verb::expire));
    BOOST_TEST(again.expected.empty() == (spec.verb == Verb::get));  // as earlier releases send it

    Store store;  // another client has written the key meanwhile
    store.apply({.verb = Verb::put, .key = "k", .value = "newer", .stamp = read.stamp});
    Reply direct;
    Reply repeated;
    store.apply(read, direct);
    store.apply(again, repeated);
    BOOST_TEST((repeated == direct));
  }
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

// A reservation of the empty key covers all keys. An `expire` waits only for such a reservation.
BOOST_AUTO_TEST_CASE(a_write_waits_while_a_script_has_reserved_one_of_its_keys) {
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

// A write does not wait for a reservation that began after the write arrived. And if a script keeps
// renewing an older reservation, the write waits for KeyReservations::wait_max at most.
BOOST_AUTO_TEST_CASE(scripts_that_keep_reserving_a_key_cannot_delay_a_write_forever) {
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
