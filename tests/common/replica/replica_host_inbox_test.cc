#include "common/replica/threads/replica_host_inbox.h"

#include <vector>

#include <boost/test/unit_test.hpp>

namespace kv::host {
namespace {

/// An inbox that begins without a worker, which is the thread that runs the turns of the host's
/// loop.
struct World {
  World() { end_work(); }

  bool end_work(ReplicaInbox::Batch* more = nullptr) { return inbox.end_work(never, more); }

  void gather(const std::string& key) {
    WaitingRequest request{
        {.verb = Verb::get, .key = key}, [](const Reply&) {}, Instant{}, nullptr};
    BOOST_TEST(!inbox.add(request, ReplicaInbox::Wake::later));
  }

  ReplicaInbox inbox{
      {.requests_max = 10, .request_bytes_max = 10'000, .message_bytes_max = 10'000}};
  ReplicaInbox::Batch batch;
};

}  // namespace

BOOST_AUTO_TEST_SUITE(host_replica_host_inbox)

BOOST_AUTO_TEST_CASE(a_change_of_members_is_accepted_even_when_clients_have_filled_the_inbox) {
  World world;
  for (int i = 0; i < 10; ++i) {
    world.gather("k");
  }
  WaitingRequest request{{}, [](const Reply&) {}, Instant{}, nullptr};
  BOOST_TEST(world.inbox.add(request, ReplicaInbox::Wake::later).has_value());
  request.change = std::make_unique<const MemberChange>();
  BOOST_TEST(!world.inbox.add(request, ReplicaInbox::Wake::later));
}

BOOST_AUTO_TEST_CASE(the_thread_that_begins_work_gets_all_queued_requests_in_one_batch) {
  World world;
  world.gather("a");
  world.gather("b");
  BOOST_REQUIRE(world.inbox.try_begin_work(world.batch));
  BOOST_REQUIRE(world.batch.requests.size() == 2U);
  BOOST_TEST(world.batch.requests[0].command.key == "a");
  BOOST_TEST(world.batch.requests[1].command.key == "b");
}

BOOST_AUTO_TEST_CASE(a_thread_cannot_begin_work_while_the_inbox_is_empty) {
  World world;
  BOOST_TEST(!world.inbox.try_begin_work(world.batch));
}

BOOST_AUTO_TEST_CASE(a_new_request_goes_to_the_thread_that_is_already_working) {
  World world;
  world.gather("a");
  BOOST_REQUIRE(world.inbox.try_begin_work(world.batch));
  world.gather("b");
  ReplicaInbox::Batch others;
  BOOST_TEST(!world.inbox.try_begin_work(others));
  BOOST_REQUIRE(world.end_work(&world.batch));
  BOOST_REQUIRE(world.batch.requests.size() == 1U);
  BOOST_TEST(world.batch.requests[0].command.key == "b");
  BOOST_TEST(!world.end_work(&world.batch));
}

BOOST_AUTO_TEST_CASE(a_thread_that_brings_a_peer_message_also_takes_the_queued_requests) {
  World world;
  world.gather("a");
  std::vector<PeerMessage> messages;
  messages.push_back({.from = {2}, .msg = 1, .bytes = "hello"});
  BOOST_REQUIRE(world.inbox.add_and_try_begin_work(messages, world.batch));
  BOOST_TEST(world.batch.requests.size() == 1U);
  BOOST_TEST(world.batch.messages.size() == 1U);
}

// A turn is one iteration of the host's loop.
BOOST_AUTO_TEST_CASE(the_working_thread_may_continue_if_the_next_turn_is_already_due) {
  World world;
  world.gather("a");
  BOOST_REQUIRE(world.inbox.try_begin_work(world.batch));
  BOOST_TEST(world.inbox.end_work(Instant{}, &world.batch));
  BOOST_TEST(!world.inbox.end_work(Instant{}, nullptr));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::host
