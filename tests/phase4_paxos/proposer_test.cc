#include "phase4_paxos/proposer.h"

#include <boost/test/unit_test.hpp>

#include "tests/phase4_paxos/role_step.h"

namespace kv::paxos::proposer_alone {
namespace {

const PaxosOptions options;

/// The proposer of node 1 of three.
struct World {
  explicit World(const PaxosOptions& with = options)
      : proposer{one, Configurations{{one, two, three}}, with, 1, 42} {
    proposer.start(at(0));
    proposer.on_booted(1);
  }

  void prepare(int ms = 1000) {
    proposer.tick(at(ms), said.output);
    mine = proposer.ballot();
  }
  void promise(NodeId from, std::vector<Proposal> accepted = {}, Slot floor = {}) {
    const Promise promise{
        .ballot = mine, .from = {1}, .next = {}, .floor = floor, .accepted = std::move(accepted)};
    proposer.on_promise(at(1001), from, promise, said.output);
  }
  void lead() {
    prepare();
    promise(two);
    promise(one);
    said.clear();
  }
  void forward(NodeId from, std::uint64_t number) {
    Bytes batch = begin_batch({from, 1, number});
    Bytes scratch;
    append_command(batch, {.verb = Verb::put, .key = "k", .value = "v"}, scratch);
    proposer.on_forward(from, batch);
  }
  void accepted(NodeId from, Slot slot) {
    proposer.on_accepted(at(1002), from, {mine, {{slot, slot}}}, said.output);
  }
  /// The values that were proposed to node 2 since the last clear, by slot.
  std::vector<std::pair<Slot, Bytes>> proposed() {
    std::vector<std::pair<Slot, Bytes>> all;
    for (const Send& send : said.effects.sends) {
      if (send.to == two && kind_of(send.message) == Kind::accept) {
        const auto accept = unpack_with_body<Accept>(send.message);
        all.emplace_back(accept->first.slot, Bytes{accept->second});
      }
    }
    return all;
  }

  Proposer proposer;
  Said said{one};
  Ballot mine;
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(phase4_proposer, World)

BOOST_AUTO_TEST_CASE(while_its_learner_lags_the_others_start_their_ballots_first) {
  const Heartbeat heartbeat{.ballot = ballot(1, 2), .chosen = {40}};
  proposer.receive(at(0), two, pack(heartbeat), said.output);
  BOOST_TEST((proposer.wake_at() > at(0) + options.election_max));
  proposer.receive(at(1), one, pack(Progress{.applied = {39}}), said.output);
  BOOST_TEST((proposer.wake_at() <= at(0) + options.election_max));
}

BOOST_AUTO_TEST_CASE(it_is_silent_until_the_number_of_its_boot_is_durable) {
  Proposer young{one, Configurations{{one, two, three}}, options, 9, 42};
  young.start(at(0));
  young.tick(at(5000), said.output);
  BOOST_TEST(!said.to<Prepare>(two).has_value());
  young.on_booted(8);
  BOOST_TEST((young.wake_at() == never));
  young.on_booted(9);
  young.tick(at(5000), said.output);
  BOOST_TEST((said.to<Prepare>(two)->ballot.boot == 9U));
}

BOOST_AUTO_TEST_CASE(its_own_acceptor_is_asked_last) {
  prepare();
  BOOST_TEST(said.to<Prepare>(two).has_value());
  BOOST_TEST(!said.to<Prepare>(one).has_value());
  promise(two);
  BOOST_TEST(said.to<Prepare>(one).has_value());
}

BOOST_AUTO_TEST_CASE(a_majority_of_promises_makes_a_leader) {
  prepare();
  promise(two);
  BOOST_TEST(!proposer.leading());
  promise(two);  // the same one again does not count twice
  BOOST_TEST(!proposer.leading());
  promise(three);
  BOOST_TEST(proposer.leading());
  BOOST_TEST(said.to<Heartbeat>(two).has_value());
}

BOOST_AUTO_TEST_CASE(of_what_was_accepted_the_highest_ballots_value_is_proposed_and_gaps_filled) {
  prepare();
  promise(two, {{{1}, ballot(1, 2), "older"}, {{3}, ballot(1, 2), "third"}});
  said.clear();
  promise(three, {{{1}, ballot(1, 3), "newer"}});
  const std::vector<std::pair<Slot, Bytes>> expected{{{1}, "newer"}, {{2}, ""}, {{3}, "third"}};
  BOOST_TEST((proposed() == expected));
}

BOOST_AUTO_TEST_CASE(nothing_is_proposed_where_a_learner_stands_for_what_was_chosen) {
  prepare();
  promise(two, {}, {7});
  promise(three, {{{3}, ballot(1, 3), "old"}});
  BOOST_TEST(proposed().empty());
  BOOST_TEST((proposer.chosen() == Slot{7}));
}

BOOST_AUTO_TEST_CASE(an_answer_in_chunks_counts_when_it_is_complete) {
  prepare();
  proposer.on_promise(at(1001), two,
                      {.ballot = mine, .from = {1}, .next = {4}, .floor = {}, .accepted = {}},
                      said.output);
  promise(three);
  BOOST_TEST(!proposer.leading());
  proposer.on_promise(at(1001), two,
                      {.ballot = mine, .from = {4}, .next = {}, .floor = {}, .accepted = {}},
                      said.output);
  BOOST_TEST(proposer.leading());
}

BOOST_AUTO_TEST_CASE(a_ballot_lasts_while_the_chunks_of_a_long_answer_arrive) {
  prepare();
  promise(three);
  Instant now = at(1001);
  for (Slot from{1}; from <= Slot{20}; from = from + 1) {
    now += options.election_min / 2;
    proposer.tick(now, said.output);
    const Slot next = from < Slot{20} ? from + 1 : Slot{};
    proposer.on_promise(now, two, {.ballot = mine, .from = from, .next = next}, said.output);
  }
  BOOST_TEST(proposer.leading());
}

BOOST_AUTO_TEST_CASE(what_has_gathered_is_one_slot_and_one_message_a_peer) {
  lead();
  forward(one, 1);
  forward(two, 1);
  BOOST_TEST((proposer.wake_at() <= at(1002)));
  proposer.tick(at(1002), said.output);
  BOOST_TEST(proposed().size() == 1U);
}

BOOST_AUTO_TEST_CASE(what_comes_while_a_slot_is_open_gathers_until_it_is_chosen_or_for_a_while) {
  PaxosOptions gathering;
  gathering.gather = std::chrono::milliseconds{5};
  World world{gathering};
  world.lead();
  world.forward(one, 1);
  world.proposer.tick(at(1002), world.said.output);
  BOOST_TEST(world.proposed().size() == 1U);  // a single command does not wait
  world.forward(one, 2);
  world.forward(two, 1);
  world.proposer.tick(at(1003), world.said.output);
  BOOST_TEST(world.proposed().size() == 1U);
  BOOST_TEST((world.proposer.wake_at() == at(1007)));
  world.proposer.tick(at(1007), world.said.output);
  BOOST_TEST(world.proposed().size() == 2U);
  world.forward(one, 3);
  for (const std::uint64_t slot : {1U, 2U}) {
    world.accepted(two, {slot});
    world.accepted(three, {slot});
  }
  BOOST_TEST((world.proposer.wake_at() <= at(1007)));
  world.proposer.tick(at(1007), world.said.output);
  BOOST_TEST(world.proposed().size() == 3U);
}

BOOST_AUTO_TEST_CASE(a_batch_handed_in_again_is_proposed_once) {
  lead();
  forward(two, 1);
  proposer.tick(at(1002), said.output);
  forward(two, 1);
  proposer.tick(at(1003), said.output);
  BOOST_TEST(proposed().size() == 1U);
}

BOOST_AUTO_TEST_CASE(in_a_duel_a_batch_that_lost_and_is_handed_in_again_waits_once) {
  PaxosOptions dueling;
  dueling.leadership = Leadership::none;
  World duel{dueling};
  duel.forward(one, 1);
  duel.lead();
  duel.proposer.tick(at(1002), duel.said.output);  // proposed, and then outbid:
  duel.proposer.on_leader(at(1003), ballot(99, 2), {}, duel.said.output);
  duel.forward(one, 1);
  duel.said.clear();
  duel.prepare(2000);
  duel.promise(two);
  duel.promise(one);
  duel.proposer.tick(at(2001), duel.said.output);
  const auto proposed = duel.proposed();
  BOOST_REQUIRE(proposed.size() == 1U);
  Bytes lone = begin_value({});
  BOOST_TEST(proposed[0].second.size() < lone.size() + 60);  // of one batch
}

BOOST_AUTO_TEST_CASE(slots_are_handed_on_in_their_order) {
  lead();
  forward(one, 1);
  proposer.tick(at(1002), said.output);
  forward(one, 2);
  proposer.tick(at(1002), said.output);
  accepted(two, {2});
  accepted(one, {2});
  BOOST_TEST((proposer.chosen() == Slot{0}));
  accepted(three, {1});
  BOOST_TEST((proposer.chosen() == Slot{0}));
  accepted(two, {1});
  BOOST_TEST((proposer.chosen() == Slot{2}));
}

BOOST_AUTO_TEST_CASE(an_acceptance_of_an_earlier_ballot_does_not_count) {
  lead();
  forward(one, 1);
  proposer.tick(at(1002), said.output);
  accepted(one, {1});
  proposer.on_accepted(at(1002), two, {.ballot = ballot(0, 1), .slots = {{{1}, {1}}}}, said.output);
  BOOST_TEST((proposer.chosen() == Slot{0}));
  accepted(two, {1});
  BOOST_TEST((proposer.chosen() == Slot{1}));
}

BOOST_AUTO_TEST_CASE(no_more_slots_are_open_than_the_pipeline_holds) {
  lead();
  for (std::uint64_t number = 1; number <= 20; ++number) {
    forward(one, number);
    proposer.tick(at(1002), said.output);
  }
  BOOST_TEST(proposed().size() == options.pipeline_slots);
}

BOOST_AUTO_TEST_CASE(what_is_not_accepted_in_time_is_proposed_again_to_those_who_did_not) {
  lead();
  forward(one, 1);
  proposer.tick(at(1002), said.output);
  accepted(three, {1});
  said.clear();
  proposer.tick(at(1002) + 2 * options.resend_after, said.output);
  BOOST_TEST(said.to<Accept>(two).has_value());
  BOOST_TEST(!said.to<Accept>(three).has_value());
}

BOOST_AUTO_TEST_CASE(a_read_waits_for_a_majority_that_answered_after_it_came) {
  lead();
  proposer.on_read_ask(three, {.boot = 1, .number = 5});
  proposer.tick(at(1002), said.output);
  const std::uint64_t round = said.to<Heartbeat>(two)->round;
  proposer.on_confirmed(at(1003), two, {mine, round - 1}, said.output);
  proposer.on_confirmed(at(1003), one, {mine, round}, said.output);
  BOOST_TEST(!said.to<ReadAt>(three).has_value());
  proposer.on_confirmed(at(1003), two, {mine, round}, said.output);
  BOOST_TEST(said.to<ReadAt>(three)->number == 5U);
}

BOOST_AUTO_TEST_CASE(a_lost_accept_is_sent_again_however_many_reads_come) {
  lead();
  forward(one, 1);
  proposer.tick(at(1002), said.output);
  BOOST_TEST(proposed().size() == 1U);
  said.clear();
  for (std::uint64_t round = 1; round < 50 && proposed().empty(); ++round) {
    said.clear();
    const Instant now = at(1010) + round * std::chrono::milliseconds{10};
    proposer.on_read_ask(three, {.boot = 1, .number = round});
    proposer.tick(now, said.output);
    const auto heartbeat = said.to<Heartbeat>(two);
    BOOST_REQUIRE(heartbeat.has_value());
    for (const NodeId node : {one, two}) {
      proposer.on_confirmed(now, node, {.ballot = mine, .round = heartbeat->round}, said.output);
    }
  }
  BOOST_TEST(proposed().size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_read_shows_all_that_an_earlier_leader_may_have_answered) {
  prepare();
  promise(two, {{{4}, ballot(1, 2), "v"}});
  promise(three);
  said.clear();
  proposer.on_read_ask(three, {.boot = 1, .number = 1});
  proposer.tick(at(1002), said.output);
  const std::uint64_t round = said.to<Heartbeat>(two)->round;
  proposer.on_confirmed(at(1003), one, {mine, round}, said.output);
  proposer.on_confirmed(at(1003), two, {mine, round}, said.output);
  BOOST_TEST((said.to<ReadAt>(three)->slot == Slot{4}));
}

BOOST_AUTO_TEST_CASE(a_greater_leader_is_followed) {
  lead();
  proposer.on_leader(at(1002), ballot(99, 2), {}, said.output);
  BOOST_TEST(!proposer.leading());
  BOOST_TEST((proposer.wake_at() > at(1002)));
}

BOOST_AUTO_TEST_CASE(who_ran_in_vain_while_it_was_cut_off_follows_a_leader_of_a_lower_ballot) {
  for (int ms = 1000; ms < 9000; ms += 500) {
    prepare(ms);  // each time with a greater ballot
  }
  BOOST_TEST(mine.round > 5U);
  for (int ms = 9000; ms < 12'000; ms += 40) {
    proposer.on_leader(at(ms), ballot(2, 2), {}, said.output);
    said.clear();
    proposer.tick(at(ms), said.output);
    BOOST_TEST(!said.to<Prepare>(two).has_value());
  }
}

BOOST_AUTO_TEST_CASE(one_that_has_much_to_learn_lets_the_others_run_first) {
  proposer.on_leader(at(1000), ballot(2, 2), {1'000'000}, said.output);
  BOOST_TEST((proposer.wake_at() >= at(1000) + 2 * options.election_min));
  proposer.on_progress(at(1000), {.applied = {1'000'000}});
  BOOST_TEST((proposer.wake_at() <= at(1000) + options.election_max));
}

BOOST_AUTO_TEST_CASE(a_long_value_is_not_sent_again_to_an_acceptor_with_a_greater_promise) {
  prepare();
  promise(two, {{{1}, ballot(0, 2), Bytes(10'000, 'x')}});
  promise(one);
  proposer.tick(at(1002), said.output);
  proposer.receive(at(1003), two, pack(Refused{mine, ballot(99, 2)}), said.output);
  std::map<NodeId, int> copies;
  for (int ms = 1010; ms < 1400; ms += 10) {
    said.clear();
    proposer.tick(at(ms), said.output);
    for (const Send& send : std::exchange(said.effects.sends, {})) {
      copies[send.to] += kind_of(send.message) == Kind::accept ? 1 : 0;
      if (const auto probe = wire::link_signal_in(send.message)) {
        proposer.receive(at(ms), send.to,
                         wire::encode_link_signal({wire::LinkEvent::echo, probe->probed_at}),
                         said.output);
      } else if (const auto heartbeat = unpack<Heartbeat>(send.message);
                 heartbeat && send.to == one) {
        proposer.on_confirmed(at(ms), one, {.ballot = mine, .round = heartbeat->round},
                              said.output);
      }
    }
  }
  BOOST_TEST(copies[three] > 0);
  BOOST_TEST(copies[two] == 0);
}

BOOST_AUTO_TEST_CASE(moving_bytes_keep_a_leader_in_office_until_its_heartbeats_are_ignored) {
  prepare();
  promise(two, {{{1}, ballot(0, 2), Bytes(10'000, 'x')}});
  promise(one);
  const auto signal = [&](int ms, const wire::LinkSignal& what) {
    proposer.receive(at(ms), three, wire::encode_link_signal(what), said.output);
  };
  int ms = 1010;
  for (; ms < 4000 && proposer.leading(); ms += 10) {
    proposer.tick(at(ms), said.output);
    proposer.on_confirmed(at(ms), two, {.ballot = mine}, said.output);
    signal(ms, {wire::LinkEvent::receiving});
    if (ms >= 3000) {  // the first copy is through
      signal(ms, {wire::LinkEvent::echo, at(ms - 20)});
    }
  }
  BOOST_TEST(ms > 3000);
  BOOST_TEST(!proposer.leading());
}

BOOST_AUTO_TEST_CASE(a_new_leader_does_not_give_up_because_the_first_promise_is_old) {
  prepare();
  promise(two);
  proposer.on_promise(at(9000), one, {.ballot = mine, .from = {1}}, said.output);
  BOOST_REQUIRE(proposer.leading());
  proposer.tick(at(9001), said.output);
  proposer.tick(at(9045), said.output);
  BOOST_TEST(proposer.leading());
}

BOOST_AUTO_TEST_CASE(a_leader_whom_no_majority_answers_gives_up) {
  lead();
  for (int ms = 1000; ms < 2000; ms += 50) {
    proposer.tick(at(ms), said.output);
  }
  BOOST_TEST(!proposer.leading());
}

// Seed 1647: two of five had promised a greater ballot, among them the leader's own acceptor. Two
// followed, and the leader counted itself as the third one, forever.
BOOST_AUTO_TEST_CASE(a_leader_whose_own_acceptor_promised_more_does_not_count_it) {
  lead();
  for (int ms = 1000; ms < 2000; ms += 50) {
    proposer.tick(at(ms), said.output);
    if (const auto heartbeat = said.to<Heartbeat>(two)) {
      proposer.on_confirmed(at(ms), two, {mine, heartbeat->round}, said.output);
    }
    proposer.on_refused(at(ms), three, {mine, ballot(50, 3)}, said.output);  // and its own
    said.clear();
  }
  BOOST_TEST(!proposer.leading());
}

BOOST_AUTO_TEST_CASE(a_leader_whose_own_acceptor_and_one_more_follow_goes_on) {
  lead();
  for (int ms = 1000; ms < 2000; ms += 50) {
    proposer.tick(at(ms), said.output);
    if (const auto heartbeat = said.to<Heartbeat>(two)) {
      proposer.on_confirmed(at(ms), one, {mine, heartbeat->round}, said.output);
      proposer.on_confirmed(at(ms), two, {mine, heartbeat->round}, said.output);
    }
    said.clear();
  }
  BOOST_TEST(proposer.leading());
}

BOOST_AUTO_TEST_CASE(one_acceptor_that_promised_more_is_won_back_while_a_majority_follows) {
  lead();
  proposer.on_refused(at(1002), three, {mine, ballot(50, 3)}, said.output);
  BOOST_TEST(proposer.leading());
  const std::uint64_t round = said.to<Heartbeat>(two)->round;
  said.clear();
  proposer.on_confirmed(at(1003), one, {mine, round}, said.output);
  proposer.on_confirmed(at(1003), two, {mine, round}, said.output);
  BOOST_REQUIRE(said.to<Prepare>(three).has_value());
  BOOST_TEST((said.to<Prepare>(three)->ballot > ballot(50, 3)));
}

// --- members -------------------------------------------------------------------------------------

namespace {

/// From slot 15 on, node 4 votes too. The proposer's learner has applied up to slot 5.
VotersChanged with_four() {
  VotersChanged changed{{5}, Configurations{{one, two, three}}};
  const std::vector<Voter> before = changed.configurations.latest().voters;
  std::vector<Voter> voters = before;
  voters.push_back({.node = {4}, .incarnation = 1, .disk = 9, .address = {}});
  changed.configurations.apply({5}, {.base = 0, .before = before, .voters = voters}, 10);
  return changed;
}

PaxosOptions with_window() {
  PaxosOptions with;
  with.window_slots = 10;
  return with;
}

const PaxosOptions windowed = with_window();

/// Leads nodes 1 to 4. Node 4 votes from slot 15 on.
struct Changing : World {
  Changing() : World(windowed) {
    proposer.on_voters_changed(with_four());
    prepare();
    promise_from(two, 0);
    promise_from(three, 0);
  }
  void promise_from(NodeId from, std::uint64_t incarnation) {
    proposer.on_promise(at(1001), from,
                        {.ballot = mine,
                         .from = {6},
                         .next = {},
                         .floor = {},
                         .accepted = {},
                         .boots = {},
                         .incarnation = incarnation},
                        said.output);
  }
  void accepted_by(NodeId from, std::uint64_t incarnation, Slot first, Slot last) {
    proposer.on_accepted(
        at(1002), from,
        {.ballot = mine, .slots = {{first, last}}, .boots = {}, .incarnation = incarnation},
        said.output);
  }
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(a_ballot_needs_a_majority_of_those_who_decide_soon_too, Changing) {
  BOOST_TEST(!proposer.leading());  // two of three, and two of four
  promise_from({4}, 0);             // by a disk that is not the added one
  BOOST_TEST(!proposer.leading());
  promise_from({4}, 1);
  BOOST_TEST(proposer.leading());
}

BOOST_FIXTURE_TEST_CASE(slots_before_a_change_are_used_up_at_once, Changing) {
  promise_from({4}, 1);
  proposer.tick(at(1002), said.output);
  BOOST_TEST(proposed().size() == 9U);  // 6 to 14
  BOOST_TEST((proposed().back().first == Slot{14}));
}

BOOST_FIXTURE_TEST_CASE(each_slot_is_decided_by_those_of_its_own_configuration, Changing) {
  promise_from({4}, 1);
  forward(one, 1);
  proposer.tick(at(1002), said.output);
  accepted_by({4}, 1, {6}, {14});
  accepted_by(two, 0, {6}, {14});
  BOOST_TEST((proposer.chosen() == Slot{5}));
  accepted_by(three, 0, {6}, {14});
  BOOST_TEST((proposer.chosen() == Slot{14}));
  forward(one, 2);
  proposer.tick(at(1003), said.output);
  accepted_by(two, 0, {15}, {15});
  accepted_by(three, 0, {15}, {15});
  BOOST_TEST((proposer.chosen() == Slot{14}));
  accepted_by({4}, 1, {15}, {15});
  BOOST_TEST((proposer.chosen() == Slot{15}));
}

BOOST_AUTO_TEST_CASE(a_read_does_not_wait_for_voters_whose_slots_are_all_chosen) {
  World world{windowed};
  Proposer& leader = world.proposer;
  RoleOutput& output = world.said.output;
  VotersChanged alone{{5}, Configurations{{one, two, three}}};
  const std::vector<Voter> before = alone.configurations.latest().voters;
  alone.configurations.apply({5}, {.base = 0, .before = before, .voters = {before.front()}}, 10);
  leader.on_voters_changed(alone);
  world.prepare();
  for (const NodeId from : {one, two}) {
    leader.on_promise(at(1001), from, {.ballot = world.mine, .from = {6}}, output);
  }
  leader.on_read_ask(one, {.boot = 1, .number = 5});
  world.said.clear();
  leader.tick(at(1002), output);
  const std::uint64_t round = world.said.to<Heartbeat>(two)->round;
  for (const NodeId from : {one, two}) {
    leader.on_accepted(at(1002), from, {world.mine, {{{6}, {14}}}}, output);
  }
  leader.on_confirmed(at(1003), one, {world.mine, round}, output);
  BOOST_REQUIRE(world.said.to<ReadAt>(one).has_value());
  BOOST_TEST((world.said.to<ReadAt>(one)->slot == Slot{14}));
}

BOOST_FIXTURE_TEST_CASE(nothing_is_proposed_where_it_is_not_known_who_decides, Changing) {
  promise_from({4}, 1);
  proposer.tick(at(1002), said.output);
  for (const std::uint64_t last : {14U, 15U, 16U}) {
    for (std::uint64_t slot = 6; slot <= last; ++slot) {
      accepted_by(two, 0, {slot}, {slot});
      accepted_by(three, 0, {slot}, {slot});
      accepted_by({4}, 1, {slot}, {slot});
    }
    forward(one, last);
    proposer.tick(at(1003), said.output);
  }
  BOOST_TEST((proposed().back().first == Slot{15}));  // 10 after the applied slot
  BOOST_TEST((proposer.wake_at() > at(1003)));
}

BOOST_AUTO_TEST_CASE(a_leader_that_learns_of_a_change_wins_a_ballot_anew) {
  lead();
  const Ballot before = mine;
  proposer.on_voters_changed(with_four());
  BOOST_TEST((proposer.wake_at() <= at(1002)));
  proposer.tick(at(1002), said.output);
  BOOST_TEST((said.to<Prepare>({4})->ballot > before));
}

BOOST_AUTO_TEST_CASE(a_ballot_lasts_while_a_long_promise_is_on_its_way) {
  prepare();
  proposer.receive(at(1001), two, pack(LongPromise{mine}), said.output);
  for (int ms = 1100; ms < 9000; ms += 100) {
    said.clear();
    proposer.receive(at(ms), two, wire::encode_link_signal({}), said.output);
    BOOST_TEST(said.to<LongPromise>(three).has_value());
    proposer.tick(at(ms), said.output);
  }
  BOOST_TEST((proposer.ballot() == mine));
}

BOOST_AUTO_TEST_CASE(it_starts_no_ballot_while_another_proposer_fetches_a_long_promise) {
  proposer.receive(at(1000), two, pack(LongPromise{ballot(1, 2)}), said.output);
  BOOST_TEST((proposer.wake_at() > at(1000)));
}

BOOST_AUTO_TEST_CASE(adopted_values_keep_the_byte_limit_of_the_pipeline) {
  prepare();
  const Bytes value(options.pipeline_bytes, 'x');
  promise(two, {{{1}, ballot(1, 2), value}, {{2}, ballot(1, 2), value}});
  promise(three);
  BOOST_TEST(proposed().size() == 1U);
  accepted(two, {1});
  accepted(three, {1});
  proposer.tick(at(1003), said.output);
  BOOST_TEST(proposed().size() == 2U);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::paxos::proposer_alone
