#include "tools/logs/steps/fault_words.h"

#include <fmt/format.h>

#include <boost/test/unit_test.hpp>

#include "tools/logs/steps/link_words.h"

namespace kv::logs {
namespace {

/// Simulates the log of a cluster that has started. Each method logs a line, and returns the
/// sentences that the terminal shows for it, each followed by "; ".
class ToldCluster {
 public:
  ToldCluster(int phase, int size, std::string_view choices = "") : phase_(phase) {
    std::string told = cluster("cluster_started");
    for (int node = 1; node <= size; ++node) {
      told += server(node, fmt::format("started choices=\"{}\"", choices));
      told += cluster(fmt::format("replica_ready on={} pid=7", node));
    }
    told += cluster("cluster_ready");
    BOOST_TEST(told == "");
  }

  std::string cluster(const std::string& event) { return log("process=cluster event=" + event); }
  std::string server(int node, const std::string& event) {
    return log(fmt::format("node={} event={}", node, event));
  }
  std::string kill(int node) { return cluster(fmt::format("replica_ended on={} asked=yes", node)); }

  FaultWords words;
  Micros now = 0;
  std::string postscript;  // the extra text that is shown after the last sentence

 private:
  std::string log(const std::string& fields) {
    std::string facts;
    const Step step = step_of(now += 1'000'000, fmt::format("phase={} {}", phase_, fields));
    const std::vector<Change> changes = log_.observe(step);
    for (const Scene& scene : words.describe(step, changes, log_)) {
      facts += scene.title + "; ";
      postscript = scene.postscript;
    }
    return facts;
  }

  int phase_;
  RunLog log_;
};

constexpr const char* one_from_two_and_three = "fault=partition links=1>2,1>3,2>1,3>1";

}  // namespace

BOOST_AUTO_TEST_SUITE(tools_fault_words)

BOOST_AUTO_TEST_CASE(a_set_of_cut_links_is_summarized_by_groups_of_nodes_instead_of_link_by_link) {
  const auto cut = [](std::string_view field) {
    return links_fact(fault_in("links=" + std::string{field}).links, "cut");
  };
  BOOST_TEST(cut("1>2") == "the link from node 1 to node 2 is cut");
  BOOST_TEST(cut("1>2,2>1") == "the link between node 1 and node 2 is cut");
  BOOST_TEST(cut("2>1,3>1") == "the links from nodes 2, 3 to node 1 are cut");
  BOOST_TEST(cut("1>3,2>3,3>1,3>2") == "the links between nodes 1, 2 and node 3 are cut");
  BOOST_TEST(cut("1>2,2>1,3>4,4>3") == "2 links among nodes 1, 2, 3 and 4 are cut");
  BOOST_TEST(cut("1>3,1>4,1>5,2>3,2>4,2>5,3>1,3>2,3>4,3>5,4>1,4>2,4>3,4>5,5>1,5>2,5>3,5>4") ==
             "all links of nodes 3, 4 and 5 are cut");
  BOOST_TEST(cut("x,>,1>") == "some links are cut");
}

BOOST_AUTO_TEST_CASE(a_crash_a_dead_participant_or_a_partition_is_reported_to_stop_2pc_writes) {
  ToldCluster told{3, 3};
  const std::string stop = "writes stop: two-phase commit needs all 3 ";
  BOOST_TEST(told.kill(2) == "node 2 is down; " + stop + "replicas, and has 2; ");
  BOOST_TEST(told.cluster("replica_ready on=2") == "node 2 is up; writes can continue; ");
  BOOST_TEST(told.server(2, "role_died role=participant") ==
             "node 2: its participant failed; " + stop + "participants, and has 2; ");
  BOOST_TEST(told.server(2, "role_born role=participant") ==
             "node 2: its participant restarted; writes can continue; ");
  BOOST_TEST(told.cluster(fmt::format("fault_begins {}", one_from_two_and_three))
                 .ends_with("; writes stop: a coordinator must reach all 3 replicas; "));
  BOOST_TEST(told.cluster("healed") == "all links are healed; writes can continue; ");
  BOOST_TEST(told.cluster("healed") == "");
}

BOOST_AUTO_TEST_CASE(a_dead_coordinator_is_reported_to_stop_only_some_writes) {
  ToldCluster told{3, 3};
  BOOST_TEST(told.server(2, "role_died role=coordinator") ==
             "node 2: its coordinator failed; "
             "some writes stop: those that need the coordinator of node 2; ");
  BOOST_TEST(told.server(2, "role_born role=coordinator") ==
             "node 2: its coordinator restarted; writes can continue; ");
}

BOOST_AUTO_TEST_CASE(advice_about_a_missing_peer_is_hidden_once_its_crash_was_reported) {
  ToldCluster told{3, 3};
  const std::string advice = R"(advice why="start replica 2" about=quorum missing=2)";
  BOOST_TEST(told.server(1, advice) == "node 1: start replica 2; ");
  told.kill(2);
  BOOST_TEST(told.server(1, advice) == "");
  told.cluster("replica_ready on=2");
  BOOST_TEST(told.server(1, "advice why=enough about=quorum over=yes") == "node 1: enough; ");
  BOOST_TEST(told.server(3, "advice why=enough about=quorum over=yes") == "");
}

BOOST_AUTO_TEST_CASE(a_warning_on_stderr_is_hidden_if_the_log_has_the_same_text) {
  ToldCluster told{5, 3};
  BOOST_TEST(told.server(1, R"(advice why="check --peers" about=replica)") == "");
  BOOST_TEST(told.words.describe_warning(1, "phase5_server: check --peers") == "");
  BOOST_TEST(told.words.describe_warning(1, "phase5_server: a\x1b[2J") == "node 1: a\\x1b[2J");
}

// The first few failures are reported one by one. Later failures appear only in a periodic summary.
BOOST_AUTO_TEST_CASE(frequent_random_role_failures_are_only_summarized) {
  ToldCluster told{4, 5};
  const auto fail = [&told] {
    std::string said = told.server(2, "role_died role=acceptor by=chance");
    return said + told.server(2, "role_born role=acceptor");
  };
  const std::string whole = "node 2: its acceptor failed; node 2: its acceptor restarted; ";
  for (std::uint64_t i = 0; i < FaultWords::random_failures_max; ++i) {
    BOOST_TEST(fail() == whole);
  }
  BOOST_TEST(fail().starts_with("roles keep failing at random"));
  BOOST_TEST(fail() == "");
  BOOST_TEST(told.server(3, "role_died role=acceptor") == "node 3: its acceptor failed; ");
  told.now += FaultWords::summary_interval;
  BOOST_TEST(told.server(1, "totals") == "meanwhile, at random: 2 acceptor failures; ");
}

BOOST_AUTO_TEST_CASE(a_dead_raft_thread_is_reported_as_a_failed_role) {
  ToldCluster told{5, 3};
  BOOST_TEST(told.server(2, "role_died role=raft") == "node 2: its raft role failed; ");
}

BOOST_AUTO_TEST_CASE(writes_are_reported_to_stop_only_when_faults_together_leave_no_majority) {
  ToldCluster told{5, 3};
  BOOST_TEST(told.cluster(fmt::format("fault_begins {}", one_from_two_and_three)) ==
             "the links between node 1 and nodes 2, 3 are cut; ");
  BOOST_TEST(told.cluster("fault_begins fault=pause on=2") ==
             "node 2 is paused; writes stop: no replica reaches a majority of 2; ");
  BOOST_TEST(told.cluster(fmt::format("fault_ends {}", one_from_two_and_three)) ==
             "the links between node 1 and nodes 2, 3 are healed; writes can continue; ");
  BOOST_TEST(told.kill(3) == "node 3 is down; writes stop: no majority, with 1 of 3 replicas; ");
  BOOST_TEST(told.cluster("fault_ends fault=pause on=2") ==
             "node 2 is resumed; writes can continue; ");
}

BOOST_AUTO_TEST_CASE(losing_most_acceptors_is_reported_as_permanent_only_if_they_are_diskless) {
  ToldCluster durable{4, 3, "acceptor durable"};
  durable.server(1, "role_died role=acceptor");
  BOOST_TEST(durable.server(2, "role_died role=acceptor") ==
             "node 2: its acceptor failed; writes stop: no majority, with 1 of 3 acceptors; ");
  BOOST_TEST(durable.postscript == ": the cluster lacks the acceptors of nodes 1 and 2");

  ToldCluster diskless{4, 3, "acceptor diskless"};
  diskless.server(1, "role_died role=acceptor");
  diskless.server(1, "role_born role=acceptor");
  BOOST_TEST(diskless.kill(2) == "node 2 is down; ");
  BOOST_TEST(diskless.server(1, "remembers_nothing") ==
             "the cluster cannot recover: 2 of 3 diskless acceptors lost all data; ");
  BOOST_TEST(diskless.cluster("replica_ready on=2") == "node 2 is up; ");
}

// All three nodes lose their disks, but node 1 is replaced before the others fail. So the cluster
// is reported as beyond recovery only at the third loss.
BOOST_AUTO_TEST_CASE(a_replaced_disk_no_longer_counts_as_lost) {
  ToldCluster told{5, 3};
  BOOST_TEST(told.cluster("replica_ready on=1 disk=lost") ==
             "node 1 is up; node 1 has lost its disk; ");
  told.kill(1);
  BOOST_TEST(told.server(1, "refused by=2 why=unknown") == "");
  BOOST_TEST(told.cluster("replica_ready on=1 disk=new") == "node 1 is up; ");
  told.cluster("member_change verb=replace on=1");
  BOOST_TEST(told.server(2, "refused from=127.0.0.1:9") == "");
  BOOST_TEST(told.server(2, "refused by=1 why=old") == "node 2 has lost its disk; ");
  BOOST_TEST(told.cluster("replica_ready on=3 disk=lost")
                 .ends_with("; the cluster cannot recover: 2 of 3 disks are lost; "));
}

// A server of phase 1 keeps its data only in memory. Its orderly stop is not reported as a loss.
BOOST_AUTO_TEST_CASE(data_loss_in_phase_1_is_reported_only_after_a_kill) {
  ToldCluster told{1, 1};
  BOOST_TEST(told.kill(1) ==
             "node 1 is down; node 1 has lost all data, which was only in its memory; ");
  told.cluster("replica_ready on=1");
  BOOST_TEST(told.cluster("replica_ended on=1 asked=yes for=stop") == "");
}

// A replica that can't reach its peers advises starting them. While links are cut that advice would
// mislead, so the terminal only names the unreachable nodes.
BOOST_AUTO_TEST_CASE(unreachable_nodes_are_not_reported_as_needing_a_start) {
  ToldCluster told{5, 3};
  const std::string advice = R"(advice why="start 1 of them" about=quorum missing=2,3)";
  BOOST_TEST(told.server(1, advice) == "node 1: start 1 of them; ");
  told.cluster(fmt::format("fault_begins {}", one_from_two_and_three));
  BOOST_TEST(told.server(1, advice) ==
             "node 1: no majority, because it cannot reach nodes 2 and 3; ");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::logs
