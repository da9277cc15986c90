// What every runner of roles relies on: the messages that they get, and when they want to run.
#include "phase4_paxos/roles/role.h"

#include <array>
#include <deque>
#include <string>
#include <utility>

#include <boost/test/unit_test.hpp>

#include "phase4_paxos/acceptor.h"
#include "phase4_paxos/learner.h"
#include "phase4_paxos/proposer.h"
#include "phase4_paxos/requests/command_batch.h"
#include "tests/phase4_paxos/role_step.h"

namespace kv::paxos {
BOOST_AUTO_TEST_SUITE(phase4_role)

namespace {

const PaxosOptions options;

/// The roles of a cluster with one replica, and the smallest runner. Records are durable at once.
struct World {
  World() {
    output.begin(effects);
    proposer.start(now);
    learner.start(now);
    say(pack(Booted{1}));
  }

  void say(Bytes message) { messages.push_back(std::move(message)); }
  void run() {
    for (Role* role : roles) {
      if (role->wake_at() <= now) {
        role->tick(now, output);
      }
    }
    take_messages();
    for (; !messages.empty(); messages.pop_front()) {
      const Parts receivers = receivers_of(messages.front(), /*own=*/true);
      for (const Part part : parts) {
        if (receivers.has(part)) {
          roles[index_of(part)]->receive(now, one, messages.front(), output);
        }
      }
      take_messages();
    }
  }
  void take_messages() {
    while (auto message = output.next_local()) {
      say(std::move(*message));
    }
    for (Send& send : effects.sends) {
      say(std::move(send.message));
    }
    effects.clear();
  }

  Instant now = at(0);
  Proposer proposer{one, Configurations{{one}}, options, /*boot=*/1, /*seed=*/1};
  Acceptor acceptor{options};
  Learner learner{one, {one}, options, /*seed=*/2};
  const std::array<Role*, parts.size()> roles{&proposer, &acceptor, &learner};
  std::deque<Bytes> messages;
  RoleOutput output{one, Level::error};
  Effects effects;
};

}  // namespace

BOOST_AUTO_TEST_CASE(roles_need_nothing_but_messages_and_time) {
  World world;
  Bytes scratch;
  Bytes batch = begin_batch({one, 1, 1});
  append_command(batch, {.verb = Verb::put, .key = "k", .value = "v"}, scratch);
  for (int ms = 0; !world.proposer.leading(); ++ms) {
    BOOST_REQUIRE(ms < 1000);
    world.now = at(ms);
    world.run();
  }
  world.say(pack(Forward{}, batch));
  for (int runs = 0; world.learner.applied() < Slot{1} && runs < 10; ++runs) {
    world.run();
  }
  BOOST_TEST((world.learner.applied() == Slot{1}));
  BOOST_TEST(world.learner.machine().value_of("k").value_or("") == "v");
}

BOOST_AUTO_TEST_CASE(an_acceptor_runs_at_once_when_it_has_accepted_and_then_waits_for_no_time) {
  Acceptor acceptor{options};
  Said said{one};
  BOOST_TEST((acceptor.wake_at() == never));
  acceptor.receive(at(0), two, pack(Accept{ballot(1, 2), {1}, {}}, "v"), said.output);
  BOOST_TEST((acceptor.wake_at() <= at(0)));
  BOOST_TEST(said.to<Written>(one).has_value());  // for the learner
  BOOST_TEST(!said.to<Accepted>(two).has_value());
  acceptor.tick(at(0), said.output);
  BOOST_TEST(said.to<Accepted>(two).has_value());
  BOOST_TEST((acceptor.wake_at() == never));
}

BOOST_AUTO_TEST_CASE(what_is_said_within_a_replica_has_no_receiver_if_another_replica_sends_it) {
  for (const Bytes& message : {pack(SetIncarnation{1}), pack(Progress{.diverged = true}),
                               pack(Booted{1}), pack(Applied{{1}}), pack(Complete{})}) {
    const Parts of_others = receivers_of(message, /*own=*/false);
    BOOST_TEST(
        !(of_others.host_part || of_others.proposer || of_others.acceptor || of_others.learner));
    const Parts own = receivers_of(message, /*own=*/true);
    BOOST_TEST((own.host_part || own.proposer || own.acceptor || own.learner));
  }
}

BOOST_AUTO_TEST_CASE(a_role_does_nothing_about_a_message_for_others) {
  World world;
  world.say(pack(Ask{}));
  world.run();
  for (int kind = 0; kind < 256; ++kind) {
    const Bytes message(100, static_cast<char>(kind));
    for (const Part part : parts) {
      if (!receivers_of(message, /*own=*/true).has(part)) {
        world.roles[index_of(part)]->receive(world.now, one, message, world.output);
      }
    }
  }
  BOOST_TEST(world.effects.empty());
  BOOST_TEST(!world.output.next_local().has_value());
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::paxos
