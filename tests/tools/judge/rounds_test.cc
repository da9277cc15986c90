// The plan of the rounds, the router's held messages, and the play of a round in virtual time.
#include <algorithm>
#include <map>
#include <memory>
#include <set>

#include <boost/test/unit_test.hpp>

#include "tools/judge/names.h"
#include "tools/judge/round_player.h"

namespace kv::judge {
BOOST_AUTO_TEST_SUITE(tools_judge_rounds)

namespace {

constexpr Duration slow_program = std::chrono::seconds{3};
constexpr Duration table_step = std::chrono::milliseconds{10};

/// Five nodes that do only what a test tells them. Node 1 seems to lead. The loop never runs.
struct RoundTable {
  RoundTable() { player.time_first_election(slow_program); }

  void wait(Duration time) {
    for (const Instant end = now + time; now < end;) {
      now += table_step;
      player.go_on(now, true);
    }
  }

  void acknowledge(Request& request) {
    request.operation.result = Status::ok;
    request.answered_by = request.node;
    player.on_answer(now, request);
  }

  /// Every write succeeds, until a stage begins that `is_it`.
  void play_until(const std::function<bool(const Stage&)>& is_it) {
    while (stages.empty() || !is_it(stages.back())) {
      BOOST_REQUIRE(now < Instant{std::chrono::minutes{10}});
      if (!player.is_in_round()) {
        player.begin_round(now);
      } else if (answered < sent.size()) {
        acknowledge(*sent[answered++]);
      } else {
        wait(table_step);
      }
    }
  }

  std::unique_ptr<sockets::EventLoop> loop = *sockets::EventLoop::open();
  std::vector<std::string> arrived;
  Router router{*loop, Random{1},
                [this](const Router::Letter& letter) { arrived.push_back(letter.line); }};
  Clients clients{5, 200, Random{2}};
  Record record;
  std::vector<Stage> stages;
  std::vector<Request*> sent;
  std::size_t answered = 0;
  std::map<NodeId, std::string> first_of_burst;
  RoundPlayer player{Rounds{5, false, Random{3}},
                     5,
                     router,
                     clients,
                     record,
                     {.strike = [this](const Stage& stage) { stages.push_back(stage); },
                      .send =
                          [this](const std::vector<Request*>& requests) {
                            if (requests.size() > 1) {
                              first_of_burst[requests[0]->node] = requests[0]->operation.value;
                            }
                            sent.insert(sent.end(), requests.begin(), requests.end());
                          }}};
  Instant now{};
};

}  // namespace

BOOST_AUTO_TEST_CASE(the_plan_cuts_off_any_leader_with_each_of_its_followers) {
  for (const std::uint32_t nodes : {4U, 5U, 7U}) {
    for (std::uint32_t leader = 1; leader <= nodes; ++leader) {
      Rounds rounds{nodes, false, Random{leader}};
      std::set<NodeId> partners;
      for (std::uint32_t round = 1; round < nodes; ++round) {
        const Stage stage = rounds.next({leader}, slow_program).front();
        const std::vector<NodeId>& group = stage.faults.at(0).groups.at(0);
        BOOST_TEST((group.size() == nodes / 2 && group[0].value == leader));
        BOOST_TEST(stage.gets_burst.value == leader);
        partners.insert(group[1]);
      }
      BOOST_TEST(partners.size() == nodes - 1);
    }
  }
}

BOOST_FIXTURE_TEST_CASE(held_messages_pass_a_cut_when_they_are_delivered, RoundTable) {
  const sim::Link link{{1}, {2}};
  router.cut(link, cluster::Cut::silent);
  router.hold(link);
  router.send({1, link, "first"});
  router.send({2, link, "second"});
  router.stop_holding();
  router.send({3, link, "lost"});
  router.recall(link.from);
  router.deliver_held({sim::Link{link.to, link.from}});
  BOOST_TEST(arrived.empty());
  router.deliver_held({link});
  router.deliver_held({link});
  BOOST_TEST((arrived == std::vector<std::string>{"first", "second"}));

  router.hold(link);
  router.send({4, link, "dropped"});
  router.drop_held();
  router.deliver_held({link});
  BOOST_TEST(arrived.size() == 2U);
}

BOOST_FIXTURE_TEST_CASE(a_minority_that_acknowledges_nothing_ends_before_an_election, RoundTable) {
  player.begin_round(now);
  BOOST_TEST(player.is_quiet());
  wait(slow_program / 3);
  BOOST_TEST(stages.back().words == "all faults end");
  BOOST_TEST(!player.stands_still(now));
  wait(RoundPlayer::recovery_max);
  BOOST_TEST(player.stands_still(now));
}

BOOST_FIXTURE_TEST_CASE(a_minority_that_acknowledges_stays_until_the_majority_writes, RoundTable) {
  player.begin_round(now);
  acknowledge(*sent.at(0));
  wait(2 * slow_program);
  BOOST_TEST((stages.size() == 2 && stages.back().keeps_faults));
  acknowledge(*sent.back());
  wait(table_step);
  BOOST_TEST((stages.size() == 3 && stages.back().keeps_faults && stages.back().reviews));
}

BOOST_FIXTURE_TEST_CASE(a_stage_waits_for_a_campaign_and_the_next_delivers_it, RoundTable) {
  play_until([](const Stage& stage) { return stage.broadcasts == 2; });
  const std::size_t count = stages.size();
  for (const NodeId candidate : std::vector{stages.back().broadcasters}) {
    wait(slow_program / 2);
    BOOST_TEST((stages.size() == count && player.is_quiet() && arrived.empty()));
    for (std::uint32_t to = 1; to <= 5; ++to) {
      router.send({to, {candidate, {to}}, node_name(candidate)});
      player.on_sent({candidate, {to}}, node_name(candidate));
    }
  }
  wait(2 * table_step);
  BOOST_TEST(stages.size() == count + 1);
  BOOST_TEST(arrived.size() == 4U);  // the first's at two voters, the second's at the other nodes
}

BOOST_FIXTURE_TEST_CASE(a_leader_is_cut_off_right_after_it_sends_its_old_entry, RoundTable) {
  play_until([](const Stage& stage) { return stage.stops_replicator; });
  const NodeId leader = stages.back().replicator;
  const NodeId rival = stages.back().apart.at(0);
  NodeId voter{1};
  while (voter == leader || voter == rival) {
    ++voter.value;
  }
  const std::string entry = "append " + first_of_burst.at(leader);
  for (const std::string& line : {std::string{"heartbeat"}, entry, std::string{"later"}}) {
    router.send({1, {leader, voter}, line});
    player.on_sent({leader, voter}, line);
  }
  router.deliver_held({sim::Link{leader, voter}});
  BOOST_TEST((arrived == std::vector<std::string>{"later"}));  // the others are under way
}

BOOST_FIXTURE_TEST_CASE(a_slow_program_gets_all_rounds, RoundTable) {
  BOOST_TEST(!player.has_played_enough(Instant{std::chrono::seconds{150}}));
  play_until([this](const Stage&) { return player.left_out() == 0; });
  BOOST_TEST(player.has_played_enough(Instant{std::chrono::seconds{150}}));
  for (const char* const name : {"late votes", "late acknowledgements"}) {
    BOOST_TEST(std::ranges::count(record.tried, name, &TriedRound::name) == 1);
  }
  BOOST_TEST(record.rounds_stalled == 0U);
  BOOST_TEST((now > Instant{std::chrono::seconds{40}}));
}

BOOST_FIXTURE_TEST_CASE(a_program_without_a_leader_gets_no_figure_8, RoundTable) {
  player.time_first_election(table_step);
  for (std::uint32_t from = 1; from <= 3; ++from) {
    player.on_sent({{from}, {4}}, "prepare");
    player.on_sent({{from}, {5}}, "prepare");
  }
  play_until([this](const Stage&) { return player.left_out() == 0; });
  BOOST_TEST(std::ranges::count(stages, NodeId{}, &Stage::replicator) == std::ssize(stages));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::judge
