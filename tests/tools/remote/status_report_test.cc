#include "tools/remote/status_report.h"

#include <boost/test/unit_test.hpp>

#include "common/core/utf8.h"
#include "tests/tools/remote/fake_cluster.h"

namespace kv::remote {
namespace {

bool report_has(const std::string& report, std::string_view part) {
  BOOST_TEST_INFO(report);
  return report.contains(part);
}

}  // namespace

BOOST_AUTO_TEST_SUITE(tools_status_report)

// Raft needs a majority of live members, of which at least one is healthy. Phase 3 needs all
// members to be alive.
BOOST_AUTO_TEST_CASE(status_reports_a_cluster_as_writable_only_if_enough_members_work) {
  FakeCluster raft{5, 3};
  raft.kill(3);
  BOOST_TEST(status_result(raft.survey()).has_value());
  raft.at(1).why_unhealthy = raft.at(2).why_unhealthy = "the disk is full";
  BOOST_TEST(report_has(status_json(raft.survey()), R"({"writable": false, "why": "node 2 says)"));
  raft.at(1).why_unhealthy = "";
  raft.at(2).disk = 9;
  BOOST_TEST(report_has(status_json(raft.survey()), "nodes 2, 3 are missing"));
  FakeCluster two_phase{3, 3};
  two_phase.kill(3);
  BOOST_TEST(!status_result(two_phase.survey()).has_value());
}

BOOST_AUTO_TEST_CASE(a_volume_that_is_too_small_is_named_with_the_size_that_it_needs) {
  FakeCluster cluster{5, 3};
  cluster.set(2, "disk_needed_bytes", "104857601");
  BOOST_TEST(!report_has(status_text(cluster.survey()), "too small"));
  cluster.set(2, "disk_missing_bytes", "20971520");
  BOOST_TEST(
      report_has(status_text(cluster.survey()), "node 2 is too small: it needs 101 MiB. Add 20"));
}

// Each of the tables repeats the first column.
BOOST_AUTO_TEST_CASE(a_table_that_is_too_wide_is_split_into_several_tables) {
  const std::vector<TableRow> rows{{"node", "address", "role"}, {"1", "", "follower"}};
  for (const std::size_t columns : {0U, 23U}) {
    BOOST_TEST(table_text(rows, columns) == "node  address  role\n1     -        follower\n");
  }
  for (const std::size_t columns : {1U, 22U}) {
    BOOST_TEST(table_text(rows, columns) ==
               "node  address\n1     -\n\nnode  role\n1     follower\n");
  }
}

BOOST_AUTO_TEST_CASE(a_member_that_ctl_cannot_reach_counts_as_alive_if_its_peers_reach_it) {
  FakeCluster cluster{5, 3};
  cluster.kill(2);
  cluster.kill(3);
  cluster.set(1, "peer_connected{peer=\"2\"}", "1");
  BOOST_TEST(
      report_has(status_text(cluster.survey()), "refused. The other members still reach it"));
  BOOST_TEST(status_result(cluster.survey()).has_value());
}

// The followers still call themselves healthy, because they have not timed out yet.
BOOST_AUTO_TEST_CASE(
    status_reports_a_cluster_as_not_writable_from_its_leaders_death_to_the_next_election) {
  FakeCluster cluster{4, 3};
  cluster.at(2).members.leader = cluster.at(3).members.leader = NodeId{1};
  cluster.kill(1);
  BOOST_TEST(report_has(status_json(cluster.survey()), R"(false, "why": "node 1 was the leader)"));
  cluster.lead(3);
  BOOST_TEST(status_result(cluster.survey()).has_value());
}

BOOST_AUTO_TEST_CASE(
    the_lag_of_an_unhealthy_member_is_computed_from_the_applied_entries_of_the_others) {
  FakeCluster cluster{5, 3};
  cluster.set(1, "applied_entries", "900");
  cluster.set(3, "applied_entries", "200");
  cluster.set(3, "lag_entries", "0");
  BOOST_TEST(report_has(status_json(cluster.survey()), R"(: 0, "applied_entries": 200)"));
  cluster.at(3).why_unhealthy = "no majority";
  BOOST_TEST(report_has(status_json(cluster.survey()), R"(: 700, "applied_entries": 200)"));
}

BOOST_AUTO_TEST_CASE(if_two_members_claim_to_lead_the_one_with_the_higher_term_is_shown) {
  FakeCluster cluster{5, 3};
  cluster.set(3, "plays_leader", "1");
  cluster.set(3, "raft_term", "2");
  BOOST_TEST(cluster.survey().leader.value == 3);
}

BOOST_AUTO_TEST_CASE(a_metric_that_is_missing_or_not_a_valid_count_is_shown_as_null) {
  FakeCluster cluster{4, 1};
  cluster.set(1, "store_bytes", "3145728");
  cluster.set(1, "store_items", "nan");
  cluster.set(1, "disk_bytes", "1e300");
  BOOST_TEST(report_has(status_json(cluster.survey()),
                        R"("lag_entries": null, "applied_entries": null, "feature_level_max": 1, )"
                        R"("store_items": null, "store_bytes": 3145728, "disk_bytes": null)"));
  BOOST_TEST(report_has(status_text(cluster.survey()), "healthy  -    -     3.0MiB"));
}

// Node 3 agrees with the clock of ctl, but the other two nodes are 60 s ahead. So node 3 is
// reported.
BOOST_AUTO_TEST_CASE(status_compares_each_clock_with_the_clocks_of_the_other_members) {
  FakeCluster cluster{5, 3};
  cluster.at(1).wall_ms = cluster.at(2).wall_ms = 60'000;
  const std::string text = status_text(cluster.survey());
  BOOST_TEST(report_has(text, "the clock of node 3 is 60.0 s behind the others"));
  BOOST_TEST(!report_has(text, "the clock of node 1"));
}

BOOST_AUTO_TEST_CASE(a_slow_answer_is_not_reported_as_a_wrong_clock) {
  FakeCluster cluster{5, 3};
  std::vector<Probe> probes;
  for (std::uint32_t node = 1; node <= 3; ++node) {
    probes.push_back(cluster.probe(FakeCluster::address_of(node)));
    probes.back().clock_ahead_ms = node == 1 ? 0 : -3000;
    probes.back().took_ms = node == 1 ? 0 : 3000;
  }
  BOOST_TEST(!report_has(status_text(view_of(probes)), "the clock of"));
  probes[0].clock_ahead_ms = 2000;
  BOOST_TEST(report_has(status_text(view_of(probes)), "the clock of node 1 is 2.0 s ahead"));
}

BOOST_AUTO_TEST_CASE(the_status_names_each_role_that_is_down) {
  FakeCluster cluster{4, 3};
  cluster.set(2, R"(role_down{role="acceptor"})", "2");
  cluster.set(2, R"(role_down{role="learner"})", "0");
  const std::string text = status_text(cluster.survey());
  BOOST_TEST(report_has(text, "the acceptor of node 2 is down"));
  BOOST_TEST(!report_has(text, "the learner of"));
}

BOOST_AUTO_TEST_CASE(text_from_a_server_is_escaped_and_cut_to_a_limited_length) {
  FakeCluster cluster{5, 1};
  const std::string garbage = "\x1b[2J\nok\n\"\xff\xc2\x9b" + std::string(100'000, 'x');
  ServerStatus& status = cluster.at(1);
  status.version = status.cluster = status.why_unhealthy = garbage;
  status.members.members.front().address = garbage;
  for (const std::string& report : {status_text(cluster.survey()), status_json(cluster.survey())}) {
    BOOST_TEST(report_has(report, "x1b[2J\\"));
    BOOST_TEST((is_utf8(report) && report.find('\x1b') == report.npos && report.size() < 10'000));
  }
}

// The member list has no address for nodes 2 and 3. Node 1 knows an address of node 2.
BOOST_AUTO_TEST_CASE(ctl_learns_a_missing_address_from_the_peers_of_another_member) {
  FakeCluster cluster{5, 3};
  cluster.at(1).members.members[1].address = cluster.at(1).members.members[2].address = "";
  cluster.at(1).peers = {{{2}, "proxy:2"}};
  const std::vector<Probe> probes{cluster.probe("n1:1")};
  BOOST_TEST(addresses_to_ask(probes) == std::vector<std::string>{"proxy:2"});
  BOOST_TEST(report_has(status_text(view_of(probes)), "has no address for this node"));
}

// The replica of the other cluster runs at the address which the member list has for node 2.
BOOST_AUTO_TEST_CASE(status_fails_if_a_replica_of_another_cluster_answers) {
  FakeCluster cluster{5, 3};
  cluster.at(2).committed = {.cluster = 8, .version = 99};
  BOOST_TEST(report_has(status_text(cluster.survey()), "that is node 2 of another cluster"));
  BOOST_TEST(cluster.survey().check_writes().has_value());
  BOOST_TEST(!status_result(cluster.survey()).has_value());
  BOOST_TEST(report_has(status_json(cluster.survey()), R"(false, "why": "more than one cluster)"));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::remote
