#include "common/store/views/paced_reader.h"

#include <boost/test/unit_test.hpp>

#include "common/kv/command_group.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_paced_reader)

using namespace std::chrono_literals;

BOOST_AUTO_TEST_CASE(a_group_takes_several_turns_and_keeps_its_replies_at_the_deadline) {
  StateMachine machine;
  Reply reply;
  machine.apply({.command = {.verb = Verb::put, .key = "k", .value = Bytes(1600, 'v')}}, reply);
  const Command read{.verb = Verb::get, .key = "k"};
  Command group = begin_group(read);
  add_to_group(group, read);
  add_to_group(group, read);

  PacedReader reader{100};
  const Instant first{1min};
  const Instant deadline = first + 2ms;
  for (const Instant now : {first, first, first + 1ms, deadline}) {
    reader.tick(now, true);
    BOOST_TEST(reader.read(now, deadline, machine, group, reply) == (now == deadline));
  }
  ByteView replies = reply.value;
  for (const Status status : {Status::ok, Status::ok, Status::unavailable}) {
    Reply each;
    BOOST_TEST((take_reply(replies, each) && each.status == status));
  }
  BOOST_TEST(replies.empty());
}

BOOST_AUTO_TEST_CASE(long_values_end_the_reply_to_a_group_and_then_the_turn) {
  StateMachine machine;
  Reply reply;
  machine.apply({.command = {.verb = Verb::put, .key = "k", .value = Bytes(value_bytes_max, 'v')}},
                reply);
  const Command read{.verb = Verb::get, .key = "k"};
  Command group = begin_group(read);
  while (commands_in(group) < group_commands_max) {
    add_to_group(group, read);
  }

  PacedReader reader{turn_work_default};
  std::size_t bytes = 0;
  while (reader.read(Instant{1min}, never, machine, group, reply)) {
    BOOST_REQUIRE(reply.value.size() < PacedReader::group_reply_bytes_max + value_bytes_max);
    bytes += reply.value.size();
  }
  BOOST_TEST(bytes / value_bytes_max == turn_answer_bytes_max / value_bytes_max);
}

BOOST_AUTO_TEST_CASE(only_waiting_commands_rest_after_a_long_turn) {
  for (const bool commands_wait : {false, true}) {
    TurnBudget budget{100};
    const Instant began{1min};
    budget.spend(began, 100);
    budget.tick(began + 80ms, commands_wait);
    BOOST_TEST(budget.has_left() == !commands_wait);
    budget.tick(began + 90ms, commands_wait);
    BOOST_TEST(budget.has_left());
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
