// A run that shows why an acceptor without memory must not simply ask the others.
//
// Three acceptors, two proposers, one crash. Acceptor 3 promises the greater ballot and crashes. It
// asks the others what it forgot. One of them answers, and only then promises that ballot too.
//
//     A, ballot 1.1   B, ballot 1.2      acceptor 1     acceptor 2     acceptor 3
//                      prepare ─────────────────────────────────────▶  promises 1.2
//                      1 promise                                       crashes, restarts
//                                                     "nothing"  ◀──── what did I promise?
//                      prepare ────────────────────▶  promises 1.2
//                      2 promises: leads
//                      accept B's ─────────────────▶  accepts          (delayed)
//                                        "nothing"  ◀───────────────── complete: knows nothing
//     prepare ─────────────────────────▶ promises ──────────────────▶  promises 1.1
//     accept A's ──────────────────────▶ accepts  ──────────────────▶  accepts: A's is chosen
//                                                                      accepts B's: chosen too
//
// Acceptor 2, when it answered, and acceptor 1 did not know of the promise. But B still counts it.
#include <boost/test/unit_test.hpp>

#include "phase4_paxos/proposer.h"
#include "phase4_paxos/replica/paxos_replica.h"
#include "tests/common/kv/replica_cluster.h"
#include "tests/phase4_paxos/played_scenario.h"
#include "tests/phase4_paxos/role_step.h"

namespace kv::paxos {
BOOST_AUTO_TEST_SUITE(phase4_lost_memory)

namespace {

const std::vector<NodeId> members{one, two, three};

/// A message that was stopped on its way. The test delivers it later.
template <typename M>
struct Caught {
  M message;
  Bytes bytes;
};

struct Story {
  explicit Story(AcceptorMemory memory) : options{.acceptor = memory} {
    for (auto& acceptor : acceptors) {
      acceptor = std::make_unique<Acceptor>(options, first_boots(), members);
    }
    for (Proposer* proposer : {&a, &b}) {
      proposer->start(at(0));
      proposer->on_booted(1);
    }
  }

  Boots first_boots() const {
    return options.acceptor == AcceptorMemory::diskless ? Boots{1, 1, 1} : Boots{};
  }
  /// Null if it does not know what it forgot.
  Acceptor* acceptor(NodeId node) {
    Acceptor* const acceptor = acceptors[node.value - 1].get();
    return acceptor->remembers() ? acceptor : nullptr;
  }

  /// `proposer`'s Prepare reaches the acceptor, and the answer comes back.
  void prepares(Proposer& proposer, Said& said, NodeId who) {
    Said answer{who};
    if (acceptor(who) == nullptr) {
      return;
    }
    const NodeId from{proposer.ballot().node};
    acceptor(who)->on_prepare(at(1), from, {proposer.ballot(), {1}}, answer.output);
    keep_records(who, answer);
    if (const auto promise = answer.to<Promise>(from)) {
      proposer.on_promise(at(1), who, *promise, said.output);
    }
  }

  /// Its client gives it a value. Returns its Accept, if it leads.
  std::optional<Caught<Accept>> proposes(Proposer& proposer, Said& said, const char* key) {
    Bytes batch = begin_batch({{proposer.ballot().node}, 1, 1});
    Bytes scratch;
    append_command(batch, {.verb = Verb::put, .key = key, .value = "v"}, scratch);
    said.clear();
    proposer.on_forward({proposer.ballot().node}, batch);
    proposer.tick(at(2), said.output);
    for (const Send& send : said.effects.sends) {
      if (const auto accept = unpack_with_body<Accept>(send.message)) {
        return Caught<Accept>{accept->first, send.message};
      }
    }
    return std::nullopt;
  }

  void accepts(const std::optional<Caught<Accept>>& accept, Proposer& proposer, Said& said,
               NodeId who) {
    Said answer{who};
    if (!accept || acceptor(who) == nullptr) {
      return;
    }
    const auto value = unpack_with_body<Accept>(accept->bytes)->second;
    acceptor(who)->on_accept(at(3), accept->message, std::make_shared<const Bytes>(value),
                             accept->bytes, answer.output);
    acceptor(who)->flush(answer.output);
    keep_records(who, answer);
    if (const auto accepted = answer.to<Accepted>({proposer.ballot().node})) {
      proposer.on_accepted(at(3), who, *accepted, said.output);
    }
  }

  /// Acceptor 3 crashes and restarts with what its memory mode gives it.
  void crash_and_restart() {
    acceptors[2] = std::make_unique<Acceptor>(options, Boots{}, members);
    if (options.acceptor == AcceptorMemory::durable) {
      for (const Bytes& record : records[2]) {
        if (const auto promised = unpack<Promised>(record)) {
          acceptors[2]->recover(*promised);
        }
      }
    } else {
      acceptors[2]->lose_memory({three, members, options, 2});
    }
  }

  void answers_recovery(NodeId who) {
    if (acceptor(three) != nullptr) {
      return;
    }
    Said answer{who};
    acceptor(who)->on_recover_ask(three, {.boot = 2, .from = {1}}, answer.output);
    Said back{three};
    acceptors[2]->receive(at(1), who, pack(*answer.to<RecoverTell>(three)), back.output);
  }

  /// How many of the two proposers had a value chosen in slot 1.
  int told() {
    Said to_a{one};
    Said to_b{two};
    a.tick(at(1000), to_a.output);
    b.tick(at(1000), to_b.output);
    prepares(b, to_b, three);
    crash_and_restart();
    answers_recovery(two);
    prepares(b, to_b, two);
    const auto of_b = proposes(b, to_b, "of b");
    accepts(of_b, b, to_b, two);
    answers_recovery(one);
    prepares(a, to_a, three);
    prepares(a, to_a, one);
    const auto of_a = proposes(a, to_a, "of a");
    accepts(of_a, a, to_a, one);
    accepts(of_a, a, to_a, three);
    accepts(of_b, b, to_b, three);
    return (a.chosen().value > 0 ? 1 : 0) + (b.chosen().value > 0 ? 1 : 0);
  }

  void keep_records(NodeId who, const Said& said) {
    auto& kept = records[who.value - 1];
    kept.append_range(said.effects.records);
  }

  PaxosOptions options;
  std::unique_ptr<Acceptor> acceptors[3];
  std::vector<Bytes> records[3];
  Proposer a{one, Configurations{members}, options, 1, 1};
  Proposer b{two, Configurations{members}, options, 1, 2};
};

}  // namespace

BOOST_AUTO_TEST_CASE(who_merely_asks_a_majority_lets_two_values_be_chosen) {
  BOOST_TEST(Story{AcceptorMemory::ask_majority}.told() == 2);
}

BOOST_AUTO_TEST_CASE(in_the_simulator_only_who_merely_asks_a_majority_fails) {
  const auto with = [](AcceptorMemory memory) {
    PaxosOptions options;
    options.acceptor = memory;
    return options;
  };
  const char* const file = "tests/scenarios/ask_majority.scn";
  int broken = 0;
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    broken += holds(file, seed, with(AcceptorMemory::ask_majority)) ? 0 : 1;
    BOOST_TEST(holds(file, seed, with(AcceptorMemory::durable)));
    BOOST_TEST(holds(file, seed, with(AcceptorMemory::diskless)));
  }
  BOOST_TEST(broken >= 3);
}

BOOST_AUTO_TEST_CASE(who_wrote_its_promise_down_lets_one_be_chosen) {
  BOOST_TEST(Story{AcceptorMemory::durable}.told() == 1);
}

BOOST_AUTO_TEST_CASE(with_crash_vectors_the_promise_of_a_boot_that_is_over_does_not_count) {
  Story story{AcceptorMemory::diskless};
  BOOST_TEST(story.told() == 1);
  BOOST_TEST(story.a.leading());
  BOOST_TEST(!story.b.leading());
}

BOOST_AUTO_TEST_CASE(who_cannot_ask_a_majority_waits) {
  Story story{AcceptorMemory::diskless};
  story.crash_and_restart();
  story.answers_recovery(one);
  BOOST_TEST((story.acceptor(three) == nullptr));
  story.answers_recovery(two);
  BOOST_TEST((story.acceptor(three) != nullptr));
}

// After a crash, a disk that does not show its votes would begin with an empty, trusted acceptor.
BOOST_AUTO_TEST_CASE(a_diskless_acceptor_votes_only_after_its_disk_shows_that_it_may_vote) {
  test::ReplicaCluster cluster{1, [](NodeId self) {
                                 return std::make_unique<PaxosReplica>(
                                     self, std::vector{one},
                                     PaxosOptions{.acceptor = AcceptorMemory::diskless});
                               }};
  const auto leads = [&cluster] {
    return std::ranges::any_of(cluster.notes(), [](const test::NotedLine& line) {
      return line.fields.contains("event=leader ");
    });
  };
  cluster.on_effects = [&cluster](NodeId, const Effects& effects) {
    for (const Bytes& record : effects.records) {
      if (unpack<DiskRecord>(record).value_or(DiskRecord{}).speaks) {
        cluster.hang_disk(one);
      }
    }
  };
  cluster.start_all();
  cluster.pass(std::chrono::seconds{3});
  BOOST_REQUIRE(cluster.node(one).disk_hangs);
  BOOST_TEST(!leads());
  cluster.on_effects = {};
  cluster.mend_disk(one);
  BOOST_TEST(cluster.run_until(leads));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::paxos
