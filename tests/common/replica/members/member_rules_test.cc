#include "common/replica/members/member_rules.h"

#include <boost/test/unit_test.hpp>

#include "common/replica/members/pending_change.h"

namespace kv {
BOOST_AUTO_TEST_SUITE(kv_member_rules)

namespace {

using std::chrono::seconds;

MemberChange add(std::uint32_t node, std::string address = {}) {
  return {.verb = MemberVerb::add, .node = {node}, .address = std::move(address)};
}
MemberChange remove(std::uint32_t node) {
  return {.verb = MemberVerb::remove, .node = {node}};
}
MemberChange raise(FeatureLevel level) {
  return {.verb = MemberVerb::raise, .feature_level = level};
}

/// The facts for a ruling. The cluster is at feature level 2, and has nodes 1 and 3 on disks 10 and
/// 30.
struct Known {
  std::uint64_t applicant = 0;  // the applicant's disk; 0 if there is no applicant
  FeatureLevel applicant_level = 2;
  bool answers = false;
  bool answered_since = false;
  std::vector<NodeId> learners;
  std::vector<Announcement> members;
  std::size_t members_max = 3;
  bool has_log = true;
};

/// Returns the ruling as text: the step, followed by the reason or the next member list.
std::string ruled(const MemberChange& change, const Known& known) {
  ChangeFacts facts{.list = {.members = {{{1}, 10, "a"}, {{3}, 30, "c"}}, .feature_level = 2},
                    .learners = known.learners,
                    .replies = {.members = known.members},
                    .answers = known.answers || known.answered_since,
                    .answered_since = known.answered_since,
                    .members_max = known.members_max,
                    .has_log = known.has_log};
  if (known.applicant != 0) {
    facts.replies.applicant = {change.node, known.applicant, known.applicant_level, "own"};
  }
  const Ruling ruling = rule_on(change, facts);
  const char* const steps[] = {"done",    "refuse", "wait",   "admit", "replace",
                               "promote", "move",   "remove", "raise"};
  std::string text = steps[static_cast<std::size_t>(ruling.step)];
  for (const DiskOfMember& each : ruling.next.members) {
    text += " " + std::to_string(each.node.value) + "=" + std::to_string(each.disk) + each.address;
  }
  if (!ruling.next.members.empty()) {
    text += " level " + std::to_string(ruling.next.feature_level);
  }
  return ruling.why.message.empty() ? text : text + ": " + ruling.why.message;
}

struct RuleCase {
  MemberChange change;
  Known known;
  const char* ruling;
};

void check_cases(const std::vector<RuleCase>& cases) {
  for (const RuleCase& each : cases) {
    BOOST_TEST(ruled(each.change, each.known) == each.ruling);
  }
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_next_step_of_adding_a_node_depends_on_the_state_of_that_node) {
  check_cases({
      {add(2), {}, "wait: node 2 does not answer: start it on an empty disk, with --join"},
      {add(2, "b"), {.applicant = 20}, "admit 1=10a 2=20b 3=30c level 2"},
      {add(2), {.applicant = 20}, "admit 1=10a 2=20own 3=30c level 2"},
      {add(2),
       {.members_max = 2},
       "refuse: node 2 can't be added, because a cluster has at most 2 members: remove a "
       "member first"},
      {add(2),
       {.applicant = 20, .applicant_level = 1},
       "refuse: node 2 supports only feature level 1, not 2: upgrade it first"},
      {add(3, "d"), {.applicant = 33, .members_max = 2}, "replace 1=10a 3=33d level 2"},
      {add(3),
       {.applicant = 33, .applicant_level = 1},
       "refuse: node 3 supports only feature level 1, not 2: upgrade it first"},
      {add(3),
       {.applicant = 33, .answers = true},
       "wait: node 3 still answers on its old disk: stop it, or remove it first"},
      {add(3), {.applicant = 33, .learners = {{3}}}, "replace 1=10a 3=33own level 2"},
      {add(3), {.applicant = 30, .learners = {{3}}}, "promote 1=10a 3=30c level 2"},
      {add(3), {.applicant = 30}, "wait: node 3 has not caught up yet"},
      {add(3), {.applicant = 30, .has_log = false}, "replace 1=10a 3=30own level 2"},
      {add(3),
       {.applicant = 30, .answered_since = true, .has_log = false},
       "wait: node 3 has not caught up yet"},
      {add(3), {.answers = true}, "wait: node 3 is a member, but does not answer"},
      {add(3, "d"), {}, "wait: node 3 is a member, but does not answer"},
      {add(3, "d"), {.answered_since = true}, "move 1=10a 3=30d level 2"},
      {add(3, "c"), {.answered_since = true}, "done"},
      {add(3), {.answered_since = true}, "done"},
  });
}

BOOST_AUTO_TEST_CASE(a_removal_is_refused_only_if_it_would_leave_no_voter) {
  check_cases({
      {remove(2), {}, "done"},
      {remove(1), {}, "remove 3=30c level 2"},
      {remove(3), {.learners = {{3}}}, "remove 1=10a level 2"},
      {remove(1),
       {.learners = {{3}}},
       "refuse: the last member with a vote can't leave the cluster: add another member first"},
  });
}

BOOST_AUTO_TEST_CASE(raising_the_feature_level_needs_the_support_of_every_member) {
  const char* const unheard =
      "wait: node 3 has not said that it supports feature level 3: start it, or remove it";
  check_cases({
      {raise(2), {}, "done"},
      {raise(1),
       {},
       "refuse: the feature level is 2, and it never falls: a cluster can't return to level 1"},
      {raise(3), {.members = {{{1}, 10, 3}, {{3}, 30, 4}}}, "raise 1=10a 3=30c level 3"},
      {raise(3), {.members = {{{1}, 10, 3}}}, unheard},
      {raise(3), {.members = {{{1}, 10, 3}, {{3}, 33, 3}}}, unheard},
      {raise(3), {.learners = {{3}}, .members = {{{1}, 10, 3}}}, unheard},
      {raise(3),
       {.members = {{{3}, 30, 2}}},
       "refuse: node 3 supports only feature level 2, not 3: upgrade it first"},
  });
}

BOOST_AUTO_TEST_CASE(
    a_member_change_is_refused_at_once_if_it_is_malformed_or_another_change_is_pending) {
  PendingChange pending;
  std::vector<Answer> answers;
  for (const MemberChange& change : {add(0), remove(0), raise(0), add(2, std::string(257, 'a'))}) {
    BOOST_TEST(!pending.ask({}, seconds{1}, {1}, change, answers));
    BOOST_TEST((answers.back().reply.status == Status::bad_request));
  }
  BOOST_TEST(pending.ask({}, seconds{1}, {1}, add(2), answers));
  BOOST_TEST(!pending.ask({}, seconds{1}, {2}, add(3), answers));
  BOOST_TEST((answers.back().reply.reason == FailureReason::another_change_runs));
}

// Up to askers_max requests wait for the change together. One more request is refused at once.
BOOST_AUTO_TEST_CASE(requests_for_the_same_member_change_share_one_answer) {
  PendingChange pending;
  std::vector<Answer> answers;
  for (std::uint64_t id = 0; id <= PendingChange::askers_max; ++id) {
    pending.ask({}, seconds{1}, {id}, add(2), answers);
  }
  BOOST_TEST(answers.size() == 1U);
  BOOST_TEST((pending.undecided() == Status::unavailable));
  pending.begin();
  BOOST_TEST((pending.undecided() == Status::unknown));
  pending.end(Status::ok, {}, answers);
  BOOST_TEST(answers.size() == PendingChange::askers_max + 1);
  BOOST_TEST(pending.invited().empty());
}

// The joining node reports its log index repeatedly (`there`). It has caught up if it has reached
// the index that this replica had (`here`) at the previous report.
BOOST_AUTO_TEST_CASE(a_joining_node_counts_as_caught_up_when_it_is_at_most_one_report_behind) {
  Announcements applicants;
  const auto caught_up = [&](std::uint64_t disk, std::uint64_t there, std::uint64_t here) {
    applicants.hear({.node = {9}, .disk = disk});
    applicants.on_progress({9}, disk, there, here);
    return applicants.of({}, {9})->caught_up;
  };
  BOOST_TEST(!caught_up(5, 0, 0));  // the first report says nothing about the applicant's speed
  BOOST_TEST(caught_up(5, 0, 900));
  BOOST_TEST(!caught_up(5, 899, 2000));
  BOOST_TEST(caught_up(5, 2000, 3000));
  BOOST_TEST(!caught_up(6, 4000, 4000));  // progress is tracked anew for a different disk
  BOOST_TEST(applicants.of(Instant{Announcements::timeout}, {9}) == nullptr);
}

BOOST_AUTO_TEST_CASE(a_full_announcement_table_forgets_the_node_that_has_been_silent_longest) {
  Announcements applicants;
  for (std::uint32_t node = 1; node <= Announcements::nodes_max + 1; ++node) {
    applicants.hear({.node = {node}, .disk = node, .heard = Instant{seconds{node}}});
  }
  BOOST_TEST(applicants.last_of({1}, 1) == nullptr);
  BOOST_TEST(applicants.last_of({2}, 2) != nullptr);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv
