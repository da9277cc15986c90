#include "common/replica/members/disk_identity.h"

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "common/core/check.h"
#include "common/core/random.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_disk_identity)

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// A simulated replica that has only a DiskIdentity, its durable notes and its log.
struct FakeMachine final : IdentityOutput {
  struct Mail {
    NodeId from;
    NodeId to;
    Handshake handshake;
  };

  FakeMachine(NodeId its_node, std::deque<Mail>& its_mail) : node(its_node), mail(its_mail) {}

  void record(const DiskNote& note) override { notes.push_back(note); }
  void send(NodeId to, const Handshake& handshake) override {
    mail.push_back({node, to, handshake});
  }
  void log_event(Level, std::string_view fields) override { log += std::string{fields} + "\n"; }

  bool said(const std::string& words) const { return log.contains(words); }

  NodeId node;
  std::deque<Mail>& mail;
  std::vector<DiskNote> notes;
  std::unique_ptr<DiskIdentity> identity;
  std::string log;
};

/// Several simulated replicas. Messages between them arrive without delay.
class FakeMachines {
 public:
  explicit FakeMachines(DiskIdentity::Options options = {}) : options_(options) {}

  void start(std::uint32_t node, std::vector<NodeId> founders, const DisksOfCluster& list = {}) {
    auto& machine = machines_[node];
    if (!machine) {
      machine = std::make_unique<FakeMachine>(NodeId{node}, mail_);
    }
    machine->identity = std::make_unique<DiskIdentity>(NodeId{node}, std::move(founders), options_);
    for (const DiskNote& note : machine->notes) {
      machine->identity->recover(note);
    }
    machine->identity->start(now_, ++last_disk_, list, *machine);
  }
  void stop(std::uint32_t node) { machines_.at(node)->identity.reset(); }
  void wipe(std::uint32_t node) {
    stop(node);
    machines_.at(node)->notes.clear();
  }
  /// Simulates a new connection between two replicas: each sends the other its handshake.
  void connect(std::uint32_t one, std::uint32_t other) {
    mail_.push_back({{one}, {other}, at(one).handshake()});
    mail_.push_back({{other}, {one}, at(other).handshake()});
  }
  void run(Duration span) {
    for (const Instant end = now_ + span; now_ < end; now_ += milliseconds{10}) {
      for (auto& [node, machine] : machines_) {
        if (machine->identity && machine->identity->wake_at() <= now_) {
          machine->identity->tick(now_, *machine);
        }
      }
      while (!mail_.empty()) {
        const FakeMachine::Mail mail = std::move(mail_.front());
        mail_.pop_front();
        const auto to = machines_.find(mail.to.value);
        if (to != machines_.end() && to->second->identity) {
          to->second->identity->on_handshake(now_, mail.from, mail.handshake, *to->second);
        }
      }
    }
  }
  void learn(std::uint32_t node, const DisksOfCluster& list) {
    at(node).learn(list, *machines_.at(node));
  }

  DiskIdentity& at(std::uint32_t node) { return *machines_.at(node)->identity; }
  FakeMachine& machine(std::uint32_t node) { return *machines_.at(node); }
  void write(std::uint32_t node) { at(node).on_write(now_); }
  bool may_vote(std::uint32_t node) { return at(node).may_vote(); }
  DisksOfCluster list_of(std::uint64_t version, const std::vector<std::uint32_t>& nodes) {
    DisksOfCluster list{.cluster = 77, .version = version, .members = {}};
    for (const std::uint32_t node : nodes) {
      list.members.push_back({.node = {node}, .disk = at(node).disk(), .address = {}});
    }
    return list;
  }

 private:
  DiskIdentity::Options options_;
  std::deque<FakeMachine::Mail> mail_;
  std::map<std::uint32_t, std::unique_ptr<FakeMachine>> machines_;
  std::uint64_t last_disk_ = 100;
  Instant now_{seconds{1}};
};

const std::vector<NodeId> one{{1}};
const std::vector<NodeId> three{{1}, {2}, {3}};
const std::vector<NodeId> five{{1}, {2}, {3}, {4}, {5}};

}  // namespace

// The founders are the first members of a new cluster. Each may vote after a majority of the others
// has recorded its disk ID.
BOOST_AUTO_TEST_CASE(a_founder_needs_a_majority_of_the_other_founders_before_it_may_vote) {
  FakeMachines machines;
  for (std::uint32_t node = 1; node <= 3; ++node) {
    machines.start(node, five);
  }
  machines.run(seconds{2});
  BOOST_TEST(!machines.may_vote(1));  // two of the four other founders are not a majority
  machines.start(4, five);
  machines.run(seconds{2});
  for (std::uint32_t node = 1; node <= 4; ++node) {
    BOOST_TEST(machines.may_vote(node));
  }
}

BOOST_AUTO_TEST_CASE(the_all_founders_option_delays_voting_until_every_founder_has_started) {
  FakeMachines machines{{.all_founders = true}};
  machines.start(1, three);
  machines.start(2, three);
  machines.run(seconds{2});
  BOOST_TEST(!machines.may_vote(1));
  machines.start(3, three);
  machines.run(seconds{2});
  BOOST_TEST(machines.may_vote(1));
}

// Node 1 starts as a founder (a first member of a new cluster). Nodes 2 and 3 are started with
// --join by mistake, so node 1 may not vote. Then both are wiped and restarted as founders, and all
// three may vote.
BOOST_AUTO_TEST_CASE(a_founder_keeps_waiting_for_peers_that_were_started_with_join) {
  FakeMachines machines;
  machines.start(1, three);
  machines.start(2, {{1}, {3}});
  machines.start(3, {{1}, {2}});
  machines.run(seconds{2});
  BOOST_TEST((machines.at(1).state() == DiskMemberState::founding));
  BOOST_TEST(machines.at(2).first_disk_of({1}) == 0U);
  for (const std::uint32_t node : {2U, 3U}) {
    BOOST_TEST(!machines.may_vote(1));
    machines.wipe(node);
    machines.start(node, three);
    machines.run(seconds{2});
  }
  BOOST_TEST((machines.may_vote(1) && machines.may_vote(2) && machines.may_vote(3)));
}

// Node 3 becomes a member with the record of node 2's lost disk. The cluster has not begun, so node
// 1 must not conclude that the cluster refuses its disk.
BOOST_AUTO_TEST_CASE(with_all_founders_a_member_without_a_list_does_not_end_the_founding) {
  FakeMachines machines{{.all_founders = true}};
  machines.start(2, three);
  machines.start(3, three);
  machines.run(seconds{2});
  machines.wipe(2);
  machines.start(2, {{1}, {3}});
  machines.start(1, three);
  machines.run(seconds{2});
  BOOST_TEST(machines.may_vote(3));
  machines.connect(1, 3);
  machines.run(seconds{2});
  BOOST_TEST((machines.at(1).state() == DiskMemberState::founding));
}

BOOST_AUTO_TEST_CASE(a_founder_that_starts_late_records_the_disk_ids_of_the_existing_members) {
  FakeMachines machines;
  for (std::uint32_t node = 1; node <= 4; ++node) {
    machines.start(node, five);
  }
  machines.run(seconds{2});
  machines.start(5, five);
  machines.run(seconds{2});
  machines.start(5, five);
  BOOST_TEST(machines.may_vote(5));
  for (std::uint32_t node = 1; node <= 4; ++node) {
    BOOST_TEST(machines.at(5).first_disk_of({node}) == machines.at(node).disk());
  }
}

BOOST_AUTO_TEST_CASE(a_founder_that_lost_its_disk_is_still_refused_after_a_restart) {
  FakeMachines machines;
  for (std::uint32_t node = 1; node <= 3; ++node) {
    machines.start(node, three);
  }
  machines.run(seconds{1});
  machines.wipe(1);
  machines.start(1, three);
  machines.run(seconds{1});
  BOOST_TEST(machines.machine(1).said("event=refused"));
  machines.stop(2);
  machines.stop(3);
  machines.start(1, three);
  machines.run(seconds{1});
  BOOST_TEST(!machines.may_vote(1));
  BOOST_TEST((machines.at(1).state() == DiskMemberState::waiting));
}

// Node 1 founds a cluster alone, and nodes 2 and 3 join. Node 1 then loses its disk and restarts
// with its old flags. Node 3 contacts it in time, so node 1 learns that the cluster exists.
BOOST_AUTO_TEST_CASE(a_wiped_founder_does_not_start_a_second_cluster) {
  FakeMachines machines;
  machines.start(1, one);
  machines.run(seconds{1});
  BOOST_TEST(machines.may_vote(1));
  machines.start(2, one);
  machines.start(3, one);
  const DisksOfCluster list = machines.list_of(2, {1, 2, 3});
  for (std::uint32_t node = 1; node <= 3; ++node) {
    machines.learn(node, list);
    BOOST_TEST(machines.may_vote(node));
  }
  machines.wipe(1);
  machines.start(1, one);
  machines.connect(3, 1);  // node 1 does not know where node 3 is
  machines.run(seconds{1});
  BOOST_TEST(!machines.may_vote(1));
  machines.start(1, one);
  machines.run(seconds{1});
  BOOST_TEST(!machines.may_vote(1));  // the refusal is durable, so it survives the restart
}

// Node 3 has no member list yet. It gets a list that removes it, first from a sender with an
// unknown disk ID, and then from the real node 1.
BOOST_AUTO_TEST_CASE(a_founder_ignores_a_removal_from_an_unknown_sender) {
  FakeMachines machines;
  for (std::uint32_t node = 1; node <= 3; ++node) {
    machines.start(node, three);
  }
  machines.run(seconds{1});
  const DisksOfCluster list = machines.list_of(1, {1, 2});
  Handshake stranger{.disk = 99, .state = DiskMemberState::member, .list = list};
  machines.at(3).on_handshake({}, {1}, stranger, machines.machine(3));
  // The sender's disk is unknown, so the sender may be node 1 of another cluster, and is ignored.
  BOOST_TEST(machines.may_vote(3));
  machines.learn(1, list);
  machines.connect(1, 3);
  machines.run(milliseconds{10});
  BOOST_TEST(!machines.may_vote(3));
  BOOST_TEST(machines.machine(3).said("event=removed"));
}

// disown() gives the outdated disk a new ID. The replica may vote again once a member list has that
// ID.
BOOST_AUTO_TEST_CASE(a_replica_with_an_outdated_disk_must_be_added_again_before_it_votes) {
  FakeMachines machines;
  machines.start(1, one);
  machines.run(seconds{1});
  const DisksOfCluster first = machines.list_of(1, {1});
  machines.learn(1, first);
  machines.at(1).disown(5, "an older copy", machines.machine(1));
  BOOST_TEST(!machines.may_vote(1));
  machines.start(1, one, first);
  machines.run(seconds{1});
  BOOST_TEST(!machines.may_vote(1));
  BOOST_TEST(machines.at(1).disk() == 5U);
  machines.learn(1, machines.list_of(2, {1}));
  BOOST_TEST(machines.may_vote(1));
  BOOST_TEST(machines.at(1).since() == 2U);
}

// Node 4 first hears from node 1 that the new list names it. That is not enough: the list must be
// in node 4's own state.
BOOST_AUTO_TEST_CASE(a_new_node_may_not_vote_until_it_has_stored_the_new_member_list) {
  FakeMachines machines;
  for (std::uint32_t node = 1; node <= 3; ++node) {
    machines.start(node, three);
  }
  machines.run(seconds{1});
  machines.start(4, three);
  machines.run(seconds{1});
  BOOST_TEST(!machines.may_vote(4));
  const DisksOfCluster list = machines.list_of(1, {1, 2, 3, 4});
  machines.learn(1, list);
  machines.connect(1, 4);
  machines.run(seconds{1});
  BOOST_TEST(machines.at(4).is_expected());
  BOOST_TEST(!machines.may_vote(4));
  machines.learn(4, list);
  BOOST_TEST(machines.may_vote(4));
}

BOOST_AUTO_TEST_CASE(
    a_member_that_missed_its_removal_stops_voting_when_it_receives_the_newer_member_list) {
  FakeMachines machines;
  for (std::uint32_t node = 1; node <= 3; ++node) {
    machines.start(node, three);
  }
  machines.run(seconds{1});
  const DisksOfCluster before = machines.list_of(1, {1, 2, 3});
  for (std::uint32_t node = 1; node <= 3; ++node) {
    machines.learn(node, before);
  }
  const DisksOfCluster after = machines.list_of(2, {1, 2});
  machines.learn(1, after);
  machines.connect(1, 3);
  machines.run(seconds{1});
  BOOST_TEST(!machines.may_vote(3));
  BOOST_TEST(machines.machine(3).said("event=removed"));
  // Node 3 has kept the newer member list, so it knows which nodes to contact.
  BOOST_TEST(machines.at(3).newest_list().version == 2U);
}

BOOST_AUTO_TEST_CASE(a_member_list_from_another_cluster_is_ignored) {
  FakeMachines machines;
  machines.start(1, three);
  machines.start(2, three);
  machines.start(3, three);
  machines.run(seconds{1});
  machines.learn(1, machines.list_of(1, {1, 2, 3}));
  const Handshake stranger{.disk = 9,
                           .state = DiskMemberState::member,
                           .asks = true,
                           .list = {.cluster = 99, .version = 50, .members = {{{1}, 9, {}}}}};
  machines.at(1).on_handshake(Instant{seconds{5}}, {2}, stranger, machines.machine(1));
  BOOST_TEST(machines.may_vote(1));
  BOOST_TEST(machines.at(1).newest_list().cluster == 77U);
}

BOOST_AUTO_TEST_CASE(two_replicas_refuse_each_other_unless_they_can_belong_to_the_same_cluster) {
  const DisksOfCluster list{.cluster = 7, .version = 1, .members = {{{1}, 11, {}}, {{2}, 0, {}}}};
  const Handshake member{.disk = 11, .state = DiskMemberState::member, .list = list};
  const auto refused = [&](NodeId other, const Handshake& theirs) {
    const bool is_refused = refusal_between({1}, member, other, theirs).has_value();
    BOOST_TEST(is_refused == refusal_between(other, theirs, {1}, member).has_value());
    return is_refused;
  };
  // Without a disk ID, there is nothing to compare.
  BOOST_TEST(!refused({3}, {.disk = 0}));
  BOOST_TEST(!refused({3}, {.disk = 5, .state = DiskMemberState::member, .list = list}));
  BOOST_TEST(!refused({3}, {.disk = 5, .state = DiskMemberState::waiting}));
  BOOST_TEST(!refused({2}, {.disk = 5, .state = DiskMemberState::founding}));  // a late founder
  BOOST_TEST(refused({1}, {.disk = 5, .state = DiskMemberState::founding}));
  BOOST_TEST(refused({3}, {.disk = 5, .state = DiskMemberState::founding}));
  BOOST_TEST(refused({2}, {.disk = 5, .list = {.cluster = 8, .version = 1, .members = {}}}));
}

/// Five founders restart at random, and one of them may lose its disk repeatedly. No operator adds
/// the new disk to the cluster. So each node must only ever vote with one disk ID.
BOOST_AUTO_TEST_CASE(a_node_never_votes_with_a_second_disk_after_it_has_lost_its_first_disk) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Random random{seed};
    FakeMachines machines;
    std::map<std::uint32_t, std::uint64_t> spoke;
    for (std::uint32_t node = 1; node <= 5; ++node) {
      machines.start(node, five);
    }
    std::uint32_t lost = 0;
    for (int step = 0; step < 30; ++step) {
      machines.run(milliseconds{random.below(300)});
      const auto node = static_cast<std::uint32_t>(1 + random.below(5));
      const bool may_lose = lost == 0 || lost == node;
      if (may_lose && random.chance(0.3)) {
        machines.wipe(node);
        lost = node;
      }
      machines.start(node, five);
      for (std::uint32_t each = 1; each <= 5; ++each) {
        if (machines.may_vote(each)) {
          const auto [known, first] = spoke.try_emplace(each, machines.at(each).disk());
          BOOST_REQUIRE(known->second == machines.at(each).disk());
        }
      }
    }
  }
}

// --- older copies --------------------------------------------------------------------------------

namespace {

/// Three members that check at each start whether their disk is an older copy.
struct Compared : FakeMachines {
  Compared()
      : FakeMachines{{.silent_at_start = milliseconds{400}, .mark_after = milliseconds{500}}} {
    for (std::uint32_t node = 1; node <= 3; ++node) {
      start(node, three);
    }
    run(seconds{1});
    list = list_of(1, {1, 2, 3});
    for (std::uint32_t node = 1; node <= 3; ++node) {
      learn(node, list);
    }
  }
  /// Restarts the node `times` times. After each start, the other members have time to answer.
  void restart(std::uint32_t node, std::size_t times = 1) {
    for (std::size_t i = 0; i < times; ++i) {
      machine(node).notes = at(node).notes();  // compact the notes, as a snapshot does
      start(node, three, list);
      run(milliseconds{10});
    }
  }
  DisksOfCluster list;
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(a_restarted_member_may_vote_as_soon_as_all_other_members_have_answered,
                        Compared) {
  start(1, three, list);
  BOOST_TEST(!may_vote(1));
  run(milliseconds{20});
  BOOST_TEST(may_vote(1));
}

BOOST_FIXTURE_TEST_CASE(a_restarted_member_may_vote_after_a_timeout_if_another_member_is_down,
                        Compared) {
  stop(3);
  start(1, three, list);
  run(milliseconds{300});
  BOOST_TEST(!may_vote(1));
  run(milliseconds{200});
  BOOST_TEST(may_vote(1));
}

// Node 1's disk is copied, and node 1 restarts once. Then it starts from the copy. Node 3 remembers
// the restart that the copy lacks.
BOOST_FIXTURE_TEST_CASE(a_member_detects_that_a_peer_runs_on_an_older_disk_copy, Compared) {
  const std::vector<DiskNote> copy = machine(1).notes;
  start(1, three, list);
  run(milliseconds{20});
  stop(2);
  stop(3);
  // Node 3 recovers the latest start of node 1 from its own disk.
  start(3, three, list);
  machine(1).notes = copy;
  start(1, three, list);
  run(milliseconds{20});
  BOOST_TEST(at(1).is_older_copy());
  BOOST_TEST(!may_vote(1));
  at(1).disown(9, {}, machine(1));
  BOOST_TEST(!at(1).is_older_copy());
  run(seconds{1});
  BOOST_TEST(!may_vote(1));
}

BOOST_FIXTURE_TEST_CASE(an_older_disk_copy_is_detected_even_by_a_member_that_comes_back_later,
                        Compared) {
  const std::vector<DiskNote> copy = machine(1).notes;
  start(1, three, list);
  run(milliseconds{20});
  stop(2);
  stop(3);
  machine(1).notes = copy;
  start(1, three, list);
  run(seconds{1});
  BOOST_TEST(may_vote(1));  // the members that could detect the copy are down
  start(2, three, list);
  connect(1, 2);
  run(milliseconds{20});
  BOOST_TEST(at(1).is_older_copy());
}

// Node 1 restarts from an older copy many times while the other members are down. Node 3 returns,
// and still detects the copy.
BOOST_AUTO_TEST_CASE(many_restarts_do_not_hide_an_older_disk_copy) {
  for (const std::size_t starts : {std::size_t{1}, std::size_t{20}, StartHistory::starts_max + 9}) {
    Compared machines;
    const std::vector<DiskNote> copy = machines.machine(1).notes;
    machines.restart(1);
    machines.stop(3);
    machines.stop(2);
    machines.machine(1).notes = copy;
    machines.start(1, three, machines.list);
    machines.restart(1, starts);
    BOOST_TEST(!machines.at(1).is_older_copy());
    machines.start(3, three, machines.list);
    machines.connect(1, 3);
    machines.run(milliseconds{20});
    BOOST_TEST(machines.at(1).is_older_copy());
  }
}

// While node 3 is down, node 1 restarts more often than its history of starts can hold.
BOOST_FIXTURE_TEST_CASE(many_restarts_do_not_make_a_good_disk_look_like_an_older_copy, Compared) {
  restart(1, 3);
  stop(3);
  restart(1, StartHistory::starts_max + 9);
  stop(2);
  restart(1, 2);
  start(2, three, list);
  start(3, three, list);
  restart(1);
  BOOST_TEST(may_vote(1));
  BOOST_TEST(!at(1).is_older_copy());
  BOOST_TEST((machine(1).notes.back().history == StartHistory{}));
}

// The disk is copied while node 1 runs. Node 1 then writes once more, and restarts from the copy.
BOOST_FIXTURE_TEST_CASE(a_disk_copy_that_lacks_later_writes_is_detected, Compared) {
  restart(1);
  write(1);
  run(seconds{1});
  const std::vector<DiskNote> copy = machine(1).notes;
  write(1);
  run(seconds{1});
  BOOST_TEST(!at(1).is_older_copy());
  machine(1).notes = copy;
  start(1, three, list);
  run(milliseconds{20});
  BOOST_TEST(at(1).is_older_copy());
}

BOOST_FIXTURE_TEST_CASE(a_disk_copy_taken_before_the_node_became_a_member_is_detected, Compared) {
  start(4, three);
  const std::vector<DiskNote> copy = machine(4).notes;
  const DisksOfCluster next = list_of(2, {1, 2, 3, 4});
  learn(1, next);
  start(4, three, next);
  run(milliseconds{20});
  machine(4).notes = copy;
  start(4, three);
  run(milliseconds{20});
  BOOST_TEST(at(4).is_older_copy());
}

// Node 1 starts and contacts node 2. It crashes before the record of this start is durable.
BOOST_FIXTURE_TEST_CASE(a_crash_during_startup_does_not_make_the_disk_look_like_an_older_copy,
                        Compared) {
  const std::vector<DiskNote> before = machine(1).notes;
  start(1, three, list);
  at(2).on_handshake({}, {1}, at(1).handshake(),
                     // The host sends this handshake when it connects, without waiting for
                     // the start to be durable.
                     machine(2));
  machine(1).notes = before;
  start(1, three, list);
  run(milliseconds{20});
  BOOST_TEST(may_vote(1));
}

BOOST_FIXTURE_TEST_CASE(a_replacement_disk_is_not_mistaken_for_an_older_copy_of_the_lost_disk,
                        Compared) {
  start(1, three, list);
  run(milliseconds{20});
  wipe(1);
  start(1, three);
  run(seconds{1});
  BOOST_TEST(!may_vote(1));
  const DisksOfCluster next = list_of(2, {1, 2, 3});
  for (std::uint32_t node = 1; node <= 3; ++node) {
    learn(node, next);
  }
  start(1, three, next);
  run(milliseconds{20});
  BOOST_TEST(may_vote(1));
}

// Version 5 of the member list removes node 3. The node restarts with an older list that still
// names it. Only version 6, which adds it again, lets it vote.
BOOST_AUTO_TEST_CASE(a_restart_does_not_give_a_removed_member_its_vote_back) {
  FakeMachines machines;
  for (std::uint32_t node = 1; node <= 3; ++node) {
    machines.start(node, three);
  }
  machines.run(seconds{2});
  const DisksOfCluster before = machines.list_of(1, {1, 2, 3});
  machines.learn(3, before);
  machines.learn(1, machines.list_of(5, {1, 2}));
  machines.connect(1, 3);
  machines.run(seconds{1});
  BOOST_REQUIRE(!machines.may_vote(3));
  machines.start(3, three, before);
  BOOST_TEST(!machines.may_vote(3));
  // Node 3 replays an old member list from before its removal, which must not restore its vote.
  machines.learn(3, machines.list_of(4, {1, 2, 3}));
  BOOST_TEST(!machines.may_vote(3));
  machines.learn(3, machines.list_of(6, {1, 2, 3}));
  BOOST_TEST(machines.may_vote(3));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv
