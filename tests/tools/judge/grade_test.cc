// A grade's demand for progress in virtual time, and its points.
#include <boost/test/unit_test.hpp>

#include "tools/judge/grade/progress_check.h"
#include "tools/judge/grade/results.h"
#include "tools/judge/services.h"

namespace kv::judge {
BOOST_AUTO_TEST_SUITE(tools_judge_grade)

namespace {

using namespace std::chrono_literals;

/// Nodes 3 to 5 of five must make progress within 15 s.
struct ProgressTable {
  /// The other requests get no answer.
  bool is_met_if_served(const std::function<bool(const Request&)>& is_served) {
    for (; !progress.is_met() && !progress.standstill(); now += 4ms) {
      BOOST_REQUIRE(now < 10min);
      std::vector<Request*> begun{progress.go_on(now)};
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

}  // namespace

BOOST_FIXTURE_TEST_CASE(one_node_that_serves_ends_the_check_early, ProgressTable) {
  BOOST_TEST(is_met_if_served([](const Request& each) { return each.node.value == 5; }));
  BOOST_TEST((now < 1s));
}

BOOST_FIXTURE_TEST_CASE(answers_of_the_minority_are_no_progress, ProgressTable) {
  BOOST_TEST(!is_met_if_served([](const Request& each) { return each.node.value < 3; }));
  BOOST_TEST((now > 15s && now < 18s));
}

BOOST_FIXTURE_TEST_CASE(writes_without_reads_are_no_progress, ProgressTable) {
  BOOST_TEST(!is_met_if_served([](auto& each) { return each.operation.verb != Verb::get; }));
}

BOOST_FIXTURE_TEST_CASE(a_majority_has_the_whole_time, ProgressTable) {
  BOOST_TEST(is_met_if_served([this](const Request&) { return now >= 15s; }));
}

BOOST_FIXTURE_TEST_CASE(proposers_that_duel_pass_with_the_single_client, ProgressTable) {
  Duration duel_ends = 1s;
  BOOST_TEST(is_met_if_served([&](const Request&) {
    duel_ends = now < duel_ends ? now + 2500ms : duel_ends;
    return now >= duel_ends;
  }));
}

BOOST_AUTO_TEST_CASE(a_round_that_is_not_played_earns_its_point_only_after_nine_passes) {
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

BOOST_AUTO_TEST_CASE(each_node_is_lost_once_and_only_a_majority_must_make_progress) {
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
