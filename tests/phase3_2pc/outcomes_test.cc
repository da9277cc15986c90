#include "phase3_2pc/requests/outcomes.h"

#include <algorithm>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"
#include "common/store/sessions.h"

namespace kv::two_phase {
namespace {

Command put_by(const std::string& client, std::uint64_t sequence, std::uint64_t outstanding = 0) {
  return {.verb = Verb::put,
          .origin = {client, sequence, outstanding},
          .key = "k",
          .value = std::to_string(sequence)};
}

void save(Outcomes& outcomes, const Command& command, std::uint64_t clock = 1,
          Status outcome = Status::ok) {
  outcomes.save(command.origin, fingerprint_of(command), outcome, clock);
}

}  // namespace

BOOST_AUTO_TEST_SUITE(phase3_outcomes)

BOOST_AUTO_TEST_CASE(a_repeat_gets_the_outcome_of_its_first_try) {
  Outcomes outcomes;
  Reply reply;
  BOOST_TEST(!outcomes.refuses(put_by("c", 7), reply));
  save(outcomes, put_by("c", 7), 1, Status::conflict);
  BOOST_TEST(outcomes.refuses(put_by("c", 7), reply));
  BOOST_TEST((reply.status == Status::conflict));
}

BOOST_AUTO_TEST_CASE(a_repeat_gets_the_revision_of_its_first_try) {
  Outcomes outcomes;
  const Command put = put_by("c", 7);
  outcomes.save(put.origin, fingerprint_of(put), Status::ok, 1, 42);
  Reply reply;
  BOOST_TEST(outcomes.refuses(put, reply));
  BOOST_TEST(reply.revision == 42);
}

BOOST_AUTO_TEST_CASE(an_id_that_was_another_operations_is_refused) {
  Outcomes outcomes;
  Reply reply;
  save(outcomes, put_by("c", 7));
  Command other = put_by("c", 7);
  other.value = "x";
  BOOST_TEST(outcomes.refuses(other, reply));
  BOOST_TEST((reply.status == Status::bad_request));
}

BOOST_AUTO_TEST_CASE(what_the_client_has_received_is_dropped_and_its_repeat_is_unknown) {
  Outcomes outcomes;
  Reply reply;
  save(outcomes, put_by("c", 7));
  save(outcomes, put_by("c", 8, 8));
  BOOST_TEST(outcomes.refuses(put_by("c", 7), reply));
  BOOST_TEST((reply.status == Status::unknown));
  BOOST_TEST(!outcomes.refuses(put_by("c", 9), reply));
}

BOOST_AUTO_TEST_CASE(the_same_outcomes_in_any_order_leave_the_same) {
  Random random{3};
  std::vector<Command> commands;
  for (std::uint64_t i = 1; i <= 60; ++i) {
    const std::uint64_t sequence = random.below(4) == 0 ? 0 : i;
    const std::string client =
        sequence == 0 ? "x." + std::to_string(i) : "c" + std::to_string(i % 3);
    commands.push_back(put_by(client, sequence, random.chance(0.2) ? i / 2 : 0));
  }
  std::optional<std::uint64_t> checksum;
  for (int order = 0; order < 20; ++order) {
    Outcomes outcomes{{.clients_max = 100, .replies_max = 8}};
    for (const Command& command : commands) {
      save(outcomes, command);
    }
    checksum = checksum.value_or(outcomes.checksum());
    BOOST_TEST(outcomes.checksum() == *checksum);
    for (std::size_t i = commands.size() - 1; i > 0; --i) {
      std::swap(commands[i], commands[random.below(i + 1)]);
    }
  }
}

BOOST_AUTO_TEST_CASE(at_the_client_limit_the_longest_idle_client_is_forgotten_and_refused) {
  Outcomes outcomes{{.clients_max = 16}};
  Reply reply;
  for (std::uint64_t i = 0; i < 16; ++i) {
    save(outcomes, put_by("c" + std::to_string(i), 1), 100 - i);
  }
  save(outcomes, put_by("late", 1), 200);
  BOOST_TEST(outcomes.clients() == 15);
  BOOST_TEST(outcomes.refuses(put_by("c15", 2), reply));
  BOOST_TEST((reply.status == Status::unknown));
  BOOST_TEST(!outcomes.refuses(put_by("c0", 2), reply));
}

BOOST_AUTO_TEST_CASE(a_forgotten_client_that_another_replica_knows_comes_back_without_its_past) {
  Outcomes outcomes{{.clients_max = 8}};
  Reply reply;
  for (std::uint64_t i = 0; i < 9; ++i) {
    save(outcomes, put_by("c" + std::to_string(i), 5), i + 1);
  }
  BOOST_TEST(outcomes.refuses(put_by("c0", 6), reply));
  save(outcomes, put_by("c0", 6), 50);
  BOOST_TEST(outcomes.refuses(put_by("c0", 5), reply));  // it may have been done
  BOOST_TEST((reply.status == Status::unknown));
  BOOST_TEST(!outcomes.refuses(put_by("c0", 7), reply));
}

BOOST_AUTO_TEST_CASE(a_client_forgotten_twice_is_refused_as_long_as_any) {
  Outcomes outcomes{{.clients_max = 2, .forgotten_max = 10}};
  Reply reply;
  std::uint64_t clock = 0;
  const auto others = [&](int count) {
    for (int i = 0; i < count; ++i) {
      ++clock;
      save(outcomes, put_by("x" + std::to_string(clock), 1), clock);
    }
  };
  save(outcomes, put_by("c", 1), ++clock);
  others(7);  // forgotten with the second one
  save(outcomes, put_by("c", 2), ++clock);
  others(11);
  BOOST_TEST(outcomes.refuses(put_by("c", 2), reply));
  BOOST_TEST((reply.status == Status::unknown));
  others(1);
  BOOST_TEST(!outcomes.refuses(put_by("c", 2), reply));
}

BOOST_AUTO_TEST_CASE(at_the_total_reply_limit_the_longest_idle_clients_are_forgotten) {
  Outcomes outcomes{{.replies_max = 10, .replies_in_all_max = 80}};
  Reply reply;
  for (std::uint64_t i = 1; i <= 80; ++i) {
    save(outcomes, put_by("c" + std::to_string(i % 16), i), i);
  }
  BOOST_TEST(outcomes.clients() == 16);
  Bytes bytes;
  outcomes.encode_to(bytes);
  Outcomes restored{{.replies_max = 10, .replies_in_all_max = 80}};
  BOOST_TEST(restored.decode(bytes));
  for (Outcomes* each : {&outcomes, &restored}) {
    save(*each, put_by("c0", 81), 81);
    BOOST_TEST(each->clients() == 13);  // 11 of 81 outcomes had to go, each client had 5
    BOOST_TEST(each->refuses(put_by("c1", 65), reply));
    BOOST_TEST((reply.status == Status::unknown));
    BOOST_TEST(each->refuses(put_by("c0", 80), reply));
    BOOST_TEST((reply.status == Status::ok));
  }
}

BOOST_AUTO_TEST_CASE(a_snapshot_holds_all_of_it) {
  Outcomes outcomes{{.clients_max = 8}};
  for (std::uint64_t i = 0; i < 12; ++i) {
    save(outcomes, put_by("c" + std::to_string(i), i), i + 1);
  }
  Bytes bytes;
  outcomes.encode_to(bytes);
  Outcomes restored{{.clients_max = 8}};
  BOOST_TEST(restored.decode(bytes));
  BOOST_TEST(restored.checksum() == outcomes.checksum());
  Reply reply;
  BOOST_TEST(restored.refuses(put_by("c1", 2), reply));  // forgotten there too
  BOOST_TEST(!restored.decode(ByteView{bytes}.substr(0, bytes.size() / 2)));
}

BOOST_AUTO_TEST_CASE(a_client_that_returns_with_a_lower_sequence_repeats_no_higher_one) {
  Outcomes outcomes;
  save(outcomes, put_by("c", 6, 5));
  for (std::size_t i = 0; i < OutcomeBounds{}.clients_max; ++i) {
    save(outcomes, put_by("x" + std::to_string(i), 1), 2);
  }
  Bytes bytes;
  outcomes.encode_to(bytes);
  Outcomes restored;
  BOOST_TEST(restored.decode(bytes));
  for (Outcomes* each : {&outcomes, &restored}) {
    Reply reply;
    save(*each, put_by("c", 5, 5), 3);  // it began before the client was forgotten
    BOOST_TEST(each->refuses(put_by("c", 5, 5), reply));
    BOOST_TEST(each->refuses(put_by("c", 6, 5), reply));
    BOOST_TEST(!each->refuses(put_by("c", 7, 5), reply));
  }
}

BOOST_AUTO_TEST_CASE(a_snapshot_without_the_floors_of_forgotten_clients_is_read) {
  Outcomes outcomes{{.clients_max = 1}};
  save(outcomes, put_by("c", 6));
  save(outcomes, put_by("d", 1), 2);
  Bytes bytes;
  outcomes.encode_to(bytes);
  BOOST_REQUIRE(bytes.ends_with("\x01\x07"));  // one floor: 7
  bytes.resize(bytes.size() - 2);
  Outcomes restored;
  BOOST_TEST(restored.decode(bytes));
  BOOST_TEST(restored.checksum() == outcomes.checksum());
  Reply reply;
  BOOST_TEST(restored.refuses(put_by("c", 6), reply));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::two_phase
