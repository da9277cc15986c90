// An operator's request at the frontend, and what a proposer does with it.
#include "phase4_paxos/members/member_requests.h"

#include <boost/test/unit_test.hpp>

#include "phase4_paxos/members/own_disk.h"
#include "phase4_paxos/proposer.h"
#include "tests/phase4_paxos/role_step.h"

namespace kv::paxos {
namespace {

const PaxosOptions options;
const std::vector<NodeId> members{one, two, three};

/// The frontend of node 1. Node 9 may be waiting to join.
struct AtFrontend {
  AtFrontend() {
    disk.start(at(0), 11);
    said.clear();
  }
  void ask(MemberVerb verb, NodeId node) {
    frontend.ask(at(0), {7}, {.verb = verb, .node = node, .address = "h:9"}, said.output);
  }
  void tick(int ms, NodeId leader) { frontend.tick(at(ms), identity, leader, said.output); }
  /// What it sent to its proposer since the last clear.
  std::optional<ChangeAsk> asked() { return said.to<ChangeAsk>(one); }
  std::string answer() const {
    const std::vector<Answer>& answers = said.effects.answers;
    return answers.size() == 1 ? answers[0].reply.why : std::to_string(answers.size());
  }
  Status status() const { return said.effects.answers.at(0).reply.status; }

  MemberRequests frontend{options};
  Said said{one};
  OwnDisk disk{one, members, said.output};
  DiskIdentity& identity = disk.identity();
};

}  // namespace

BOOST_AUTO_TEST_SUITE(phase4_member_requests)

BOOST_FIXTURE_TEST_CASE(the_leaders_frontend_asks_its_proposer_again_until_it_is_told, AtFrontend) {
  ask(MemberVerb::remove, two);
  tick(0, one);
  BOOST_REQUIRE(asked().has_value());
  BOOST_TEST((asked()->change.verb == MemberVerb::remove));
  const std::uint64_t number = asked()->number;
  said.clear();
  frontend.on_told({.number = number, .status = std::nullopt, .why = {"not yet"}}, said.output);
  BOOST_TEST(answer() == "0");
  tick(100, one);
  BOOST_TEST(asked().has_value());
  frontend.on_told({.number = number, .status = Status::ok, .why = {}}, said.output);
  BOOST_TEST((status() == Status::ok));
  BOOST_TEST((frontend.wake_at() == never));
}

BOOST_FIXTURE_TEST_CASE(a_follower_names_the_leader, AtFrontend) {
  ask(MemberVerb::remove, two);
  tick(0, three);
  BOOST_TEST(answer() == "node 3 leads: send the request there");
  BOOST_TEST((status() == Status::unavailable));
}

BOOST_FIXTURE_TEST_CASE(who_waits_too_long_is_told_why_it_took_so_long, AtFrontend) {
  ask(MemberVerb::remove, two);
  tick(0, one);
  frontend.on_told({.number = asked()->number, .status = std::nullopt, .why = {"not yet"}},
                   said.output);
  tick(10'000, one);
  BOOST_TEST(answer() == "not yet");
  BOOST_TEST((status() == Status::unavailable));
}

BOOST_FIXTURE_TEST_CASE(what_can_never_be_done_is_refused_at_once, AtFrontend) {
  PaxosOptions leaderless;
  leaderless.leadership = Leadership::none;
  MemberRequests{leaderless}.ask(at(0), {7}, {.verb = MemberVerb::transfer, .node = two},
                                 said.output);
  BOOST_TEST((status() == Status::bad_request));
  BOOST_TEST(answer() == "with --leader none there is no leader to hand over");
  said.clear();
  ask(MemberVerb::remove, {0});
  BOOST_TEST((status() == Status::bad_request));
  PaxosOptions diskless;
  diskless.acceptor = AcceptorMemory::diskless;
  MemberRequests another{diskless};
  said.clear();
  another.ask(at(0), {7}, {.verb = MemberVerb::remove, .node = two, .address = {}}, said.output);
  BOOST_TEST((status() == Status::bad_request));
}

BOOST_FIXTURE_TEST_CASE(no_more_changes_wait_than_its_limit, AtFrontend) {
  for (std::size_t i = 0; i < PendingChange::askers_max; ++i) {
    ask(MemberVerb::remove, two);
  }
  BOOST_TEST(answer() == "0");
  ask(MemberVerb::remove, two);
  BOOST_TEST((status() == Status::unavailable));
}

BOOST_FIXTURE_TEST_CASE(a_disk_that_applied_only_before_the_request_may_be_gone, AtFrontend) {
  disk.hear(at(0), {9}, {.disk = 5, .state = DiskMemberState::waiting});
  frontend.ask(at(1), {7}, {.verb = MemberVerb::add, .node = {9}}, said.output);
  tick(1, one);
  BOOST_TEST(!asked()->replies.applicant.has_value());
}

BOOST_FIXTURE_TEST_CASE(who_is_being_added_is_listened_to, AtFrontend) {
  ask(MemberVerb::add, {9});
  BOOST_TEST((frontend.joining() == std::vector<Member>{{{9}, "h:9", MemberState::joining}}));
  tick(0, one);
  BOOST_TEST(!asked()->replies.applicant.has_value());
  disk.hear(at(10), {9}, {.disk = 5, .state = DiskMemberState::waiting});
  said.clear();
  tick(100, one);
  BOOST_TEST(asked()->replies.applicant.value().disk == 5U);
}

BOOST_AUTO_TEST_SUITE_END()

// --- what a proposer makes of it -----------------------------------------------------------------

namespace {

/// Node 1 leads two others, and its learner has applied everything but what it has adopted.
struct Leading {
  explicit Leading(const std::vector<Proposal>& adopted = {}) {
    proposer.start(at(0));
    proposer.on_booted(1);
    proposer.tick(at(1000), said.output);
    mine = proposer.ballot();
    for (const NodeId from : {two, one}) {
      proposer.on_promise(
          at(1001), from,
          {.ballot = mine, .from = {1}, .next = {}, .floor = {}, .accepted = adopted}, said.output);
    }
    // Question 3 is possible from here on, so the next answers count for it.
    proposer.on_change_ask(at(1001),
                           {.number = 3, .change = {.verb = MemberVerb::remove, .node = three}});
    hear({one, two, three});
    said.clear();
  }

  /// They confirm the ballot, and have applied as much.
  void hear(const std::vector<NodeId>& nodes, Slot applied = {}, int ms = 1002) {
    for (const NodeId node : nodes) {
      proposer.on_confirmed(at(ms), node, {mine, 1, 0, applied}, said.output);
    }
  }
  ChangeTold judged(MemberVerb verb, NodeId node, std::uint64_t disk = 0, bool caught_up = false,
                    int ms = 1003) {
    ChangeAsk ask{.number = 3,
                  .change = {.verb = verb, .node = node, .address = disk == 0 ? "" : "h:9"}};
    if (disk != 0) {
      ask.replies.applicant = {.disk = disk, .heard = at(ms - 1), .caught_up = caught_up};
    }
    return proposer.on_change_ask(at(ms), ask);
  }
  /// The change of members that it proposes next, if there is one.
  std::optional<Reconfigure> proposed() {
    said.clear();
    proposer.tick(at(1007), said.output);
    for (const Send& send : said.effects.sends) {
      if (send.to == two && kind_of(send.message) == Kind::accept) {
        ByteView value = unpack_with_body<Accept>(send.message)->second;
        read_time(value);
        return unpack_change(*read_string(value));
      }
    }
    return std::nullopt;
  }
  std::vector<std::uint32_t> proposed_nodes() {
    std::vector<std::uint32_t> nodes;
    const auto change = proposed();
    for (const Voter& voter : change ? change->voters : std::vector<Voter>{}) {
      nodes.push_back(voter.node.value);
    }
    return nodes;
  }

  Proposer proposer{one, Configurations{members}, options, 1, 42};
  Said said{one};
  Ballot mine;
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(phase4_member_rules, Leading)

BOOST_AUTO_TEST_CASE(a_node_that_waits_and_has_caught_up_is_added_with_its_disk) {
  BOOST_TEST(!judged(MemberVerb::add, {9}, 5, true).status.has_value());
  const auto change = proposed();
  BOOST_REQUIRE(change.has_value());
  BOOST_TEST((change->voters.back() == Voter{{9}, 1, 5, "h:9"}));
  BOOST_TEST(change->voters.size() == 4U);
  BOOST_TEST(change->cluster != 0U);  // the new member needs it to recognize its cluster
}

BOOST_AUTO_TEST_CASE(a_node_that_is_not_heard_or_lags_is_not_added_yet) {
  BOOST_TEST(judged(MemberVerb::add, {9}).why.message.starts_with("node 9 does not answer"));
  BOOST_TEST(judged(MemberVerb::add, {9}, 5).why.message.starts_with("node 9 has not caught up"));
  BOOST_TEST(proposed_nodes().empty());
}

BOOST_AUTO_TEST_CASE(the_new_disk_of_a_member_takes_the_place_of_the_one_it_lost) {
  BOOST_TEST(judged(MemberVerb::add, two, 5, true).why.message.starts_with("node 2 still answers"));
  hear({one, three}, {}, 1302);
  judged(MemberVerb::add, two, 5, true, 1303);
  const auto change = proposed();
  BOOST_REQUIRE(change.has_value());
  BOOST_TEST(change->voters.size() == 3U);
  BOOST_TEST((change->voters[1] == Voter{two, 1, 5, "h:9"}));
}

BOOST_AUTO_TEST_CASE(a_member_is_removed_while_a_majority_of_the_others_is_heard) {
  judged(MemberVerb::remove, three);
  BOOST_TEST((proposed_nodes() == std::vector<std::uint32_t>{1, 2}));
}

BOOST_AUTO_TEST_CASE(nobody_is_removed_while_no_majority_of_the_others_is_heard) {
  const ChangeTold told = judged(MemberVerb::remove, three, 0, false, 1002 + 300);
  BOOST_TEST(!told.status.has_value());
  BOOST_TEST(told.why.message.starts_with("no majority"));
  BOOST_TEST(proposed_nodes().empty());
}

BOOST_AUTO_TEST_CASE(a_member_that_has_not_answered_since_the_change_is_possible_may_have_died) {
  const ChangeAsk ask{.number = 4, .change = {.verb = MemberVerb::remove, .node = three}};
  BOOST_TEST(proposer.on_change_ask(at(1003), ask).why.message.starts_with("no majority"));
  BOOST_TEST(proposed_nodes().empty());
  hear({one, two}, {}, 1008);
  proposer.on_change_ask(at(1009), ask);
  BOOST_TEST((proposed_nodes() == std::vector<std::uint32_t>{1, 2}));
}

BOOST_AUTO_TEST_CASE(a_new_node_that_may_have_died_is_not_counted_on_either) {
  ChangeAsk ask{
      .number = 4,
      .change = {.verb = MemberVerb::add, .node = {9}},
      .replies = {.applicant = Announcement{.disk = 5, .heard = at(1002), .caught_up = true}}};
  BOOST_TEST(!proposer.on_change_ask(at(1003), ask).status.has_value());
  hear({one, two}, {}, 1004);  // of four
  BOOST_TEST(proposer.on_change_ask(at(1005), ask).why.message.starts_with("no majority"));
  ask.replies.applicant->heard = at(1006);
  proposer.on_change_ask(at(1006), ask);
  BOOST_TEST(proposed_nodes().size() == 4U);
}

BOOST_AUTO_TEST_CASE(one_change_is_under_way_at_a_time) {
  judged(MemberVerb::remove, three);
  const ChangeTold told = judged(MemberVerb::add, {9}, 5, true);
  BOOST_TEST(told.why.message == "another change of the members is under way");
  BOOST_TEST((proposed_nodes() == std::vector<std::uint32_t>{1, 2}));
}

BOOST_AUTO_TEST_CASE(a_member_that_moved_is_made_known_at_its_new_address) {
  const ChangeAsk ask{.number = 3,
                      .change = {.verb = MemberVerb::add, .node = two, .address = "h:2"}};
  BOOST_TEST(!proposer.on_change_ask(at(1003), ask).status.has_value());
  const auto change = proposed();
  BOOST_REQUIRE(change.has_value());
  BOOST_TEST((change->voters[1] == Voter{two, 0, 0, "h:2"}));
}

BOOST_AUTO_TEST_CASE(what_is_so_already_is_done) {
  BOOST_TEST((judged(MemberVerb::add, two).status == Status::ok));
  BOOST_TEST((judged(MemberVerb::remove, {9}).status == Status::ok));
}

BOOST_AUTO_TEST_CASE(a_removal_is_not_done_already_while_an_adopted_slot_may_add_the_node) {
  Leading successor{{{{1}, ballot(1, 2), "perhaps the add of node 9"}}};
  const ChangeTold told = successor.judged(MemberVerb::remove, {9});
  BOOST_TEST(!told.status.has_value());
  BOOST_TEST(told.why.message.starts_with("the other members have not confirmed"));
}

BOOST_AUTO_TEST_CASE(a_removal_is_not_done_already_while_the_add_of_the_node_is_under_way) {
  BOOST_TEST(judged(MemberVerb::add, {9}, 5, true).has_proposed);
  BOOST_TEST(!judged(MemberVerb::remove, {9}).status.has_value());
}

BOOST_AUTO_TEST_CASE(a_member_that_is_silent_may_have_lost_its_disk_and_is_not_said_to_be_added) {
  const ChangeTold told = judged(MemberVerb::add, two, 0, false, 1002 + 300);
  BOOST_TEST(!told.status.has_value());
  BOOST_TEST(told.why.message == "node 2 is a member, but does not answer");
}

BOOST_AUTO_TEST_CASE(who_does_not_lead_changes_nothing) {
  proposer.on_leader(at(1003), ballot(99, 2), {}, said.output);
  BOOST_TEST((judged(MemberVerb::remove, three).status == Status::unavailable));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::paxos
