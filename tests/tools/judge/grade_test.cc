// Tests two parts of `quintet judge --grade`: the check that a majority makes progress, in virtual
// time, and the counting of points.
#include <boost/test/unit_test.hpp>

#include "tools/judge/grade/progress_check.h"
#include "tools/judge/grade/results.h"
#include "tools/judge/grade/test_player.h"
#include "tools/judge/services.h"

namespace kv::judge {
BOOST_AUTO_TEST_SUITE(tools_judge_grade)

namespace {

using namespace std::chrono_literals;

/// Runs a ProgressCheck on a cluster of five nodes. The check demands that nodes 3, 4 and 5 make
/// progress within 15 s.
struct ProgressFixture {
  /// Runs the check to its end. Only the requests for which `is_served` is true get an answer.
  bool is_met_if_served(const std::function<bool(const Request&)>& is_served) {
    for (; !progress.is_met() && !progress.standstill(); now += 4ms) {
      BOOST_REQUIRE(now < 10min);
      std::vector<Request*> begun{progress.tick(now)};
      std::erase(begun, nullptr);
      begun = progress.is_quiet(now) ? begun : joined(begun, clients.begin_due(now));
      for (const Request* const request : begun) {
        if (is_served(*request)) {
          serve(*request);
        }
      }
    }
    return progress.is_met();
  }

  void serve(const Request& request) {
    maelstrom::Message asked = request.message();
    asked.dest = "lin-kv";
    const auto answer = maelstrom::reply_to(asked, "n0", services.answer(request.node, asked));
    progress.on_answer(now, **clients.take_answer(now, request.node, answer));
  }

  Duration now{};
  Clients clients{5, 200, Random{1}};
  Services services{Random{2}};
  ProgressCheck progress{clients, {{3}, {4}, {5}}, {}, 15s, now};
};

/// Plays a test on five nodes that share one store, and need 3 s for an election. Node 1 looks like
/// the leader. The event loop never runs.
struct GradeFixture {
  explicit GradeFixture(std::string_view name)
      : run(std::ranges::find(tests, name, &GradedTest::name)->runs.front()) {}

  /// Plays the test. All nodes stop answering for the time `outage`, beginning with the first stage
  /// whose description starts with the text `fault`.
  void play(std::string_view fault, Duration outage) {
    Instant works_from{3s};
    for (; player.tick(now, {}); now += 20ms) {
      BOOST_REQUIRE(now < Instant{10min});
      if (!fault.empty() && !stages.empty() && stages.back().words.starts_with(fault)) {
        fault = {};
        works_from = now + outage;
      }
      if (!player.is_quiet(now - record.began) && !rounds.is_quiet()) {
        sent = joined(sent, clients.begin_due(now - record.began));
      }
      for (const Request* const request : std::exchange(sent, {})) {
        if (now >= works_from) {
          serve(*request, request->node);
        }
      }
    }
  }

  /// Plays the test. In each tick, `answerer` returns the node that answers an open request now, or
  /// no node. Returns the test's result.
  TestResult play_with(const std::function<NodeId(const Request&)>& answerer) {
    for (; player.tick(now, {}); now += 20ms) {
      BOOST_REQUIRE(now < Instant{10min});
      if (!player.is_quiet(now - record.began)) {
        sent = joined(sent, clients.begin_due(now - record.began));
      }
      for (Request* const request : std::exchange(sent, {})) {
        if (const NodeId node = answerer(*request); node.value != 0) {
          serve(*request, node);
        } else {
          sent.push_back(request);
        }
      }
    }
    return result_of(tests.front(), record,
                     {.kind = checker::Verdict::linearizable, .sentence = {}}, 15s);
  }

  bool is_cut_off(NodeId node) const {
    return !stages.empty() && std::ranges::contains(stages.back().apart, node);
  }

  void serve(const Request& request, NodeId from) {
    maelstrom::Message asked = request.message();
    asked.dest = "lin-kv";
    const auto answer = maelstrom::reply_to(asked, "n0", services.answer(request.node, asked));
    BOOST_REQUIRE(*clients.take_answer(now - record.began, from, answer) == &request);
    rounds.on_answer(now, request);
    player.on_answer(now, request);
  }

  const std::vector<GradedTest> tests = graded_tests(5, /*kills=*/true);
  const TestRun run;
  Instant now{};
  std::unique_ptr<host::EventLoop> loop = *host::EventLoop::open();
  Router router{*loop, Random{1}, [](const Router::Letter&) {}};
  Clients clients{5, 200, Random{2}};
  Services services{Random{3}};
  Record record;
  std::vector<Stage> stages;
  std::vector<Request*> sent;
  const RoundPlayer::Actions actions{
      .strike = [this](const Stage& stage) { stages.push_back(stage); },
      .send = [this](const std::vector<Request*>& requests) { sent = joined(sent, requests); }};
  RoundPlayer rounds{Rounds{5, run.plan(), Random{4}}, 5, router, clients, record, actions};
  TestPlayer player{run, {{1}, {2}, {3}, {4}, {5}}, 15s, router, rounds, clients, record, actions};
};

}  // namespace

// All nodes stop answering while messages are being lost and the leader is cut off. The judge then
// ends the loss, but keeps the leader cut off. It demands progress of the other four nodes.
BOOST_AUTO_TEST_CASE(a_majority_must_make_progress_after_a_round_of_faults_times_out) {
  GradeFixture fixture{"random-faults"};
  fixture.play("cut off the leader n0 too", 9min);
  const Stage& last = fixture.stages.back();
  BOOST_TEST((!last.keeps_faults && last.faults.size() == 1));
  BOOST_TEST((last.faults.at(0).groups == std::vector<Nodes>{{{1}}, {{2}, {3}, {4}, {5}}}));
  BOOST_TEST((fixture.record.standstill.value().group == Nodes{{2}, {3}, {4}, {5}}));
}

// In the three graded tests named below, only a few nodes have a log that can win an election. So a
// correct program may need many elections. Other tests keep the usual limit of 15 s.
BOOST_AUTO_TEST_CASE(a_slow_program_gets_time_for_20_elections_in_tests_with_few_electable_nodes) {
  for (const auto& [name, fault] : {std::pair{"paused-leader", "pause the leader"},
                                    {"healed", "cut off n1, n2"},
                                    {"restart-one", "restart n0"}}) {
    GradeFixture in_time{name};
    in_time.play(fault, 20 * 3s);
    BOOST_TEST((!in_time.record.standstill && !in_time.record.why_not_played), name);
    GradeFixture too_late{name};
    too_late.play(fault, 2min);
    BOOST_TEST(too_late.record.standstill.has_value(), name);
  }
  GradeFixture ordinary{"leader-down"};
  ordinary.play("kill n0", 30s);
  BOOST_TEST((ordinary.record.standstill.value().limit == 15s));
}

BOOST_AUTO_TEST_CASE(only_minority_waits_fails_if_the_smaller_side_acknowledges_a_write) {
  const auto at_once = [](const Request& request) { return request.node; };
  const TestResult result = GradeFixture{"minority-waits"}.play_with(at_once);
  BOOST_TEST((result.outcome == Outcome::failed));
  BOOST_TEST(result.reason.starts_with("n0 sent write_ok for a write of key "), result.reason);
  for (const char* const name : {"leader-down", "majority-continues", "healed"}) {
    BOOST_TEST((GradeFixture{name}.play_with(at_once).outcome == Outcome::passed), name);
  }
}

// n0 receives the write and n1 answers it, several steps after the partition has begun.
BOOST_AUTO_TEST_CASE(
    a_late_acknowledgement_of_another_node_of_the_smaller_side_fails_minority_waits) {
  GradeFixture fixture{"minority-waits"};
  const TestResult result = fixture.play_with([&fixture](const Request& request) {
    const bool is_due = request.operation.verb != Verb::get && request.node.value == 1 &&
                        fixture.stages.size() >= 5;
    return !fixture.is_cut_off(request.node) ? request.node : NodeId{is_due ? 2U : 0U};
  });
  BOOST_TEST(result.reason.starts_with("n1 sent "), result.reason);
}

// A majority may have stored these writes before the partition began.
BOOST_AUTO_TEST_CASE(the_smaller_side_may_acknowledge_a_write_from_before_the_partition) {
  GradeFixture fixture{"minority-waits"};
  std::set<const Request*> earlier;
  std::size_t late_writes = 0;
  const TestResult result = fixture.play_with([&](const Request& request) {
    if (request.node.value > 2) {
      return request.node;
    }
    if (!fixture.is_cut_off(request.node)) {
      earlier.insert(&request);
      return NodeId{};
    }
    late_writes += earlier.contains(&request) && request.operation.verb == Verb::put ? 1U : 0U;
    return earlier.contains(&request) ? request.node : NodeId{};
  });
  BOOST_TEST((late_writes > 0 && result.outcome == Outcome::passed), result.reason);
}

// Linearizability alone decides about reads, for example under a lease.
BOOST_AUTO_TEST_CASE(the_smaller_side_may_answer_a_read) {
  GradeFixture fixture{"minority-waits"};
  const TestResult result = fixture.play_with([&fixture](const Request& request) {
    const bool waits = fixture.is_cut_off(request.node) && request.operation.verb != Verb::get;
    return waits ? NodeId{} : request.node;
  });
  BOOST_TEST((result.outcome == Outcome::passed), result.reason);
}

// A value from another run shows that the nodes have kept old data. The judge must not mistake an
// arbitrary number for old data.
BOOST_AUTO_TEST_CASE(the_judge_recognizes_a_value_that_it_wrote_in_another_run) {
  const std::uint32_t last = Clients::value_blocks - 1;
  Clients clients{5, 200, Random{1}, last};
  const std::int64_t value = std::stoll(clients.begin_burst({}, {1}, 1).front()->operation.value);
  BOOST_TEST(value + std::int64_t{Clients::values_per_block} < INT32_MAX);
  BOOST_TEST(!Clients::is_of_another_run(value, last));
  BOOST_TEST(Clients::is_of_another_run(value, Clients::block_after(last)));
  for (const std::int64_t garbage : {0LL, 7LL, 123'456'789LL, 9'000'100'001LL, -100'001LL}) {
    BOOST_TEST(!Clients::is_of_another_run(garbage, last), garbage);
  }
}

BOOST_FIXTURE_TEST_CASE(one_answering_node_is_enough_to_pass_the_progress_check, ProgressFixture) {
  BOOST_TEST(is_met_if_served([](const Request& each) { return each.node.value == 5; }));
  BOOST_TEST((now < 1s));
}

BOOST_FIXTURE_TEST_CASE(answers_of_the_minority_do_not_count_as_progress, ProgressFixture) {
  BOOST_TEST(!is_met_if_served([](const Request& each) { return each.node.value < 3; }));
  BOOST_TEST((now > 15s && now < 18s));
}

BOOST_FIXTURE_TEST_CASE(the_progress_check_fails_if_only_writes_succeed, ProgressFixture) {
  BOOST_TEST(!is_met_if_served([](auto& each) { return each.operation.verb != Verb::get; }));
}

BOOST_FIXTURE_TEST_CASE(a_majority_passes_if_it_begins_to_serve_just_at_the_time_limit,
                        ProgressFixture) {
  BOOST_TEST(is_met_if_served([this](const Request&) { return now >= 15s; }));
}

// The program imitates Paxos proposers that keep overtaking each other: each request prolongs the
// livelock. The check must send fewer and fewer requests, so that the livelock ends.
BOOST_FIXTURE_TEST_CASE(the_progress_check_passes_a_program_that_livelocks_under_load,
                        ProgressFixture) {
  Duration duel_ends = 1s;
  BOOST_TEST(is_met_if_served([&](const Request&) {
    duel_ends = now < duel_ends ? now + 2500ms : duel_ends;
    return now >= duel_ends;
  }));
}

// A test counts as not played if the judge could not create the situation that it tests.
BOOST_AUTO_TEST_CASE(a_test_that_was_not_played_earns_its_point_only_if_the_first_nine_pass) {
  TestResults results(tests_before_rounds, {"easy", Outcome::passed});
  results.push_back({"round", Outcome::not_played});
  BOOST_TEST(summary_text(results).starts_with("Score: 10 of 10"));
  BOOST_TEST(exit_status_of(results) == 0);
  results[8].outcome = Outcome::failed;
  BOOST_TEST(summary_text(results).starts_with("Score: 8 of 10"));
  BOOST_TEST(exit_status_of(results) == 1);
  results[9].outcome = Outcome::undecided;
  BOOST_TEST(exit_status_of(results) == 2);
}

// Also checks that any-minority-down takes each node down in at least one of its runs.
BOOST_AUTO_TEST_CASE(graded_tests_demand_progress_only_of_a_majority) {
  for (Nodes all{{2}, {1}, {3}}; all.size() <= sim::nodes_max;) {
    const auto size = static_cast<std::uint32_t>(all.size());
    for (const GradedTest& test : graded_tests(size, /*kills=*/true)) {
      Nodes never_lost = all;
      for (const TestRun& run : test.runs) {
        for (const TestStep& step : run.steps ? run.steps(all) : TestSteps{}) {
          BOOST_TEST((step.goal != TestStep::Goal::progress || 2 * step.stage.apart.size() < size));
          never_lost = without(never_lost, step.stage.apart);
        }
      }
      BOOST_TEST((test.name != "any-minority-down" || never_lost.empty()));
    }
    all.push_back({size + 1});
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::judge
