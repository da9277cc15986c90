#include "common/replica/members/peer_table.h"

#include <algorithm>
#include <set>

#include <boost/test/unit_test.hpp>

#include "common/core/random.h"

namespace kv {

BOOST_AUTO_TEST_SUITE(kv_peer_table)

namespace {

using Texts = std::vector<std::string>;

// In cluster 7, disk 33 has replaced disk 30 as node 3. Cluster 8 has the same node numbers.
DisksOfCluster old_list() {
  return {.cluster = 7, .version = 1, .members = {{{1}, 10, ""}, {{2}, 20, ""}, {{3}, 30, ""}}};
}
DisksOfCluster new_list() {
  return {.cluster = 7, .version = 2, .members = {{{1}, 10, ""}, {{2}, 20, ""}, {{3}, 33, "new"}}};
}
DisksOfCluster foreign_list() {
  return {.cluster = 8, .version = 9, .members = {{{1}, 81, ""}, {{2}, 82, ""}, {{3}, 83, ""}}};
}

Handshake member_on(std::uint64_t disk, const DisksOfCluster& list) {
  return {.disk = disk, .state = DiskMemberState::member, .list = list};
}
Handshake waiting_on(std::uint64_t disk, const DisksOfCluster& list = {}) {
  return {.disk = disk, .state = DiskMemberState::waiting, .list = list};
}

MemberList members_of(const Handshake& own) {
  MemberList members{.handshake = own};
  for (const DiskOfMember& member : own.list.members) {
    members.members.push_back({.node = member.node, .address = member.address});
  }
  return members;
}

/// A PeerTable, with functions that call it as a transport would.
struct TableOfNode {
  explicit TableOfNode(NodeId self = {1}, const Handshake& own = member_on(10, new_list()))
      : table(self, {}) {
    table.meet(members_of(own));
  }
  /// Sends a hello and the first poll. Returns the connection, or 0 if the caller is refused.
  PeerTable::Connection call(NodeId node, const Handshake& its, const std::string& address,
                             bool invites = false) {
    ++connections;
    const bool accepted =
        table.on_hello(now, connections, node, its, address).refusal == std::nullopt &&
        table.on_poll(now, connections, its, invites) == std::nullopt;
    return accepted ? connections : 0;
  }
  bool dial(NodeId node, const Handshake& its, const std::string& address) {
    return table.on_welcome(node, address, its).refusal == std::nullopt;
  }

  PeerTable table;
  Instant now = Instant{} + std::chrono::minutes{1};
  PeerTable::Connection connections = 0;
};

}  // namespace

// Four processes claim to be node 3. Only the last has the disk ID that is in the member list.
BOOST_FIXTURE_TEST_CASE(only_the_real_member_can_change_the_address_of_its_node, TableOfNode) {
  table.know({{{3}, "flag"}});
  call({3}, member_on(30, old_list()), "old");
  call({3}, waiting_on(99), "empty");
  call({3}, member_on(83, foreign_list()), "foreign");
  BOOST_TEST(table.dials()[{3}] == (Texts{"new", "flag"}));
  call({3}, member_on(33, new_list()), "moved");
  BOOST_TEST(table.dials()[{3}] == (Texts{"moved", "new", "flag"}));
}

// Node 1 is a founder (a first member of a new cluster), and has no member list yet. It has
// recorded disk ID 30 for node 3.
BOOST_AUTO_TEST_CASE(a_founder_refuses_a_member_with_an_unexpected_disk_id) {
  const DisksOfCluster met{.members = {{{1}, 0, ""}, {{3}, 30, ""}}};
  TableOfNode one{{1}, member_on(10, met)};
  BOOST_TEST(one.call({3}, member_on(83, {}), "foreign") == 0U);
  BOOST_TEST(!one.dial({3}, member_on(83, {}), "foreign"));
  BOOST_TEST(one.call({3}, member_on(30, {}), "met") != 0U);
  BOOST_TEST(one.call({3}, waiting_on(99), "empty") != 0U);
}

// Node 3 was restored twice, and got a new disk ID each time. Node 1 has recorded ID 31 for it, and
// node 2 has recorded ID 30.
BOOST_AUTO_TEST_CASE(a_restored_replica_refuses_a_peer_from_another_restore) {
  const auto founder_that_met = [](std::uint64_t disk_of_three) {
    return member_on(10, {.members = {{{1}, 0, ""}, {{2}, 20, ""}, {{3}, disk_of_three, ""}}});
  };
  TableOfNode one{{1}, founder_that_met(0)};
  one.table.set_restored();
  DisksOfCluster awaits_one = old_list();
  awaits_one.members.front().disk = 0;
  const auto two = one.call({2}, member_on(20, awaits_one), "two");
  BOOST_TEST(one.table.hears(two, {2}));
  one.table.meet(members_of(founder_that_met(31)));
  BOOST_TEST(!one.table.hears(two, {2}));
  // Node 2 is accepted again once its member list has node 1's disk ID.
  BOOST_TEST(one.call({2}, member_on(20, old_list()), "two") != 0U);
}

BOOST_AUTO_TEST_CASE(the_address_of_a_disk_is_dropped_when_the_disk_is_replaced) {
  TableOfNode one{{1}, member_on(10, old_list())};
  one.call({3}, member_on(30, old_list()), "old");
  BOOST_TEST(one.table.dials()[{3}] == Texts{"old"});
  one.table.meet(members_of(member_on(10, new_list())));
  BOOST_TEST(one.table.dials()[{3}] == Texts{"new"});
}

// Two processes claim to be node 3. The member list has disk ID 33, which has replaced 30.
BOOST_FIXTURE_TEST_CASE(a_replaced_process_is_refused_once_its_replacement_is_reachable,
                        TableOfNode) {
  const auto old = call({3}, member_on(30, old_list()), "old");
  BOOST_TEST(table.hears(old, {3}));
  BOOST_TEST(dial({3}, member_on(33, new_list()), "new"));
  BOOST_TEST(!table.hears(old, {3}));
  BOOST_TEST(!table.return_path({3}));
  BOOST_TEST(!table.on_hello(now, 9, {3}, waiting_on(99), "empty").delivers_handshake);
}

BOOST_FIXTURE_TEST_CASE(
    a_process_with_the_wrong_disk_id_is_refused_if_there_is_another_address_to_try, TableOfNode) {
  BOOST_TEST(dial({3}, waiting_on(99), "new"));
  table.know({{{3}, "old"}});
  BOOST_TEST(!dial({3}, member_on(30, old_list()), "old"));
}

// Node 1 has missed that node 3 was replaced, and is still connected to the old process. Then the
// new process calls, and brings the newer member list.
BOOST_AUTO_TEST_CASE(messages_go_to_the_replacement_of_a_node_as_soon_as_the_replacement_connects) {
  TableOfNode one{{1}, member_on(10, old_list())};
  BOOST_TEST(one.dial({3}, member_on(30, old_list()), "old"));
  BOOST_TEST(one.table.uses_only_links());
  const auto fresh = one.call({3}, member_on(33, new_list()), "new");
  BOOST_TEST((one.table.return_path({3}) == fresh));
  BOOST_TEST(!one.table.uses_link({3}));
}

// Node 4 belongs to the cluster, but node 1's member list lacks it. So node 1 can't dial node 4,
// and sends over the connection that node 4 opened. Node 1 stops using that connection when node 4
// has been silent for return_path_timeout.
BOOST_FIXTURE_TEST_CASE(
    a_member_missing_from_the_local_list_is_reached_over_its_own_connection_until_it_goes_silent,
    TableOfNode) {
  const auto four = call({4}, member_on(40, old_list()), "four");
  BOOST_TEST((table.return_path({4}) == four));
  BOOST_TEST(!table.hears(four, {2}));
  table.tick(now + PeerTable::return_path_timeout);
  BOOST_TEST(!table.return_path({4}));
  BOOST_TEST(table.uses_only_links());
}

// A founder (a first member of a new cluster) must be dialled at its configured address. So a wrong
// address is noticed at the first start.
BOOST_FIXTURE_TEST_CASE(a_starting_founder_gets_no_messages_over_the_connection_that_it_opened,
                        TableOfNode) {
  BOOST_TEST(call({2}, {.disk = 20, .state = DiskMemberState::founding}, "two") != 0U);
  BOOST_TEST(!table.return_path({2}));
}

// Node 2 calls with its recorded disk ID, and node 3 with a new one. Node 3 must be told that it
// may not vote, even if it can't be dialled.
BOOST_AUTO_TEST_CASE(
    a_founder_that_lost_its_disk_gets_messages_over_the_connection_that_it_opened) {
  TableOfNode one{{1}, member_on(10, {.members = {{{2}, 20, ""}, {{3}, 30, ""}}})};
  BOOST_TEST(one.call({2}, {.disk = 20, .state = DiskMemberState::founding}, "moved") != 0U);
  BOOST_TEST(!one.table.return_path({2}));
  const auto second = one.call({3}, {.disk = 33, .state = DiskMemberState::founding}, "new");
  BOOST_TEST((one.table.return_path({3}) == second));
}

// Node 3 is being added again, at the address "given". Other processes that claim to be node 3 are
// refused, except for the current member.
BOOST_FIXTURE_TEST_CASE(a_new_member_must_run_at_the_address_that_the_operator_gave, TableOfNode) {
  MemberList members = members_of(member_on(10, new_list()));
  members.invited = {{.node = {3}, .address = "given"}};
  table.meet(members);
  BOOST_TEST(table.dials()[{3}] == Texts{"given"});
  BOOST_TEST(!table.invites({3}, "new"));
  BOOST_TEST(call({3}, waiting_on(30, new_list()), "old") == 0U);
  BOOST_TEST(
      !table.on_hello(now, 9, {3}, member_on(83, foreign_list()), "foreign").delivers_handshake);
  BOOST_TEST(dial({3}, waiting_on(99), "given"));
  BOOST_TEST(call({3}, waiting_on(99), "given") != 0U);
  BOOST_TEST(call({3}, member_on(33, new_list()), "new") != 0U);
  BOOST_TEST(table.uses_only_links());
}

BOOST_FIXTURE_TEST_CASE(an_add_without_an_address_uses_the_address_that_the_new_node_announces,
                        TableOfNode) {
  MemberList members = members_of(member_on(10, new_list()));
  members.members.push_back({.node = {4}});
  members.invited = {{.node = {4}}};
  table.meet(members);
  call({4}, waiting_on(40), "four");
  BOOST_TEST(table.invites({4}, "four"));
}

// The node learns that it is being added either from a poll or from a member list. From then on it
// refuses other clusters.
BOOST_AUTO_TEST_CASE(a_new_node_stays_with_the_first_cluster_that_adds_it) {
  for (const bool listed : {false, true}) {
    TableOfNode three{{3}, waiting_on(33)};
    const auto foreign = three.call({1}, member_on(81, foreign_list()), "foreign");
    BOOST_TEST(three.dial({1}, member_on(81, foreign_list()), "foreign"));
    BOOST_TEST(three.table.awaits_invitation());
    const auto ours = three.call({1}, member_on(10, listed ? new_list() : old_list()), "", !listed);
    BOOST_TEST(!three.table.awaits_invitation());
    BOOST_TEST(!three.table.hears(foreign, {1}));
    BOOST_TEST((three.table.return_path({1}) == ours));
    BOOST_TEST(three.call({2}, member_on(82, foreign_list()), "foreign", true) == 0U);
  }
}

// A cluster that has no ID yet begins to add node 3. Then a process of another cluster connects.
// Node 3 waits until the first cluster invites it again, now with an ID.
BOOST_AUTO_TEST_CASE(a_new_node_exchanges_no_data_while_it_cannot_tell_which_cluster_is_adding_it) {
  for (const bool dials : {false, true}) {
    TableOfNode three{{3}, waiting_on(33)};
    three.call({1}, member_on(10, {}), "one", true);
    BOOST_TEST(!three.table.awaits_invitation());
    const Handshake foreign = member_on(82, foreign_list());
    BOOST_TEST((dials ? three.dial({2}, foreign, "two") : three.call({2}, foreign, "two") != 0));
    BOOST_TEST(three.table.awaits_invitation());
    three.call({1}, member_on(10, old_list()), "one", true);
    BOOST_TEST(!three.table.awaits_invitation());
    BOOST_TEST(three.call({2}, foreign, "two") == 0U);
  }
}

BOOST_FIXTURE_TEST_CASE(a_full_table_forgets_the_caller_that_has_been_silent_longest, TableOfNode) {
  const auto first = call({2}, member_on(20, new_list()), "two");
  for (std::size_t i = 0; i < PeerTable::callers_max; ++i) {
    now += Duration{1};
    table.on_poll(now, first, member_on(20, new_list()), false);
    call({3}, member_on(33, new_list()), "new");
  }
  BOOST_TEST(table.hears(first, {2}));
  BOOST_TEST(!table.hears(first + 1, {3}));
}

namespace {

/// Six processes call one replica and answer its links in a random order. Several of them claim to
/// be node 3, and two belong to a second cluster with the same node numbers.
struct CrowdedNetwork : TableOfNode {
  struct Other {
    NodeId node;
    Handshake handshake;
    std::string address;
  };

  CrowdedNetwork(std::uint64_t seed, const Handshake& own) : TableOfNode({1}, own), random(seed) {}

  void step() {
    now += random.between(Duration{}, std::chrono::seconds{1});
    const Other& other = others[random.below(others.size())];
    switch (random.below(5)) {
      case 0:
        callers[++connections] = &other;
        table.on_hello(now, connections, other.node, other.handshake, other.address);
        return;
      case 1:
        return poll(connections - random.below(4));
      case 2:
        links[other.node] = &other;
        dial(other.node, other.handshake, other.address);
        return;
      case 3:
        return table.on_link_lost(other.node);
      default:
        return table.tick(now);
    }
  }

  /// Sends a poll on a connection. If the caller is accepted, checks that messages can reach its
  /// node. If the caller's disk is in the member list, checks that no other process gets the node's
  /// messages.
  void poll(PeerTable::Connection connection) {
    if (!callers.contains(connection)) {
      return;
    }
    const Other& other = *callers[connection];
    const bool invites = other.handshake.list.cluster != 0 && random.below(8) == 0;
    if (table.on_poll(now, connection, other.handshake, invites)) {
      return;
    }
    invited = invited || invites;
    const Other* const receiver = receiver_of(other.node);
    BOOST_REQUIRE(receiver != nullptr);
    if (other.handshake.disk == 33 && !table.awaits_invitation()) {
      BOOST_REQUIRE(receiver == &other);
      BOOST_REQUIRE(std::ranges::all_of(partners(), [&](const Other* each) {
        return each->node != other.node || each == &other;
      }));
    }
  }

  const Other* receiver_of(NodeId node) const {
    const auto path = table.return_path(node);
    return path ? callers.at(*path) : table.uses_link(node) ? links.at(node) : nullptr;
  }

  /// Returns the processes that may exchange messages other than handshakes with the replica.
  std::set<const Other*> partners() const {
    std::set<const Other*> all{receiver_of({2}), receiver_of({3})};
    all.erase(nullptr);
    for (const auto& [connection, other] : callers) {
      if (table.hears(connection, other->node)) {
        all.insert(other);
      }
    }
    return table.awaits_invitation() ? std::set<const Other*>{} : all;
  }

  const std::vector<Other> others{{{2}, member_on(20, new_list()), "two"},
                                  {{3}, member_on(33, new_list()), "new"},
                                  {{3}, member_on(30, old_list()), "wrong: replaced"},
                                  {{3}, waiting_on(99), "wrong: empty"},
                                  {{2}, member_on(82, foreign_list()), "wrong: foreign"},
                                  {{3}, member_on(83, foreign_list()), "wrong: foreign"}};
  Random random;
  std::map<PeerTable::Connection, const Other*> callers;
  std::map<NodeId, const Other*> links;
  bool invited = false;
};

constexpr std::uint64_t crowded_seeds = 100;
constexpr int crowded_steps = 60;

}  // namespace

// Processes connect in a random order. The test also checks that the member dials only the
// addresses of real members.
BOOST_AUTO_TEST_CASE(a_member_never_talks_to_another_cluster) {
  for (std::uint64_t seed = 1; seed <= crowded_seeds; ++seed) {
    BOOST_TEST_INFO_SCOPE("seed " << seed);
    CrowdedNetwork network{seed, member_on(10, new_list())};
    for (int step = 0; step < crowded_steps; ++step) {
      network.step();
      BOOST_REQUIRE(std::ranges::none_of(network.partners(), [](const auto* other) {
        return other->handshake.list.cluster == 8;
      }));
      for (const auto& [node, addresses] : network.table.dials()) {
        BOOST_REQUIRE(addresses == Texts{node.value == 2 ? "two" : "new"});
      }
    }
  }
}

// Processes of two clusters connect in a random order.
BOOST_AUTO_TEST_CASE(a_new_node_talks_only_to_the_cluster_that_adds_it) {
  for (std::uint64_t seed = 1; seed <= crowded_seeds; ++seed) {
    BOOST_TEST_INFO_SCOPE("seed " << seed);
    CrowdedNetwork network{seed, waiting_on(11)};
    std::set<std::uint64_t> clusters;
    for (int step = 0; step < crowded_steps; ++step) {
      network.step();
      for (const auto* const other : network.partners()) {
        clusters.insert(other->handshake.list.cluster);
      }
      BOOST_REQUIRE(clusters.size() <= (network.invited ? 1U : 0U));
    }
  }
}

BOOST_AUTO_TEST_CASE(
    a_replica_that_has_moved_prefers_the_addresses_in_its_flags_to_the_member_list) {
  DisksOfCluster list = new_list();
  list.members[0].address = "listed";
  TableOfNode one{{1}, member_on(10, list)};
  one.table.know({{{1}, "listed"}, {{3}, "flag"}});
  BOOST_TEST((one.table.dials().at({3}) == Texts{"new", "flag"}));
  one.table.know({{{1}, "elsewhere"}, {{3}, "flag"}});
  BOOST_TEST((one.table.dials().at({3}) == Texts{"flag"}));
  one.table.know({{{1}, "elsewhere"}});
  BOOST_TEST((one.table.dials().at({3}) == Texts{"new"}));
}

// A closed port tells the replica that the peer has ended. Only the address of the lost connection
// counts, because the peer may never have listened at its other addresses.
BOOST_FIXTURE_TEST_CASE(the_closed_port_of_a_lost_peer_is_reported_a_limited_number_of_times,
                        TableOfNode) {
  BOOST_TEST(!table.on_refused({3}, "new"));
  BOOST_REQUIRE(dial({3}, member_on(33, new_list()), "new"));
  table.on_link_lost({3});
  BOOST_TEST(!table.on_refused({3}, "flag"));
  for (int told = 0; told < PeerTable::refusals_told_max; ++told) {
    BOOST_TEST(table.on_refused({3}, "new"));
    table.on_link_lost({3});  // the transport calls this after every failed attempt
  }
  BOOST_TEST(!table.on_refused({3}, "new"));
}

BOOST_FIXTURE_TEST_CASE(
    a_closed_port_is_not_reported_while_the_peer_is_reachable_over_its_own_connection,
    TableOfNode) {
  BOOST_REQUIRE(dial({3}, member_on(33, new_list()), "new"));
  table.on_link_lost({3});
  BOOST_REQUIRE(call({3}, member_on(33, new_list()), "new") != 0U);
  BOOST_TEST(!table.on_refused({3}, "new"));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
