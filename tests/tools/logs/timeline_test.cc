// Tests the faults, members and gaps in the model of a finished run.
#include <fmt/format.h>

#include <boost/test/unit_test.hpp>

#include "tools/logs/model/run_log.h"

namespace kv::logs {
BOOST_AUTO_TEST_SUITE(tools_timeline)

namespace {

/// Builds a RunLog from pairs of a time and a log line's text, which begins with the event's name.
/// A line with the field `on` is taken to come from the cluster's log, and any other line from a
/// server's log.
RunLog finished(const std::vector<std::pair<Micros, std::string>>& lines) {
  RunLog run;
  for (const auto& [at, event] : lines) {
    const bool of_cluster = event.contains(" on=");
    const std::string fields =
        fmt::format("phase=4 {} event={}", of_cluster ? "process=cluster" : "node=1", event);
    if (run.skim(head_of(fields))) {
      run.keep(step_of(at, fields));
    }
  }
  run.finish();
  return run;
}

std::string text_of(const Interval& when) {
  return fmt::format("{}-{}", when.begin, when.end == INT64_MAX ? "" : std::to_string(when.end));
}

std::string text_of(const std::vector<Trouble>& troubles) {
  std::string text;
  for (const Trouble& trouble : troubles) {
    text += trouble.what + " " + text_of(trouble.when) + "; ";
  }
  return text;
}

}  // namespace

// A crash ends at `replica_ready`. A fault of links ends at `fault_ends` or `healed`.
BOOST_AUTO_TEST_CASE(each_fault_lasts_until_the_log_line_that_ends_it) {
  const RunLog run = finished({{70, "replica_ended on=1"},
                               {10, R"(fault_begins on=5 what="crash 5")"},
                               {13, "replica_ended on=5"},
                               {20, R"(fault_ends on=5 what="crash 5")"},
                               {21, "replica_ready on=5"},
                               {30, R"(fault_begins on=0 what="partition 1|2")"},
                               {40, R"(fault_ends on=0 what="partition 1|2")"},
                               {50, R"(fault_begins on=0 what="cut 1 2")"},
                               {60, "healed on=0"}});
  BOOST_TEST(text_of(run.timeline().faults()) ==
             "down 10-21; partition 1|2 30-40; cut 1 2 50-60; down 70-; ");
  BOOST_TEST(text_of(run.timeline().faults({40, 50})) == "cut 1 2 50-60; ");
}

// The fault begins as "pause leader", and its end is logged as "pause 3". The two lines are matched
// by their node.
BOOST_AUTO_TEST_CASE(
    the_end_of_a_pause_is_matched_to_its_start_by_node_even_if_their_names_differ) {
  const RunLog run = finished({{10, R"(fault_begins on=3 what="pause leader")"},
                               {20, R"(fault_ends on=3 what="pause 3")"},
                               {30, R"(fault_begins on=3 what="pause 3")"},
                               {35, R"(fault_begins on=3 what="pause 3")"},
                               {40, R"(fault_ends on=3 what="pause 3")"},
                               {50, R"(fault_ends on=3 what="pause 3")"},
                               {60, R"(fault_begins on=4 what="pause 4")"},
                               {70, "replica_ended on=4"}});
  BOOST_TEST(text_of(run.timeline().faults()) ==
             "pause leader 10-20; pause 3 30-40; pause 3 35-50; pause 4 60-70; down 70-; ");
}

// An acceptor dies twice. It restarts the first time. The second time, its entry ends because the
// whole process ends.
BOOST_AUTO_TEST_CASE(dead_roles_are_listed_separately_from_faults) {
  const RunLog run = finished({{10, "role_died role=acceptor"},
                               {20, "role_born role=acceptor"},
                               {30, "role_died role=acceptor"},
                               {40, "replica_ended on=1"},
                               {50, "started"},
                               {60, "replica_ready on=1"}});
  BOOST_TEST(text_of(run.timeline().dead_roles(Role::acceptor)) ==
             "acceptor 10-20; acceptor 30-40; ");
  BOOST_TEST(text_of(run.timeline().faults()) == "down 40-60; ");
  BOOST_TEST(run.timeline().faults().at(0).restarts_at == 50);
}

// Node 2 is paused after its removal, which must not count. The final restart of the cluster must
// not erase the earlier faults.
BOOST_AUTO_TEST_CASE(faults_of_a_removed_node_are_ignored) {
  const RunLog run = finished({{1, "replica_ready on=1"},
                               {2, "replica_ready on=2"},
                               {3, "cluster_ready on=0"},
                               {10, "replica_ended on=2"},
                               {20, "member_change verb=remove on=2"},
                               {30, R"(fault_begins on=2 what="pause 2")"},
                               {40, "replica_ended on=1"},
                               {50, "cluster_started on=0"}});
  BOOST_TEST(text_of(run.timeline().faults()) == "down 10-20; down 40-50; ");
  BOOST_TEST(run.timeline().members_at(19, 0).size() == 2U);
  BOOST_TEST(run.timeline().members_at(20, 0).size() == 1U);
}

// A server skips log lines from time 10, and reports the end of that gap at time 30. `quiet_us=10`
// says that it skipped no line in the last 10 us. So lines can be missing only until time 20.
BOOST_AUTO_TEST_CASE(lines_count_as_missing_only_until_the_last_line_that_the_server_skipped) {
  const RunLog run = finished({{5, "started"},
                               {10, "skips_lines of=info"},
                               {30, "skipped_lines of=info quiet_us=10"},
                               {40, "skips_lines of=debug"}});
  BOOST_TEST(text_of(run.gaps(Level::info).at(0)) == "10-30");
  BOOST_TEST(text_of(run.gaps(Level::debug).at(0)) == "40-");
  BOOST_TEST(run.has_gap(1, {20, 25}));
  BOOST_TEST(!run.has_gap(1, {21, 39}));
  BOOST_TEST(!run.has_gap(2, {10, 50}));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::logs
