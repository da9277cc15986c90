// Transfer of leadership among whole replicas, with leases, over links that a test controls.
#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include <boost/test/unit_test.hpp>

#include "phase4_paxos/replica/paxos_replica.h"
#include "tests/phase4_paxos/role_step.h"

namespace kv::paxos {
BOOST_AUTO_TEST_SUITE(phase4_transfer)

namespace {

/// A message takes no time. `first` leads at the beginning, and `second` and `third` follow.
struct LeasedGroup {
  struct Mail {
    NodeId from;
    Send send;
  };

  explicit LeasedGroup(std::uint32_t size = 3) {
    std::vector<NodeId> nodes;
    for (std::uint32_t node = 1; node <= size; ++node) {
      nodes.push_back({node});
    }
    for (const NodeId node : nodes) {
      const PaxosOptions options{.seed = node.value, .reads = ReadsBy::lease};
      replicas[node] = std::make_unique<PaxosReplica>(node, nodes, options);
      step(node, [this](PaxosReplica& replica, Effects& out) { replica.start(at(ms), out); });
    }
    run(3000);
    first = leader();
    BOOST_REQUIRE(first.value != 0U);
    second = {first.value % size + 1};
    third = {second.value % size + 1};
  }

  void step(NodeId node, const std::function<void(PaxosReplica&, Effects&)>& call) {
    Effects out;
    call(*replicas.at(node), out);
    for (Send& send : out.sends) {
      mail.push_back({node, std::move(send)});
    }
    for (const Answer& answer : out.answers) {
      answers[answer.request.value] =
          std::string{name_of(answer.reply.status)} + " " + answer.reply.why + answer.reply.value;
    }
  }
  /// Until nothing is left to do. No time passes.
  void settle() {
    do {
      for (; !mail.empty(); mail.pop_front()) {
        const Mail& next = mail.front();
        if (next.from == next.send.to || !is_lost(next)) {
          step(next.send.to, [&](PaxosReplica& replica, Effects& out) {
            replica.receive(at(ms), next.from, next.send.message, out);
          });
        }
      }
      for (const auto& [node, each] : replicas) {
        if (each->wake_at() <= at(ms)) {
          step(node, [this](PaxosReplica& replica, Effects& out) { replica.tick(at(ms), out); });
        }
      }
    } while (!mail.empty() || std::ranges::any_of(replicas, [this](const auto& each) {
      return each.second->wake_at() <= at(ms);
    }));
  }
  void run(int for_ms) {
    for (const int end = ms + for_ms; ms < end; ms += 10) {
      settle();
    }
  }

  std::uint64_t ask(NodeId node, MemberVerb verb, NodeId whom = {}) {
    step(node, [&](PaxosReplica& replica, Effects& out) {
      replica.change_members(at(ms), {++requests}, {.verb = verb, .node = whom}, out);
    });
    return requests;
  }
  std::uint64_t request(NodeId node, Verb verb, const char* value = "") {
    step(node, [&](PaxosReplica& replica, Effects& out) {
      replica.request(at(ms), {++requests}, {.verb = verb, .key = "k", .value = value}, out);
    });
    return requests;
  }
  /// The answer, as far as it comes within that time.
  std::string outcome(std::uint64_t id, int within_ms = 0) {
    run(within_ms);
    settle();
    return answers[id];
  }
  void cut(NodeId node) {
    is_lost = [node](const Mail& each) { return each.from == node || each.send.to == node; };
  }
  NodeId leader() const {
    const auto found = std::ranges::find_if(
        replicas, [](const auto& each) { return each.second->plays("leader"); });
    return found == replicas.end() ? NodeId{} : found->first;
  }

  std::map<NodeId, std::unique_ptr<PaxosReplica>> replicas;
  std::deque<Mail> mail;
  std::function<bool(const Mail&)> is_lost = [](const Mail&) { return false; };
  std::map<std::uint64_t, std::string> answers;
  std::uint64_t requests = 0;
  int ms = 0;
  NodeId first;
  NodeId second;
  NodeId third;
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(the_successor_leads_at_once_and_open_writes_get_their_answers,
                        LeasedGroup) {
  const std::uint64_t transfer = ask(first, MemberVerb::transfer, second);
  const std::uint64_t here = request(first, Verb::put, "1");
  const std::uint64_t there = request(third, Verb::put, "2");
  BOOST_TEST(outcome(transfer) == "ok ");
  BOOST_TEST((leader() == second));
  BOOST_TEST(outcome(here) == "ok ");
  BOOST_TEST(outcome(there) == "ok ");
  run(1000);
  BOOST_TEST((leader() == second));
}

BOOST_FIXTURE_TEST_CASE(the_old_leader_reads_nothing_under_its_lease, LeasedGroup) {
  BOOST_TEST(outcome(request(first, Verb::put, "old")) == "ok ");
  is_lost = [this](const Mail& each) {
    return each.send.to == first && kind_of(each.send.message) != Kind::willing;
  };
  outcome(ask(first, MemberVerb::transfer, second));
  BOOST_TEST(outcome(request(second, Verb::put, "new")) == "ok ");
  BOOST_TEST(outcome(request(first, Verb::get)) == "");
}

BOOST_FIXTURE_TEST_CASE(a_late_hand_over_does_not_end_the_lease_of_a_later_ballot, LeasedGroup) {
  std::deque<Mail> late;
  is_lost = [&](const Mail& each) {
    const bool is_late = kind_of(each.send.message) == Kind::hand_over;
    if (is_late) {
      late.push_back(each);
    }
    return is_late;
  };
  BOOST_TEST(outcome(ask(first, MemberVerb::transfer, second), 300) ==
             "aborted " + why_transfer_failed(second));
  BOOST_REQUIRE((leader() == first));
  cut({});
  mail = late;
  mail.push_back({second, {third, pack(Prepare{ballot(99, second.value), {1}})}});
  settle();
  BOOST_TEST(replicas[third]->acceptor()->promised().node == first.value);
}

BOOST_FIXTURE_TEST_CASE(a_transfer_is_refused_as_in_raft, LeasedGroup) {
  BOOST_TEST(outcome(ask(first, MemberVerb::transfer, first)) == "ok ");
  BOOST_TEST(outcome(ask(first, MemberVerb::transfer, {7})) ==
             "bad_request node 7 has no vote, so it cannot lead: choose a voting member");
  BOOST_TEST(outcome(ask(second, MemberVerb::transfer, third)) ==
             "unavailable " + why_not_leading(first).message);
  cut(second);
  const std::uint64_t transfer = ask(first, MemberVerb::transfer, second);
  BOOST_TEST(outcome(request(third, Verb::put, "meanwhile")) == "ok ");
  BOOST_TEST(outcome(transfer, 400) == "aborted " + why_transfer_failed(second));
  BOOST_TEST(outcome(ask(first, MemberVerb::transfer, second)) ==
             "aborted " + node_text(second) + ": " + successor_is_silent);
  BOOST_TEST((leader() == first));
}

BOOST_FIXTURE_TEST_CASE(a_voter_that_lacks_chosen_values_does_not_take_over, LeasedGroup) {
  is_lost = [this](const Mail& each) {
    const auto kind = kind_of(each.send.message);
    return each.send.to == second && (kind == Kind::accept || kind == Kind::learned);
  };
  BOOST_TEST(outcome(request(first, Verb::put, "1")) == "ok ");
  BOOST_TEST(outcome(ask(first, MemberVerb::transfer, second), 400) ==
             "aborted " + why_transfer_failed(second));
}

BOOST_FIXTURE_TEST_CASE(a_leader_hands_over_before_it_is_removed, LeasedGroup) {
  const std::string told = outcome(ask(first, MemberVerb::remove, first), 200);
  BOOST_REQUIRE((leader() == second || leader() == third));
  BOOST_TEST(told == "unavailable " + why_not_leading(leader()).message);
  BOOST_TEST(outcome(ask(leader(), MemberVerb::remove, first), 500) == "ok ");
}

BOOST_AUTO_TEST_CASE(a_leader_that_resigns_passes_over_a_voter_that_is_stopping_or_has_ended) {
  for (const bool has_ended : {false, true}) {
    LeasedGroup group{5};
    const NodeId lowest{group.first == one ? 2U : 1U};  // it would answer first
    BOOST_TEST(group.outcome(group.ask(lowest, MemberVerb::resign)) == "ok ");
    group.cut(has_ended ? lowest : NodeId{});
    BOOST_TEST(group.outcome(group.ask(group.first, MemberVerb::resign)) == "ok ");
    const NodeId leader = group.leader();
    BOOST_TEST((leader.value != 0 && leader != group.first && leader != lowest));
  }
}

BOOST_FIXTURE_TEST_CASE(a_leader_does_not_wait_if_all_are_stopping, LeasedGroup) {
  outcome(ask(second, MemberVerb::resign));
  outcome(ask(third, MemberVerb::resign));
  BOOST_TEST(outcome(ask(first, MemberVerb::resign), 50) ==
             std::string{"aborted "} + too_few_voters_stay);
  BOOST_TEST(outcome(request(first, Verb::put, "last")) == "ok ");
}

BOOST_AUTO_TEST_CASE(a_successor_that_is_stopped_before_it_has_won_is_replaced) {
  LeasedGroup group{5};
  NodeId successor;
  group.is_lost = [&](const LeasedGroup::Mail& each) {
    const auto hand_over = unpack<HandOver>(each.send.message);
    successor = hand_over ? hand_over->successor : successor;
    return hand_over.has_value();
  };
  const std::uint64_t resigned = group.ask(group.first, MemberVerb::resign);
  group.settle();
  BOOST_REQUIRE(successor.value != 0U);
  group.cut({});
  group.ask(successor, MemberVerb::resign);
  BOOST_TEST(group.outcome(resigned) == "ok ");
  BOOST_TEST((group.leader().value != 0 && group.leader() != successor));
}

BOOST_AUTO_TEST_CASE(a_leader_whose_learner_stays_below_an_acceptors_floor_lets_another_lead) {
  const PaxosOptions defaults;
  Proposer laggard{one, Configurations{{one, two, three}}, defaults, 1, 42};
  Said sent{one};
  int ms = 1000;
  laggard.start(at(0));
  laggard.on_booted(1);
  laggard.tick(at(ms), sent.output);
  const Ballot won = laggard.ballot();
  laggard.on_promise(at(ms), two, {.ballot = won, .from = {1}, .floor = {3}}, sent.output);
  laggard.on_promise(at(ms), one, {.ballot = won, .from = {1}}, sent.output);
  while (laggard.leading() && ms < 9000) {
    sent.clear();
    laggard.tick(at(ms += 50), sent.output);
    if (const auto heartbeat = sent.to<Heartbeat>(two)) {
      laggard.on_confirmed(at(ms), one, {won, heartbeat->round}, sent.output);
      laggard.on_confirmed(at(ms), two, {won, heartbeat->round}, sent.output);
    }
  }
  BOOST_TEST(!sent.to<Prepare>(two).has_value());
  BOOST_TEST((laggard.wake_at() > at(ms) + 2 * defaults.election_max));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::paxos
