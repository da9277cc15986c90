// What all three protocols do alike with their member lists, in the simulator: answers, addresses
// and the feature level.
#include <functional>
#include <map>

#include <boost/test/unit_test.hpp>

#include "common/checker/linearizability.h"
#include "common/sim/simulator.h"
#include "phase3_2pc/replica/two_phase_replica.h"
#include "phase4_paxos/replica/paxos_replica.h"
#include "phase5_raft/replica/raft_replica.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(quintet_upgrade)

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr RequestId operators_request{std::uint64_t{1} << 63};

/// Between the test and the replicas.
struct Desk {
  NodeId asked;  // it takes `change` at its next tick
  MemberChange change;
  std::optional<Reply> reply;
};

template <typename Kind>
class AtDesk final : public Kind {
 public:
  template <typename Options>
  AtDesk(NodeId self, const std::vector<NodeId>& nodes, const Options& options, Desk& desk)
      : Kind(self, nodes, options), node_(self), desk_(desk) {}

  void receive(Instant now, NodeId from, ByteView message, Effects& out) override {
    Kind::receive(now, from, message, out);
    take_reply(out);
  }
  void tick(Instant now, Effects& out) override {
    look_at_ = now + milliseconds{50};
    if (desk_.asked == node_) {
      desk_.asked = {};
      this->change_members(now, operators_request, desk_.change, out);
    }
    Kind::tick(now, out);
    take_reply(out);
  }
  Instant wake_at() const override { return std::min(look_at_, Kind::wake_at()); }

 private:
  void take_reply(Effects& out) {
    const auto found = std::ranges::find(out.answers, operators_request, &Answer::request);
    if (found != out.answers.end()) {
      desk_.reply = found->reply;
      out.answers.erase(found);
    }
  }

  const NodeId node_;
  Desk& desk_;
  Instant look_at_{};
};

/// Nodes 1 to `founders` are founders. Another node knows only node 1.
class Programs final : public sim::Protocol {
 public:
  explicit Programs(int phase) : phase_(phase) {}

  std::unique_ptr<Replica> make(NodeId self, std::uint32_t, std::uint64_t seed) override {
    if (phase_ == 3) {
      return make_as<two_phase::TwoPhaseReplica, two_phase::TwoPhaseOptions>(self, seed);
    }
    return phase_ == 4 ? make_as<paxos::PaxosReplica, paxos::PaxosOptions>(self, seed)
                       : make_as<raft::RaftReplica, raft::RaftReplicaOptions>(self, seed);
  }
  std::optional<sim::Violation> check(std::span<const Replica* const>, NodeId) override {
    return std::nullopt;
  }
  bool serves_with(std::uint32_t, std::uint32_t) const override { return false; }

  std::map<std::uint32_t, FeatureLevel> installed{{1, 1}, {2, 1}, {3, 1}, {4, 1}};
  std::uint32_t founders = 3;
  bool know_their_addresses = true;
  Desk desk;

 private:
  template <typename Kind, typename Options>
  std::unique_ptr<Replica> make_as(NodeId self, std::uint64_t seed) {
    Options options;
    options.seed = seed;
    options.feature_level_max = installed.at(self.value);
    std::vector<NodeId> nodes;
    for (std::uint32_t node = 1; node <= (self.value <= founders ? founders : 1); ++node) {
      nodes.push_back({node});
    }
    auto replica = std::make_unique<AtDesk<Kind>>(self, nodes, options, desk);
    replica->set_address(know_their_addresses ? "at" + std::to_string(self.value) : "");
    return replica;
  }

  const int phase_;
};

/// Clients read and write all the time, and their history is checked at the end.
class UpgradedCluster {
 public:
  UpgradedCluster(int phase, std::uint64_t seed)
      : programs(phase), simulator_(programs, scenario_for(seed), seed) {}

  void pass(Duration time) {
    now_ += time;
    if (!simulator_.run_until(Instant{now_})) {
      BOOST_FAIL("an invariant broke");
    }
  }
  /// The node crashes now, and starts `down` later with a program of that level.
  void crash(std::uint32_t node, FeatureLevel program, Duration down = milliseconds{100},
             sim::DiskDamage damage = sim::DiskDamage::none) {
    programs.installed[node] = program;
    simulator_.add(
        sim::Fault{.at = soon(), .lasts = down, .who = std::to_string(node), .damage = damage});
  }
  void install(std::initializer_list<std::uint32_t> nodes, FeatureLevel program) {
    for (const std::uint32_t node : nodes) {
      crash(node, program);
      pass(seconds{2});
    }
  }

  /// The cluster is at level 1, and all its programs support level 2.
  void found_and_install() {
    programs.installed = {{1, 1}, {2, 2}, {3, 2}, {4, 2}};
    pass(seconds{3});
    install({1}, 2);
    BOOST_TEST(levels() == "111");
  }

  MemberList list(std::uint32_t node) const {
    const auto* const members = dynamic_cast<const Members*>(simulator_.replica({node}));
    return members == nullptr ? MemberList{} : members->members();
  }
  /// The feature level at each founder.
  std::string levels() const {
    std::string text;
    for (const std::uint32_t node : {1U, 2U, 3U}) {
      text += std::to_string(list(node).feature_level);
    }
    return text;
  }
  /// Returns the replica that has the request now: the leader, as node `via` knows it.
  NodeId send(const MemberChange& change, std::uint32_t via = 1) {
    const NodeId leader = list(via).leader;
    programs.desk = {.asked = leader, .change = change};
    for (int i = 0; i < 1000 && programs.desk.asked.value != 0; ++i) {
      pass(microseconds{100});
    }
    return leader;
  }
  /// Repeats the request once if it may.
  std::string ask(const MemberChange& change, std::uint32_t via = 1) {
    Reply reply{.status = Status::unavailable};
    for (int tries = 0;
         tries < 2 && reply.status != Status::ok && reply.status != Status::bad_request; ++tries) {
      send(change, via);
      for (int i = 0; i < 60 && !programs.desk.reply; ++i) {
        pass(milliseconds{100});
      }
      reply = programs.desk.reply.value_or(reply);
    }
    pass(seconds{1});
    return std::string{name_of(reply.status)} + " " + reply.why;
  }
  std::string raise(FeatureLevel level, std::uint32_t via = 1) {
    return ask({.verb = MemberVerb::raise, .feature_level = level}, via);
  }
  bool takes_a_write(std::uint32_t node) {
    const std::string key = "probe" + std::to_string(++probes_);
    simulator_.add(sim::Asked{
        .at = soon(), .who = std::to_string(node), .verb = Verb::put, .key = key, .value = "v"});
    pass(seconds{1});
    return std::ranges::any_of(simulator_.history(), [&](const checker::Operation& each) {
      return each.key == key && each.result == Status::ok;
    });
  }
  bool all_take_writes() { return takes_a_write(1) && takes_a_write(2) && takes_a_write(3); }
  bool is_linearizable() const {
    return checker::check_history(simulator_.history()).verdict == checker::Verdict::linearizable;
  }

  Programs programs;

 private:
  /// With even seeds, replicas restart from snapshots.
  static sim::Scenario scenario_for(std::uint64_t seed) {
    return {.nodes = 4,
            .load = {.clients = 2,
                     .operations = 100'000,
                     .think = {milliseconds{20}, milliseconds{400}}},
            .disk = {.snapshot_after = seed % 2 == 0 ? 1024U : 0U},
            .ends = seconds{300},
            .expect = {.answers_within = std::nullopt}};
  }
  Duration soon() const { return now_ + microseconds{1}; }

  sim::Simulator simulator_;
  Duration now_{};
  int probes_ = 0;
};

void in_each_phase(std::uint64_t seeds,
                   const std::function<void(UpgradedCluster&, std::uint64_t seed)>& play) {
  for (const int phase : {3, 4, 5}) {
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
      BOOST_TEST_CONTEXT("phase " << phase << ", seed " << seed) {
        UpgradedCluster cluster{phase, seed};
        play(cluster, seed);
        BOOST_TEST(cluster.is_linearizable());
      }
    }
  }
}

std::string addresses_in(const MemberList& list) {
  std::string text;
  for (const Member& member : list.members) {
    text += member.address + " ";
  }
  return text;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_new_cluster_has_the_level_of_its_founders_in_its_first_list) {
  in_each_phase(2, [](UpgradedCluster& cluster, std::uint64_t seed) {
    cluster.programs.installed = {{1, 2}, {2, 2}, {3, 2}, {4, 1}};
    cluster.programs.founders = seed == 1 ? 1 : 3;
    for (int i = 0; i < 30'000 && cluster.list(1).handshake.list.cluster == 0; ++i) {
      cluster.pass(microseconds{100});
    }
    BOOST_TEST(cluster.list(1).feature_level == 2U);
  });
}

BOOST_AUTO_TEST_CASE(one_old_founder_keeps_the_level_at_1_also_when_it_is_upgraded_or_removed) {
  in_each_phase(2, [](UpgradedCluster& cluster, std::uint64_t seed) {
    cluster.programs.installed = {{1, 2}, {2, 2}, {3, 1}, {4, 2}};
    cluster.pass(seconds{3});
    BOOST_TEST(cluster.all_take_writes());
    if (seed == 1) {
      cluster.install({3}, 2);
    } else {
      cluster.crash(3, 1, seconds{60});
      cluster.pass(seconds{3});
      BOOST_TEST(cluster.ask({.verb = MemberVerb::remove, .node = {3}}) == "ok ");
    }
    cluster.install({1, 2}, 2);
    BOOST_TEST(cluster.takes_a_write(1));
    BOOST_TEST(cluster.levels() == "111");
  });
}

BOOST_AUTO_TEST_CASE(a_crash_at_any_time_of_the_founding_leaves_the_level_of_the_founders) {
  in_each_phase(12, [](UpgradedCluster& cluster, std::uint64_t seed) {
    Random random{seed};
    cluster.programs.installed = {{1, 2}, {2, 2}, {3, 2}, {4, 2}};
    cluster.pass(random.between(Duration{}, milliseconds{seed % 3 == 0 ? 10 : 1000}));
    for (const std::uint32_t node : {1U, 2U, 3U}) {
      if (seed % 4 == 0 || seed % 4 == node) {
        cluster.crash(node, 2);
      }
    }
    cluster.pass(seconds{4});
    BOOST_TEST(cluster.levels() == "222");
  });
}

BOOST_AUTO_TEST_CASE(old_and_new_programs_work_together_until_all_can_raise) {
  in_each_phase(2, [](UpgradedCluster& cluster, std::uint64_t) {
    cluster.pass(seconds{3});
    cluster.install({1, 2}, 2);
    BOOST_TEST(cluster.raise(2) ==
               "bad_request node 3 supports only feature level 1, not 2: upgrade it first");
    BOOST_TEST(cluster.all_take_writes());
    cluster.install({2}, 1);
    BOOST_TEST(cluster.all_take_writes());
    BOOST_TEST(cluster.levels() == "111");
    cluster.install({2, 3}, 2);
    BOOST_TEST(cluster.raise(2) == "ok ");
    BOOST_TEST(cluster.raise(2) == "ok ");
    BOOST_TEST(cluster.raise(1) ==
               "bad_request the feature level is 2, and it never falls: a cluster can't return to "
               "level 1");
    cluster.install({1, 2, 3}, 2);
    BOOST_TEST(cluster.levels() == "222");
    BOOST_TEST(cluster.all_take_writes());
  });
}

BOOST_AUTO_TEST_CASE(the_earlier_word_of_a_member_that_is_down_allows_no_raise) {
  in_each_phase(2, [](UpgradedCluster& cluster, std::uint64_t) {
    cluster.found_and_install();
    const std::uint32_t down = cluster.list(1).leader.value == 3 ? 2 : 3;
    cluster.crash(down, 1, seconds{12});
    cluster.pass(milliseconds{1});
    BOOST_TEST(cluster.raise(2) ==
               "unavailable node " + std::to_string(down) +
                   " has not said that it supports feature level 2: start it, or remove it");
    cluster.pass(seconds{6});
    BOOST_TEST(cluster.all_take_writes());
    BOOST_TEST(cluster.levels() == "111");
  });
}

BOOST_AUTO_TEST_CASE(after_the_raise_an_old_program_neither_starts_nor_joins) {
  in_each_phase(2, [](UpgradedCluster& cluster, std::uint64_t) {
    cluster.found_and_install();
    BOOST_TEST(cluster.raise(2) == "ok ");
    cluster.pass(seconds{3});
    cluster.install({3}, 1);
    BOOST_TEST(cluster.list(3).is_too_old());
    BOOST_TEST(cluster.list(3).handshake.disk == 0U);
    BOOST_TEST(!cluster.takes_a_write(3));
    cluster.install({3}, 2);
    BOOST_TEST(cluster.all_take_writes());
    cluster.crash(4, 1, milliseconds{100}, sim::DiskDamage::wiped);
    cluster.pass(seconds{1});
    const MemberChange add{.verb = MemberVerb::add, .node = {4}};
    BOOST_TEST(cluster.ask(add) ==
               "bad_request node 4 supports only feature level 1, not 2: upgrade it first");
    BOOST_TEST(cluster.list(4).is_too_old());
    cluster.install({4}, 2);
    BOOST_TEST(cluster.ask(add) == "ok ");
    BOOST_TEST(cluster.list(4).feature_level == 2U);
    BOOST_TEST(cluster.levels() == "222");
  });
}

BOOST_AUTO_TEST_CASE(a_crash_during_the_raise_leaves_one_level_and_no_old_program_beyond_its_own) {
  std::map<bool, int> outcomes;
  in_each_phase(8, [&](UpgradedCluster& cluster, std::uint64_t seed) {
    Random random{seed};
    cluster.found_and_install();
    const NodeId asked = cluster.send({.verb = MemberVerb::raise, .feature_level = 2});
    cluster.pass(random.between(Duration{}, milliseconds{seed % 4 == 0 ? 150 : 5}));
    const std::uint32_t victim = seed % 3 == 0 ? asked.value : asked.value % 3 + 1;
    cluster.crash(victim, 1);
    cluster.pass(seconds{8});
    const bool has_stopped = cluster.list(victim).is_too_old();
    ++outcomes[has_stopped];
    BOOST_TEST(cluster.takes_a_write(victim) == !has_stopped);
    BOOST_TEST((has_stopped || cluster.levels() == "111"));
    const std::optional<Reply> reply = cluster.programs.desk.reply;
    cluster.install({victim}, 2);
    cluster.pass(seconds{2});
    const std::string levels = cluster.levels();
    BOOST_TEST((levels == "222" || (levels == "111" && !(reply && reply->status == Status::ok))));
    BOOST_TEST(cluster.raise(2) == "ok ");
    BOOST_TEST(cluster.levels() == "222");
    BOOST_TEST(cluster.all_take_writes());
  });
  BOOST_TEST(outcomes.size() == 2U);
}

BOOST_AUTO_TEST_CASE(the_level_stays_when_the_replica_that_raised_it_loses_its_disk_at_once) {
  in_each_phase(4, [](UpgradedCluster& cluster, std::uint64_t) {
    cluster.found_and_install();
    const NodeId asked = cluster.send({.verb = MemberVerb::raise, .feature_level = 2});
    for (int i = 0; i < 100'000 && cluster.list(asked.value).feature_level == 1; ++i) {
      cluster.pass(microseconds{20});
    }
    cluster.crash(asked.value, 2, milliseconds{100}, sim::DiskDamage::wiped);
    cluster.pass(seconds{3});
    const std::uint32_t other = asked.value % 3 + 1;
    BOOST_TEST(cluster.ask({.verb = MemberVerb::add, .node = asked}, other) == "ok ");
    BOOST_TEST(cluster.levels() == "222");
    BOOST_TEST(cluster.all_take_writes());
  });
}

BOOST_AUTO_TEST_CASE(a_later_member_learns_the_founders_addresses_from_the_list) {
  in_each_phase(2, [](UpgradedCluster& cluster, std::uint64_t seed) {
    cluster.programs.know_their_addresses = seed == 1;  // else as a cluster of 0.2.0
    cluster.pass(seconds{3});
    cluster.programs.know_their_addresses = true;
    cluster.install({1, 2, 3, 4}, 1);
    BOOST_TEST(addresses_in(cluster.list(2)) == "at1 at2 at3 ");
    BOOST_TEST(cluster.ask({.verb = MemberVerb::add, .node = {4}}) == "ok ");
    BOOST_TEST(addresses_in(cluster.list(4)) == "at1 at2 at3 at4 ");
  });
}

BOOST_AUTO_TEST_CASE(the_same_request_gets_the_same_answer_in_every_phase) {
  in_each_phase(1, [](UpgradedCluster& cluster, std::uint64_t) {
    const auto ask = [&cluster](MemberVerb verb, std::uint32_t node, std::string address = {}) {
      return cluster.ask({.verb = verb, .node = {node}, .address = std::move(address)});
    };
    cluster.pass(seconds{3});
    cluster.crash(4, 1, seconds{60});
    cluster.pass(milliseconds{1});
    BOOST_TEST(ask(MemberVerb::add, 0) ==
               "bad_request there is no node 0: nodes are numbered from 1");
    BOOST_TEST(ask(MemberVerb::add, 4, std::string(300, 'a')) ==
               "bad_request the address is too long: it may have at most 256 bytes");
    BOOST_TEST(ask(MemberVerb::add, 4) ==
               "unavailable node 4 does not answer: start it on an empty disk, with --join");
    BOOST_TEST(ask(MemberVerb::remove, 4) == "ok ");
    BOOST_TEST(ask(MemberVerb::add, 2) == "ok ");
    BOOST_TEST(ask(MemberVerb::add, 2, "moved") == "ok ");
    BOOST_TEST(addresses_in(cluster.list(3)) == "at1 moved at3 ");
    cluster.crash(3, 1, seconds{14}, sim::DiskDamage::wiped);
    cluster.pass(seconds{3});
    BOOST_TEST(ask(MemberVerb::add, 3) == "unavailable node 3 is a member, but does not answer");
    cluster.pass(seconds{4});
    BOOST_TEST(ask(MemberVerb::add, 3) == "ok ");
    BOOST_TEST(cluster.all_take_writes());
  });
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
