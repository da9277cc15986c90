// Erasures of other keys overtake the transaction that creates a key. Its revision must still rise.
#include <chrono>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/sim/dialects/position_trials.h"
#include "tests/phase3_2pc/cluster.h"

namespace kv::two_phase {
BOOST_AUTO_TEST_SUITE(two_phase_absent_keys)

namespace {

constexpr Stamp stamp_of_all{.now_ms = 1'800'000'000'000, .feature_level = newest_feature_level};

Command with_revision(Command command) {
  command.wants_revision = true;
  command.stamp = stamp_of_all;
  return command;
}

}  // namespace

/// Replica 2 creates the key, and its messages to replica 1 wait. Replica 3 erases other keys.
struct Overtaking {
  Overtaking() {
    BOOST_REQUIRE((cluster.told(3, with_revision(put("first", "v"))).status == Status::ok));
    cluster.hold(2, 1);
    creation = cluster.ask(2, with_revision(put(key, "v")));
    cluster.settle();
  }

  void erase_neighbours() {
    Command batch{.verb = Verb::batch};
    batch.guards.push_back({.key = of_eraser, .value = {}, .absent = true});
    for (const std::string& other : neighbours) {
      batch.writes.push_back({.key = other, .value = "v"});
      batch.writes.push_back({.key = other, .value = {}, .erase = true});
    }
    BOOST_REQUIRE((cluster.told(3, with_revision(batch)).status == Status::ok));
  }
  Revision absent_at(std::uint32_t node) {
    const Reply reply = cluster.told(node, with_revision(get(key)));
    BOOST_REQUIRE((reply.status == Status::not_found));
    return reply.revision;
  }
  Revision created() {
    BOOST_REQUIRE(cluster.run_until([this] { return cluster.answer(creation) != nullptr; }));
    BOOST_REQUIRE((cluster.answer(creation)->status == Status::ok));
    return cluster.answer(creation)->revision;
  }

  Cluster cluster{3};
  const std::string key = cluster.key_of_home(2);
  const std::string of_eraser = cluster.key_of_home(3);  // sorts first, so it names the home
  const std::vector<std::string> neighbours = dialects_sim::neighbours_of(key);
  RequestId creation;
};

BOOST_FIXTURE_TEST_CASE(a_participant_that_has_told_a_higher_revision_asks_for_a_retry,
                        Overtaking) {
  erase_neighbours();
  const Revision absent = absent_at(1);
  BOOST_TEST(absent > epoch_min);
  cluster.release(2, 1);
  BOOST_TEST(created() > absent);
}

BOOST_FIXTURE_TEST_CASE(the_coordinator_keeps_the_revision_of_the_absent_key, Overtaking) {
  const Revision absent = absent_at(2);
  erase_neighbours();
  BOOST_TEST(absent_at(2) == absent);
}

BOOST_FIXTURE_TEST_CASE(after_an_abort_the_replicas_agree_on_the_revision_again, Overtaking) {
  erase_neighbours();
  cluster.pass(std::chrono::seconds{10});
  BOOST_REQUIRE((cluster.answer(creation)->status != Status::ok));
  cluster.release(2, 1);
  cluster.pass(std::chrono::seconds{5});
  BOOST_TEST(absent_at(2) == absent_at(3));
}

BOOST_FIXTURE_TEST_CASE(further_erasures_do_not_overtake_the_retry, Overtaking) {
  erase_neighbours();
  const Revision absent = absent_at(1);
  cluster.release(2, 1);
  cluster.settle();
  cluster.hold(2, 1);
  cluster.pass(std::chrono::milliseconds{50});  // the retry begins
  erase_neighbours();
  BOOST_TEST(absent_at(1) == absent);
  cluster.release(2, 1);
  cluster.settle();
  BOOST_REQUIRE(cluster.answer(creation) != nullptr);
  BOOST_TEST(created() > absent);
}

BOOST_FIXTURE_TEST_CASE(an_erasure_counts_although_a_crash_has_lost_its_commit, Overtaking) {
  erase_neighbours();
  const Revision absent = absent_at(1);
  cluster.hold(3, 1);
  cluster.restart(1);
  BOOST_REQUIRE(cluster.at(1).participant().prepared() == 1U);
  cluster.release(2, 1);
  cluster.pass(std::chrono::milliseconds{100});
  cluster.release(3, 1);
  BOOST_TEST(created() > absent);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::two_phase
