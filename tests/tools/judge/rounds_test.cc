// Tests the plan of the rounds, the router's held messages, and the playing of a round in virtual
// time.
#include <algorithm>
#include <map>
#include <memory>
#include <set>

#include <boost/test/unit_test.hpp>

#include "common/core/transformed.h"
#include "tools/judge/names.h"
#include "tools/judge/round_player.h"
#include "tools/judge/schedules/stage_parts.h"
#include "tools/judge/start_gate.h"

namespace kv::judge {
BOOST_AUTO_TEST_SUITE(tools_judge_rounds)

namespace {

constexpr Duration slow_program = std::chrono::seconds{3};
constexpr Duration time_step = std::chrono::milliseconds{10};

/// Plays rounds of faults on five imaginary nodes, whose messages and answers come from the test.
/// Node 1 looks like the leader. The event loop never runs.
struct RoundFixture {
  RoundFixture() { player.time_first_election(slow_program); }

  void wait(Duration time) {
    for (const Instant end = now + time; now < end;) {
      now += time_step;
      player.tick(now, true);
    }
  }

  void acknowledge(Request& request) {
    request.operation.result = Status::ok;
    request.answered_by = request.node;
    player.on_answer(now, request);
  }

  /// Plays rounds in which every write succeeds, until a stage begins for which `is_it` is true.
  void play_until(const std::function<bool(const Stage&)>& is_it) {
    while (stages.empty() || !is_it(stages.back())) {
      BOOST_REQUIRE(now < Instant{std::chrono::minutes{10}});
      if (!player.is_in_round()) {
        player.begin_round(now);
      } else if (answered < sent.size()) {
        acknowledge(*sent[answered++]);
      } else {
        wait(time_step);
      }
    }
  }

  std::unique_ptr<host::EventLoop> loop = *host::EventLoop::open();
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
                            sent.append_range(requests);
                          }}};
  Instant now{};
};

}  // namespace

BOOST_AUTO_TEST_CASE(each_follower_is_cut_off_together_with_the_leader_in_one_of_the_first_rounds) {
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

BOOST_FIXTURE_TEST_CASE(held_messages_can_be_delivered_even_over_a_link_that_is_cut, RoundFixture) {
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

// First only node 2 serves clients, so it counts as the leader. Then node 4 receives messages from
// several peers, which is stronger evidence.
BOOST_FIXTURE_TEST_CASE(the_router_recognizes_a_leader_that_sends_nothing_to_its_peers,
                        RoundFixture) {
  const Nodes all{{1}, {2}, {3}, {4}, {5}};
  router.record_served({2});
  BOOST_TEST(router.busiest().value == 2U);
  for (const std::uint32_t follower : {1U, 1U, 1U, 2U, 3U}) {
    router.send({1, {{follower}, {4}}, "a forwarded request"});
  }
  BOOST_TEST(router.busiest().value == 4U);
  BOOST_TEST((router.leader_first(all) == Nodes{{4}, {2}, {1}, {3}, {5}}));
  BOOST_TEST(router.busiest({{4}}).value == 2U);
}

// A restart drops the waiting messages. A message beyond the limit of bytes is dropped too.
BOOST_AUTO_TEST_CASE(messages_to_a_starting_node_wait_until_its_gate_opens) {
  const NodeId node{2};
  StartGate gate;
  gate.close(node);
  gate.keep({1, {{1}, node}, "for the killed process"});
  gate.close(node);
  gate.keep({2, {{1}, node}, "first"});
  gate.keep({3, {{1}, node}, std::string(StartGate::waiting_bytes_max, 'x')});
  gate.keep({4, {{3}, node}, "second"});
  BOOST_TEST((gate.is_closed(node) && !gate.is_closed({1})));
  BOOST_TEST(
      (transformed(gate.open(node), &Router::Letter::number) == std::vector<std::uint64_t>{2, 4}));
  BOOST_TEST((!gate.is_closed(node) && gate.open(node).empty()));
}

BOOST_FIXTURE_TEST_CASE(the_partition_heals_early_if_the_minority_acknowledges_no_write,
                        RoundFixture) {
  player.begin_round(now);
  BOOST_TEST(player.is_quiet());
  wait(slow_program / 3);
  BOOST_TEST(stages.back().words == "heal everything, and go on");
  BOOST_TEST(!player.stands_still(now));
  wait(RoundPlayer::recovery_max);
  BOOST_TEST(player.stands_still(now));
}

// A minority that acknowledges a write has a bug. To prove the bug, the judge keeps the partition,
// waits for a write of the majority, and then reads the keys back.
BOOST_FIXTURE_TEST_CASE(a_minority_that_acknowledges_a_write_stays_cut_off, RoundFixture) {
  player.begin_round(now);
  acknowledge(*sent.at(0));
  wait(2 * slow_program);
  BOOST_TEST((stages.size() == 2 && stages.back().keeps_faults));
  acknowledge(*sent.back());
  wait(time_step);
  BOOST_TEST((stages.size() == 3 && stages.back().keeps_faults && stages.back().reviews));
}

BOOST_FIXTURE_TEST_CASE(the_vote_requests_of_two_candidates_are_held_until_both_have_campaigned,
                        RoundFixture) {
  play_until([](const Stage& stage) { return stage.broadcasts == 2; });
  const std::size_t count = stages.size();
  for (const NodeId candidate : std::vector{stages.back().broadcasters}) {
    wait(slow_program / 2);
    BOOST_TEST((stages.size() == count && player.is_quiet() && arrived.empty()));
    for (std::uint32_t to = 1; to <= 5; ++to) {
      router.send({to, {candidate, {to}}, node_name(candidate)});
      player.on_sent(now, {candidate, {to}}, node_name(candidate));
    }
  }
  wait(2 * time_step);
  BOOST_TEST(stages.size() == count + 1);
  // Two voters get the first campaign, and the other two nodes get the second.
  BOOST_TEST(arrived.size() == 4U);
}

// The round plays figure 8 of the Raft paper. A re-elected leader copies an entry of an earlier
// term to a voter. Its later messages are held, so that no entry of its new term follows.
BOOST_FIXTURE_TEST_CASE(the_figure_8_round_silences_the_leader_once_it_has_sent_its_old_entry,
                        RoundFixture) {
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
    player.on_sent(now, {leader, voter}, line);
  }
  router.deliver_held({sim::Link{leader, voter}});
  // Only the held message has arrived. The router still delays the two earlier ones, because the
  // test's event loop never runs.
  BOOST_TEST((arrived == std::vector<std::string>{"later"}));
}

// A node that sends to several peers may be a new leader, which should get a read before its first
// entry commits. The number of these reads is limited.
BOOST_FIXTURE_TEST_CASE(the_judge_sends_a_read_to_a_node_that_broadcasts, RoundFixture) {
  play_until([](const Stage& stage) { return stage.reads_at_broadcasts; });
  const std::vector<NodeId> apart = stages.back().apart;
  const Nodes majority = without<NodeId>({{1}, {2}, {3}, {4}, {5}}, apart);
  const auto broadcast = [&](NodeId from) {
    player.on_sent(now, {from, majority[1]}, "append");
    player.on_sent(now, {from, majority[2]}, "append");
  };
  const std::size_t before = sent.size();
  broadcast(apart[0]);
  player.on_sent(now, {majority[1], majority[0]}, "vote");
  player.on_sent(now, {majority[1], majority[0]}, "acknowledgement");
  BOOST_TEST(sent.size() == before);
  broadcast(majority[0]);
  BOOST_REQUIRE(sent.size() == before + 1);
  BOOST_TEST((sent.back()->node == majority[0] && sent.back()->operation.verb == Verb::get));
  for (int i = 0; i < 100; ++i) {
    broadcast(majority[0]);
  }
  BOOST_TEST(sent.size() < before + 20);
}

// The lagging voters get three old messages of the leader per election time. That keeps them from
// campaigning themselves.
BOOST_FIXTURE_TEST_CASE(held_messages_are_released_slowly_while_the_judge_waits_for_two_candidates,
                        RoundFixture) {
  play_until([](const Stage& stage) { return stage.broadcasts == 2 && !stage.trickled.empty(); });
  const sim::Link link = stages.back().trickled.front();
  for (std::uint64_t number = 1; number <= 9; ++number) {
    router.send({number, link, std::to_string(number)});
  }
  wait(slow_program);
  BOOST_TEST((arrived == std::vector<std::string>{"1", "2", "3"}));
}

// The judge gets a new leader elected, but drops its vote request to one node. The old leader then
// gets a write. Its messages reach that node only after the new leader has acknowledged a write.
BOOST_FIXTURE_TEST_CASE(a_late_write_of_the_old_leader_goes_to_a_node_that_missed_the_election,
                        RoundFixture) {
  play_until([](const Stage& stage) { return !stage.dropped.empty(); });
  const Stage elect = stages.back();
  const NodeId successor = elect.delivered.at(0).from;
  // With the successor, these two voters are just a majority.
  BOOST_TEST(elect.delivered.size() == 2U);
  play_until([](const Stage& stage) { return stage.gets_burst.value != 0; });
  // The old leader gets the first write.
  BOOST_TEST((stages.back().gets_burst == elect.apart.at(0)));
  play_until([](const Stage& stage) { return stage.reads_at_broadcasts; });
  const sim::Link late = stages.back().delivered.at(0);
  BOOST_TEST((late.from == elect.apart.at(0)));
  BOOST_TEST(std::ranges::count(elect.dropped, sim::Link{successor, late.to}) == 1);
  BOOST_TEST(
      stages.back().words.ends_with(node_name(successor) + " has just acknowledged a write"));
}

// The judge tries to get a node of its choice elected. If that fails, the next round delivers
// pre-votes first. If that round fails too, the judge drops its guess.
BOOST_AUTO_TEST_CASE(the_judge_guesses_from_a_failed_election_that_the_program_uses_pre_votes) {
  for (const bool fails_again : {false, true}) {
    Rounds rounds{5, false, Random{1}};
    const auto next_has_pre_votes = [&rounds] {
      return std::ranges::any_of(rounds.next({1}, slow_program), [](const Stage& stage) {
        return stage.awaits_campaign && !stage.delivered.empty();
      });
    };
    while (rounds.name() != "writes to the old and the new leader") {
      BOOST_REQUIRE(!next_has_pre_votes());
    }
    rounds.record_failed_choice();
    BOOST_TEST(next_has_pre_votes());
    if (fails_again) {
      rounds.record_failed_choice();
    }
    BOOST_TEST(next_has_pre_votes() == !fails_again);
  }
}

BOOST_AUTO_TEST_CASE(
    the_rounds_of_faults_use_only_links_between_existing_nodes_at_any_cluster_size) {
  for (std::uint32_t nodes = 1; nodes <= 9; ++nodes) {
    for (const bool is_leaderless : {false, true}) {
      Rounds rounds{nodes, true, Random{nodes}};
      for (std::size_t round = 0; round < rounds.kinds(); ++round) {
        for (const Stage& stage : rounds.next({nodes}, slow_program, is_leaderless)) {
          for (const sim::Link& link : joined(stage.held, stage.delivered)) {
            BOOST_TEST(
                (link.from != link.to && link.from.value - 1 < nodes && link.to.value - 1 < nodes));
          }
        }
      }
    }
  }
}

BOOST_FIXTURE_TEST_CASE(a_program_with_slow_elections_gets_enough_time_for_all_rounds_of_faults,
                        RoundFixture) {
  BOOST_TEST(!player.has_played_enough(Instant{std::chrono::seconds{150}}));
  play_until([this](const Stage&) { return player.left_out() == 0; });
  BOOST_TEST(player.has_played_enough(Instant{std::chrono::seconds{150}}));
  for (const char* const name : {"late votes", "late acknowledgements"}) {
    BOOST_TEST(std::ranges::count(record.tried, name, &TriedRound::name) == 1);
  }
  BOOST_TEST(record.rounds_stalled == 0U);
  BOOST_TEST((now > Instant{std::chrono::seconds{40}}));
}

BOOST_FIXTURE_TEST_CASE(a_few_messages_between_followers_do_not_make_a_program_count_as_leaderless,
                        RoundFixture) {
  player.time_first_election(time_step);
  const Nodes all{{1}, {2}, {3}, {4}, {5}};
  for (const sim::Link& link : joined(links_of(all, all), links_of(Nodes(20, {1}), all))) {
    player.on_sent(now, link, "hello");
  }
  BOOST_TEST(!player.is_leaderless());
}

BOOST_FIXTURE_TEST_CASE(
    a_program_without_a_leader_gets_competing_ballots_instead_of_the_figure_8_round, RoundFixture) {
  player.time_first_election(time_step);
  for (std::uint32_t from = 1; from <= 3; ++from) {
    player.on_sent(now, {{from}, {4}}, "prepare");
    player.on_sent(now, {{from}, {5}}, "prepare");
  }
  play_until([this](const Stage&) { return player.left_out() == 0; });
  BOOST_TEST(std::ranges::count(stages, NodeId{}, &Stage::replicator) == std::ssize(stages));
  BOOST_TEST(std::ranges::count(stages, NodeId{}, &Stage::gets_swap) < std::ssize(stages));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::judge
