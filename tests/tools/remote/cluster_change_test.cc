#include "tools/remote/cluster_change.h"

#include <boost/test/unit_test.hpp>

#include "tests/tools/remote/fake_cluster.h"

namespace kv::remote {
namespace {

const ChangeRequest add_fourth{.verb = ChangeVerb::add, .node = {4}, .address = "n4:1"};
const ChangeRequest remove_third{.verb = ChangeVerb::remove, .node = {3}};

/// Makes the change, and returns its progress lines, followed by "ok" or the error.
std::string output_of(FakeCluster& cluster, const ChangeRequest& request,
                      const OwnProcesses* own = nullptr) {
  std::string output;
  const ChangeOutcome outcome = change_cluster(
      cluster, request, [&output](const std::string& line) { output += line + "\n"; }, own);
  return output + (outcome.result ? "ok" : outcome.result.error().message);
}

bool output_has(const std::string& output, std::string_view part) {
  BOOST_TEST_INFO(output);
  return output.contains(part);
}

}  // namespace

BOOST_AUTO_TEST_SUITE(tools_cluster_change)

BOOST_AUTO_TEST_CASE(a_change_is_sent_to_the_new_leader_if_the_old_one_dies) {
  FakeCluster cluster{5, 5};
  cluster.answer = [&cluster] {
    if (cluster.asked_at.size() == 1) {
      cluster.kill(1);
      cluster.lead(4);
      return Reply{.status = Status::unknown, .why = "the connection was lost"};
    }
    cluster.drop(3);
    return Reply{.status = Status::ok};
  };
  BOOST_TEST(output_of(cluster, remove_third).ends_with("\nok"));
  BOOST_TEST(cluster.asked_at == (std::vector<std::string>{"n1:1", "n4:1"}));
}

BOOST_AUTO_TEST_CASE(a_change_is_not_repeated_at_another_cluster_that_takes_over_the_addresses) {
  FakeCluster cluster{5, 3};
  cluster.answer = [&cluster] {
    for (auto& [address, status] : cluster.running) {
      status.committed.cluster = 8;
    }
    return Reply{.status = Status::unknown, .why = "the connection was lost"};
  };
  BOOST_TEST(output_has(output_of(cluster, remove_third), "another cluster answers now"));
  BOOST_TEST(cluster.asked_at.size() == 1U);
}

// The leader answers ok, but the replicas' status does not change.
BOOST_AUTO_TEST_CASE(a_change_fails_if_the_replicas_never_show_its_result) {
  for (const ChangeRequest& request :
       {add_fourth, remove_third, ChangeRequest{.verb = ChangeVerb::transfer, .node = {2}},
        ChangeRequest{.verb = ChangeVerb::upgrade, .level = 2}}) {
    FakeCluster cluster{5, 3};
    cluster.start_empty(4);
    BOOST_TEST(output_of(cluster, request).ends_with("it may still take effect"));
  }
}

// Catching up takes an hour here. At 1 MB a second, the add waits for it. 2 kB a second could be
// mere heartbeats, so the add times out.
BOOST_AUTO_TEST_CASE(an_add_keeps_waiting_only_while_the_new_node_receives_enough_data) {
  for (const std::size_t bytes_a_second : {1'000'000U, 2'000U}) {
    FakeCluster cluster{4, 3};
    cluster.start_empty(4);
    cluster.answer = [&cluster, bytes_a_second] {
      const std::size_t seconds = cluster.asked_at.size();
      cluster.set(4, "message_bytes_received_total{peer=\"1\"}",
                  std::to_string(seconds * bytes_a_second));
      if (seconds < 3600) {
        return Reply{.status = Status::unavailable, .why = "node 4 has not caught up yet"};
      }
      cluster.admit(4);
      return Reply{.status = Status::ok};
    };
    BOOST_TEST(output_has(
        output_of(cluster, add_fourth),
        bytes_a_second == 2'000 ? "not done in time" : "3.4GiB received\nnode 4 is a member"));
  }
}

// The leader dies while the new node catches up. The add continues at the new leader.
BOOST_AUTO_TEST_CASE(an_add_survives_the_death_of_the_leader) {
  FakeCluster cluster{5, 3};
  cluster.start_empty(4);
  cluster.answer = [&cluster] {
    const std::size_t asked = cluster.asked_at.size();
    cluster.set(4, "applied_entries", std::to_string(asked));
    if (asked == 3) {
      cluster.kill(1);
      cluster.lead(2);
    } else if (asked == 4) {
      cluster.admit(4);
    }
    return Reply{.status = asked < 4 ? Status::unknown : Status::ok};
  };
  BOOST_TEST(output_of(cluster, add_fourth).ends_with("\nok"));
  BOOST_TEST(cluster.asked_at.back() == "n2:1");
}

BOOST_AUTO_TEST_CASE(ctl_refuses_a_mistaken_change_without_sending_it) {
  FakeCluster cluster{5, 3};
  BOOST_TEST(output_has(output_of(cluster, add_fourth), "Check the address"));
  cluster.start_empty(4);
  cluster.at(4).cluster = "other";
  BOOST_TEST(output_has(output_of(cluster, add_fourth), "with --cluster other"));
  cluster.start_empty(4);
  cluster.at(4).state = DiskMemberState::member;
  BOOST_TEST(output_has(output_of(cluster, add_fourth), "has the data of another cluster"));
  cluster.at(4).committed.cluster = 8;
  BOOST_TEST(output_has(output_of(cluster, remove_third), "belongs to another cluster"));
  cluster.kill(4);
  BOOST_TEST(
      output_has(output_of(cluster, {.verb = ChangeVerb::add, .node = {2}, .address = "typo:1"}),
                 "Check the address"));
  BOOST_TEST(
      output_has(output_of(cluster, {.verb = ChangeVerb::replace, .node = {2}}), "still answers"));
  cluster.kill(2);
  BOOST_TEST(output_has(output_of(cluster, remove_third), "without node 3 there is no majority"));
  BOOST_TEST(
      output_has(output_of(cluster, {.verb = ChangeVerb::transfer, .node = {2}}), "not answer"));
  BOOST_TEST(
      output_has(output_of(cluster, {.verb = ChangeVerb::upgrade}), "node 2 does not answer"));
  cluster.kill(3);
  BOOST_TEST(output_has(output_of(cluster, remove_third), "restore a backup"));
  BOOST_TEST(cluster.asked_at.empty());
}

BOOST_AUTO_TEST_CASE(founders_of_phase_3_that_wait_for_a_lost_disk_are_told_to_begin_again) {
  FakeCluster cluster{3, 3};
  for (auto& [address, status] : cluster.running) {
    status.committed.cluster = 0;
  }
  cluster.at(1).state = DiskMemberState::founding;
  cluster.at(2).state = DiskMemberState::waiting;
  BOOST_TEST(output_has(output_of(cluster, {.verb = ChangeVerb::replace, .node = {2}}),
                        "the founders must begin again"));
  BOOST_TEST(cluster.asked_at.empty());
}

BOOST_AUTO_TEST_CASE(only_a_member_or_a_joining_node_can_be_removed) {
  FakeCluster cluster{5, 2};
  BOOST_TEST(output_of(cluster, remove_third) == "node 3 is no member: `status` lists the members");
  cluster.at(1).members.members.push_back({{3}, "typo:1", MemberState::joining});
  BOOST_TEST(output_of(cluster, remove_third).ends_with("\nok"));
}

BOOST_AUTO_TEST_CASE(replacing_a_node_that_is_not_a_member_is_refused_and_suggests_add) {
  FakeCluster cluster{5, 3};
  cluster.start_empty(4);
  BOOST_TEST(output_of(cluster, {.verb = ChangeVerb::replace, .node = {4}, .address = "n4:1"})
                 .ends_with("`add 4 n4:1`"));
  BOOST_TEST(cluster.asked_at.empty());
}

BOOST_AUTO_TEST_CASE(
    in_phase_3_ctl_refuses_to_remove_a_running_member_while_another_member_is_down) {
  FakeCluster cluster{3, 4};
  cluster.kill(2);
  BOOST_TEST(output_has(output_of(cluster, remove_third), "Phase 3 needs all other members"));
  BOOST_TEST(cluster.asked_at.empty());
}

BOOST_AUTO_TEST_CASE(an_add_with_a_timeout_waits_that_long_for_the_new_node_to_start) {
  FakeCluster cluster{5, 3};
  ChangeRequest request = add_fourth;
  request.timeout = std::chrono::minutes{1};
  BOOST_TEST(output_of(cluster, request).starts_with("waiting: node 4 does not answer"));
  BOOST_TEST((cluster.now() >= Instant{} + *request.timeout));
}

// The node's port is open, but the node answers only after 20 s.
BOOST_AUTO_TEST_CASE(a_change_waits_for_a_node_that_is_still_starting) {
  for (const ChangeRequest& request :
       {add_fourth, ChangeRequest{.verb = ChangeVerb::replace, .node = {3}},
        ChangeRequest{.verb = ChangeVerb::transfer, .node = {3}}}) {
    for (const char* const is_connected : {"0", "1"}) {
      FakeCluster cluster{4, 3};
      const std::uint32_t node = request.node.value;
      if (request.verb != ChangeVerb::transfer) {
        cluster.start_empty(node);
      }
      cluster.set(1, "peer_connected{peer=\"3\"}", is_connected);
      cluster.mute_until[FakeCluster::address_of(node)] = Instant{} + std::chrono::seconds{20};
      cluster.answer = [] { return Reply{.status = Status::bad_request, .why = "it was asked"}; };
      BOOST_TEST(output_has(output_of(cluster, request), "it was asked"));
    }
  }
}

// The node does not answer ctl, but it may still run on its old disk.
BOOST_AUTO_TEST_CASE(replace_is_refused_while_the_members_still_reach_the_node) {
  FakeCluster cluster{4, 3};
  cluster.set(1, "peer_connected{peer=\"3\"}", "1");
  cluster.mute_until["n3:1"] = never;
  const std::string output = output_of(cluster, {.verb = ChangeVerb::replace, .node = {3}});
  BOOST_TEST(output_has(
      output, "node 3 does not answer at n3:1: no hello. The other members still reach it"));
  BOOST_TEST((cluster.now() < Instant{} + change_timeout_default + objection_timeout));
  BOOST_TEST(cluster.asked_at.empty());
}

BOOST_AUTO_TEST_CASE(
    a_transfer_of_leadership_is_tried_up_to_three_times_if_the_target_node_is_alive) {
  const ChangeRequest transfer{.verb = ChangeVerb::transfer, .node = {2}};
  for (const std::size_t failures : {2U, 3U}) {
    FakeCluster cluster{4, 3};
    cluster.answer = [&cluster, failures] {
      if (cluster.asked_at.size() <= failures) {
        return Reply{.status = Status::aborted, .why = "too slow"};
      }
      cluster.lead(2);
      return Reply{.status = Status::ok};
    };
    BOOST_TEST(output_of(cluster, transfer).ends_with(failures == 2 ? "\nok" : "\ntoo slow"));
    BOOST_TEST(cluster.asked_at.size() == 3);
  }
  FakeCluster cluster{4, 3};
  cluster.kill(2);
  cluster.answer = [] { return Reply{.status = Status::aborted, .why = "too slow"}; };
  const OwnProcesses own;
  BOOST_TEST(output_of(cluster, transfer, &own).ends_with("too slow"));
  BOOST_TEST(cluster.asked_at.size() == 1);
}

// The add still succeeds if the only problem is a full store, because the store is then full on all
// members.
BOOST_AUTO_TEST_CASE(an_add_fails_if_the_new_member_stays_unhealthy) {
  FakeCluster cluster{5, 3};
  cluster.start_empty(4);
  cluster.admit(4);
  cluster.at(4).why_unhealthy = "the disk is full";
  BOOST_TEST(output_of(cluster, add_fourth).ends_with("but is not healthy: the disk is full"));
  cluster.set(4, "store_full", "1");
  BOOST_TEST(output_of(cluster, add_fourth).ends_with("\nok"));
}

BOOST_AUTO_TEST_CASE(a_local_cluster_starts_no_new_process_for_a_replace_that_is_refused) {
  FakeCluster cluster{3, 3};
  cluster.kill(2);
  cluster.kill(3);
  const OwnProcesses own{.start_node = [] { return Result<>{Error{"started"}}; }};
  BOOST_TEST(output_has(output_of(cluster, {.verb = ChangeVerb::replace, .node = {3}}, &own),
                        "Phase 3 needs all other members"));
}

// In phase 3, a request for a change lists the nodes that are known to be dead. With --force it
// lists all members, so the replica may force out each one that is silent.
BOOST_AUTO_TEST_CASE(ctl_declares_a_node_dead_only_if_it_saw_the_process_end) {
  FakeCluster cluster{3, 3};
  cluster.kill(3);
  cluster.answer = [] { return Reply{.status = Status::aborted, .why = "stop it"}; };
  BOOST_TEST(output_of(cluster, remove_third).ends_with("stop it"));
  BOOST_TEST_REQUIRE(cluster.asked_for.size() == 1);
  BOOST_TEST((cluster.asked_for.back().dead == std::vector<NodeId>{}));
  output_of(cluster, {.verb = ChangeVerb::remove, .node = {3}, .force = true});
  BOOST_TEST((cluster.asked_for.back().dead == std::vector<NodeId>{{1}, {2}, {3}}));
  const OwnProcesses own{.ended = [] { return std::vector<NodeId>{{3}}; }};
  BOOST_TEST(output_has(output_of(cluster, remove_third, &own), "not done in time"));
  BOOST_TEST((cluster.asked_for.back().dead == std::vector<NodeId>{{3}}));
}

// The output names the members that prevent a higher level.
BOOST_AUTO_TEST_CASE(an_upgrade_goes_only_to_the_feature_level_that_all_members_support) {
  FakeCluster cluster{4, 3};
  cluster.set(1, "feature_level_max", "3");
  BOOST_TEST(output_has(output_of(cluster, {.verb = ChangeVerb::upgrade}), "stays 1: nodes 2, 3"));
  cluster.set(2, "feature_level_max", "2");
  cluster.set(3, "feature_level_max", "3");
  cluster.answer = [&cluster] {
    cluster.at(1).members.feature_level = cluster.asked_for.back().feature_level;
    return Reply{.status = Status::ok};
  };
  const std::string output = output_of(cluster, {.verb = ChangeVerb::upgrade});
  BOOST_TEST(output_has(output, "node 2 supports only feature level 2, and others support 3"));
  BOOST_TEST(output.ends_with("the feature level is 2\nok"));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::remote
