// Tests how Causes divides an operation's time among the faults, waits and steps that delayed it.
#include "tools/logs/trace/causes.h"

#include <fmt/format.h>

#include <cmath>

#include <boost/test/unit_test.hpp>

#include "tools/logs/model/run_log.h"

namespace kv::logs {
BOOST_AUTO_TEST_SUITE(tools_causes)

namespace {

constexpr Micros zero = 1'000'000'000;

Micros at(double seconds) {
  return zero + std::llround(seconds * 1e6);
}

Notable operation(std::string what, double call, double end, Status status = Status::ok) {
  return {.what = std::move(what),
          .op = "c.7",
          .client = 3,
          .status = status,
          .call = at(call),
          .end = at(end),
          .latency_ns = static_cast<std::uint64_t>(std::llround((end - call) * 1e9))};
}

Step line(double seconds, const std::string& fields) {
  return step_of(at(seconds), fields);
}
Step of_cluster(double seconds, std::string_view event, std::uint32_t node,
                std::string_view what = "") {
  return line(seconds,
              fmt::format(R"(process=cluster event={} on={} what="{}")", event, node, what));
}
Step down(double seconds, std::uint32_t node) {
  return of_cluster(seconds, "replica_ended", node);
}
Step up(double seconds, std::uint32_t node) {
  return of_cluster(seconds, "replica_ready", node);
}
Step leads(double seconds, std::uint32_t node) {
  return line(seconds, fmt::format("node={} event=leader", node));
}

Step step(double seconds, std::uint32_t node, std::string_view event, std::string_view rest = "",
          std::uint32_t from = 0) {
  const int phase = event == "begin" || event == "vote" || event == "decide" ? 3 : 5;
  return line(seconds,
              fmt::format("phase={} node={} event={} from={} {}", phase, node, event, from, rest));
}

Causes causes(std::uint32_t phase, const std::vector<Step>& steps,
              std::vector<KeyInDoubt> doubts = {}, std::vector<Wait> waits = {}) {
  RunLog run;
  for (const Step& each : steps) {
    run.observe(each);
  }
  return Causes{{.phase = phase,
                 .nodes = 5,
                 .timeline = run.timeline(),
                 .doubts = std::move(doubts),
                 .waits = std::move(waits),
                 .zero = zero}};
}

Micros sum_of(const std::vector<Part>& parts) {
  Micros sum = 0;
  for (const Part& part : parts) {
    sum += part.length;
  }
  return sum;
}

}  // namespace

BOOST_AUTO_TEST_CASE(in_two_phase_commit_a_write_waits_for_the_vote_of_the_node_that_is_down) {
  const Causes run = causes(3, {down(5.1, 4), up(6, 4)});
  const std::vector<Part> parts = run.divide(operation("put k", 5, 6.2), {});
  BOOST_TEST_REQUIRE(parts.size() == 2U);
  BOOST_TEST(parts[0].what == "for node 4's vote: node 4 was down from 5.10 s to 6.00 s");
  BOOST_TEST(parts[0].node == 4U);
  BOOST_TEST(parts[0].length == 900'000);
  BOOST_TEST((std::string{parts[0].rule}).contains("voted yes"));
  BOOST_TEST(!parts[1].logged);
  BOOST_TEST(sum_of(parts) == 1'200'000);
  // A read needs no vote, so no logged fault explains its delay.
  BOOST_TEST(!run.divide(operation("get k", 5, 6.2), {}).front().logged);
}

BOOST_AUTO_TEST_CASE(a_fault_after_the_answer_is_not_blamed_for_the_latency) {
  const std::vector<Step> later{down(5.316, 2), leads(5.5, 1)};
  for (const std::uint32_t phase : {3U, 4U, 5U}) {
    const std::vector<Part> parts = causes(phase, later).divide(operation("put k", 4, 5), {});
    BOOST_TEST_REQUIRE(parts.size() == 1U);
    BOOST_TEST(!parts[0].logged);
  }
}

// The leader crashes at 5.1 s, and a new leader is elected at 5.6 s. These 500 ms count as waiting
// for the election.
BOOST_AUTO_TEST_CASE(an_election_delay_is_measured_from_the_leader_crash) {
  const Causes run = causes(
      5, {leads(1, 2), down(5.1, 2), line(5.5, "node=4 event=candidate"), leads(5.6, 4), up(9, 2)});
  const std::string text = run.explain(operation("put k", 5, 5.7), {});
  BOOST_TEST(
      text.contains("It waited 500 ms for an election: the leader, node 2, was down from 5.10 s to "
                    "9.00 s; node 4 led from 5.60 s on (only a leader"),
      text);
  BOOST_TEST(text.contains("Raft, 5.2). Not logged: 200 ms."), text);
}

BOOST_AUTO_TEST_CASE(a_follower_that_is_down_delays_neither_paxos_nor_raft) {
  for (const std::uint32_t phase : {4U, 5U}) {
    const Causes run = causes(phase, {leads(1, 2), down(2, 5)});
    BOOST_TEST(!run.divide(operation("put k", 5, 6), {}).front().logged);
  }
}

// Nodes 1 and 2 are cut off from the leader. A write at node 2 is delayed by the partition, but a
// write at node 3 is not.
BOOST_AUTO_TEST_CASE(a_partition_is_blamed_only_for_delays_on_its_minority_side) {
  const Causes run =
      causes(5, {leads(1, 4),
                 line(5, R"(process=cluster event=fault_begins what="partition 1,2|3,4,5" )"
                         "links=1>3,1>4,1>5,2>3,2>4,2>5,3>1,3>2,4>1,4>2,5>1,5>2"),
                 of_cluster(6, "fault_ends", 0, "partition 1,2|3,4,5")});
  const auto asked = [&](std::uint32_t node) {
    return run.divide(operation("put k", 5, 6), {step(5, node, "request", "transport=tcp")});
  };
  BOOST_TEST(asked(2).front().node == 2U);
  BOOST_TEST(asked(2).front().what.contains("was cut off"));
  BOOST_TEST(asked(3).front().what == "for the leader, node 4, to get the write stored");
}

// Node 1 does not know yet whether a write of "k" was committed, so a read of "k" must wait. Node 5
// coordinates that write.
BOOST_AUTO_TEST_CASE(a_read_that_waits_for_an_undecided_write_blames_the_coordinator) {
  const Causes run =
      causes(3, {}, {{.when = {at(5), at(5.4)}, .key = "k", .node = 1, .coordinator = 5}});
  const std::vector<Step> steps{step(5, 1, "request", "transport=tcp")};
  const Part part = run.divide(operation("get k", 5, 5.5), steps).front();
  BOOST_TEST(part.node == 5U);
  BOOST_TEST(part.length == 400'000);
  BOOST_TEST(!run.divide(operation("get other", 5, 5.5), steps).front().logged);
}

// Two-phase commit needs every disk, so one slow disk delays it. Raft needs only a majority, so it
// is delayed by three slow disks of five, but not by two.
BOOST_AUTO_TEST_CASE(slow_disks_are_blamed_only_if_the_write_needs_them) {
  const std::vector<Step> steps{step(5, 1, "request", "transport=tcp")};
  const auto slow = [&](std::uint32_t phase, std::uint32_t nodes) {
    std::vector<Wait> disks;
    for (std::uint32_t node = 1; node <= nodes; ++node) {
      disks.push_back({.when = {at(5), at(5.3)}, .node = node});
    }
    return causes(phase, {}, {}, disks).divide(operation("put k", 5, 5.4), steps).front();
  };
  BOOST_TEST(slow(3, 1).what == "for the disk of node 1");
  BOOST_TEST(slow(3, 1).length == 300'000);
  BOOST_TEST(!slow(5, 2).logged);
  BOOST_TEST(slow(5, 3).what == "for the disks of nodes 1, 2, 3");
}

BOOST_AUTO_TEST_CASE(when_all_nodes_stall_together_no_single_disk_is_blamed) {
  const std::vector<Step> steps{step(5, 1, "request", "transport=tcp"), step(5, 1, "propose"),
                                step(5.3, 1, "acknowledged", "", 4), step(5.3, 1, "commit")};
  const auto words = [&](std::uint32_t slow) {
    std::vector<Wait> disks;
    for (std::uint32_t node = 5; node > 5 - slow; --node) {
      disks.push_back({.when = {at(5 + node * 0.002), at(5.29 + node * 0.002)}, .node = node});
    }
    return causes(5, {}, {}, disks).explain(operation("put k", 5, 5.3), steps);
  };
  BOOST_TEST(words(5).contains("It waited 298 ms while all nodes stalled together"), words(5));
  BOOST_TEST(!words(5).contains("disk"), words(5));
  BOOST_TEST(words(3).contains("the disks of nodes 3, 4, 5 were slow together"), words(3));
}

BOOST_AUTO_TEST_CASE(a_pause_of_all_nodes_is_blamed_on_no_single_node) {
  std::vector<Step> pauses;
  for (std::uint32_t node = 1; node <= 5; ++node) {
    pauses.push_back(of_cluster(5, "fault_begins", node, "pause " + std::to_string(node)));
  }
  const Part part =
      causes(3, pauses).divide(operation("put k", 5, 6), {step(5, 1, "request")}).front();
  BOOST_TEST(part.what == "while all nodes were paused together");
  BOOST_TEST(part.node == 0U);
}

// The logs claim phase 1, which has no votes. The explanation must still name the node that
// answered last.
BOOST_AUTO_TEST_CASE(a_logged_wait_for_votes_names_the_last_voter_in_any_phase) {
  const Wait votes{.when = {at(5), at(5.3)}, .kind = Wait::Kind::votes, .node = 2, .last = 4};
  BOOST_TEST(causes(1, {}, {}, {votes}).divide(operation("put k", 5, 5.4), {}).front().what ==
             "for node 4's answer, the last one needed");
}

BOOST_AUTO_TEST_CASE(a_write_without_faults_waits_mostly_for_the_last_vote) {
  const std::vector<Step> steps{step(5.001, 1, "request", "transport=tcp"),
                                step(5.003, 1, "begin"),
                                step(5.004, 1, "vote", "", 2),
                                step(5.104, 1, "vote", "", 4),
                                step(5.104, 1, "decide", "decision=commit"),
                                step(5.106, 1, "answer", "transport=tcp result=ok")};
  const std::vector<Part> parts = causes(3, {}).divide(operation("put k", 5, 5.107), steps);
  BOOST_TEST(parts[0].what == "for node 4's vote, the last one needed");
  BOOST_TEST(parts[0].length == 101'000);
  BOOST_TEST(sum_of(parts) == 107'000);
  BOOST_TEST(std::ranges::all_of(parts, &Part::logged));
}

BOOST_AUTO_TEST_CASE(the_explanation_of_a_logged_wait_names_the_node_that_caused_it) {
  const std::vector<Step> steps{step(5, 3, "request", "transport=tcp")};
  const auto cause = [&](std::uint32_t phase, std::string what, Wait wait) {
    wait.when = {at(5), at(5.3)};
    return causes(phase, {leads(1, 2)}, {}, {wait})
        .divide(operation(std::move(what), 5, 5.4), steps)
        .front()
        .what;
  };
  const Wait votes{.kind = Wait::Kind::votes, .node = 2, .last = 4};
  BOOST_TEST(cause(5, "put k", votes) == "for node 4's acknowledgement, the last one needed");
  BOOST_TEST(cause(4, "put k", votes) == "for node 4's acceptance, the last one needed");
  Wait mine = votes;
  mine.op = "c.7";
  BOOST_TEST(cause(3, "put k", mine) == "for node 4's vote, the last one needed");
  BOOST_TEST(cause(5, "get k", {.kind = Wait::Kind::queue, .node = 3}) == "in the queue of node 3");
  BOOST_TEST(cause(5, "get k", {.kind = Wait::Kind::queue, .node = 1}) ==
             "for the leader, node 2, to confirm that the read is up to date");
}

// Node 1 answers `unavailable`. The client waits for 500 ms, and then asks node 2.
BOOST_AUTO_TEST_CASE(a_refused_first_try_explains_the_pause_before_the_retry) {
  const std::vector<Step> steps{step(5, 1, "request", "transport=tcp"),
                                step(5.1, 1, "answer", "transport=tcp result=unavailable"),
                                step(5.6, 2, "request", "transport=tcp"),
                                step(5.7, 2, "answer", "transport=tcp result=ok")};
  const std::vector<Part> parts = causes(3, {}).divide(operation("get k", 5, 5.7), steps);
  BOOST_TEST(parts[0].what ==
             "until its client asked again, because node 1 had answered unavailable");
  BOOST_TEST(parts[0].length == 500'000);
}

BOOST_AUTO_TEST_CASE(an_operation_with_an_unknown_outcome_is_described_without_a_duration) {
  const std::string text = causes(3, {}).explain(operation("put k", 5, 5, Status::unknown), {});
  BOOST_TEST(text.contains("unknown: it may or may not have been executed"), text);
  BOOST_TEST(!text.contains("took"), text);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::logs
