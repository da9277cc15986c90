// Tests rule 6 of Raft: which refusals of an append prove that a follower has lost entries. In all
// scripts n0 leads, and n2 follows.
#include <fmt/format.h>

#include <boost/test/unit_test.hpp>

#include "tests/tools/judge/raft_script.h"

namespace kv::judge {
BOOST_AUTO_TEST_SUITE(tools_judge_raft_refusals)

BOOST_FIXTURE_TEST_CASE(a_follower_that_truncates_for_a_late_append_is_reported, RaftScript) {
  elect(0, 1);
  const std::uint64_t late = print(0, 2, append(1, {}, {1}));
  copy(0, 2, 1, {}, {1, 1});
  trace.on_delivered(late);
  send(2, 0, accept(late, 1));
  refuse(append(1, {1, 2}, {1}));
  BOOST_TEST(found() ==
             "Broken rule 6: n2 refused n0's append_entries after index 2 in term 1 at 0.010 s, "
             "although it had acknowledged index 2 at 0.007 s. Only a conflict may truncate a log "
             "(Raft 5.3).");
}

BOOST_FIXTURE_TEST_CASE(a_refused_heartbeat_counts_also_without_ids, RaftScript) {
  elect(0, 1);
  send(0, 2, append(1, {}, {1, 1}));
  send(2, 0, R"("type":"append_entries_res","term":1,"success":true,"next_index":3)");
  send(0, 2, append(1, {1, 2}));
  send(2, 0, R"("type":"append_entries_res","term":1,"success":false)");
  BOOST_TEST(found().starts_with("Broken rule 6"));
}

BOOST_FIXTURE_TEST_CASE(heartbeats_and_answers_to_forwarded_requests_hide_no_refusal, RaftScript) {
  give_n2_a_log();
  send(0, 2, R"("type":"heartbeat","term":1,"leader":"n0")");
  send(0, 2, R"("type":"forwarded","in_reply_to":9,"answer":{"value":3})");
  refuse(append(1, {1, 2}));
  BOOST_TEST(found().starts_with("Broken rule 6"));
}

BOOST_FIXTURE_TEST_CASE(an_append_that_overtakes_another_may_be_refused, RaftScript) {
  give_n2_a_log();
  print(0, 2, append(1, {1, 2}, {1}));
  refuse(append(1, {1, 3}, {1}));
  BOOST_TEST(found() == "");
  refuse(append(1, {1, 2}, {1}));
  BOOST_TEST(found().starts_with("Broken rule 6"));
}

BOOST_FIXTURE_TEST_CASE(an_append_after_an_entry_below_the_highest_may_be_refused, RaftScript) {
  give_n2_a_log();
  refuse(append(1, {1, 1}, {1}));
  BOOST_TEST(found() == "");
}

// A thread has handled the second append first, and prints its refusal last.
BOOST_FIXTURE_TEST_CASE(an_append_that_came_before_the_acknowledgement_may_be_refused, RaftScript) {
  elect(0, 1);
  const std::uint64_t first = send(0, 2, append(1, {}, {1, 1}));
  const std::uint64_t second = send(0, 2, append(1, {1, 2}, {1}));
  send(2, 0, accept(first, 1));
  send(2, 0, accept(second, 1, /*succeeds=*/false));
  BOOST_TEST(found() == "");
}

BOOST_FIXTURE_TEST_CASE(the_reply_to_a_heartbeat_acknowledges_no_entry, RaftScript) {
  elect(0, 1);
  copy(0, 2, 1, {1, 2}, {});
  refuse(append(1, {1, 2}, {1}));
  BOOST_TEST(found() == "");
}

BOOST_AUTO_TEST_CASE(a_follower_may_take_only_some_entries_and_say_so) {
  for (const char* const part :
       {R"(,"matchIndex":1)", R"(,"next_index":2)", R"(,"ack":1)", R"(,"last_log_index":1)"}) {
    RaftScript script;
    script.elect(0, 1);
    script.send(2, 0,
                RaftScript::accept(script.send(0, 2, script.append(1, {}, {1, 1})), 1) + part);
    script.refuse(script.append(1, {1, 2}, {1}));
    BOOST_TEST(script.found() == "", part);
  }
}

BOOST_FIXTURE_TEST_CASE(an_append_with_another_previous_term_may_be_refused, RaftScript) {
  give_n2_a_log();
  refuse(append(1, {0, 2}));
  BOOST_TEST(found() == "");
}

BOOST_FIXTURE_TEST_CASE(a_refusal_with_a_higher_term_or_without_a_term_is_right, RaftScript) {
  give_n2_a_log();
  send(
      2, 0,
      fmt::format(R"("type":"x","in_reply_to":{},"success":false)", send(0, 2, append(1, {1, 2}))));
  BOOST_TEST(found() == "");
  send(2, 0, accept(send(0, 2, append(1, {1, 2})), 2, /*succeeds=*/false));
  BOOST_TEST(found() == "");
}

BOOST_FIXTURE_TEST_CASE(a_refusal_may_echo_the_term_and_have_its_own_in_another_field, RaftScript) {
  give_n2_a_log();
  refuse(append(1, {1, 2}), R"(,"ownTerm":2)");
  BOOST_TEST(found() == "");
}

BOOST_FIXTURE_TEST_CASE(a_node_that_has_heard_of_a_higher_term_may_refuse_with_an_echo,
                        RaftScript) {
  give_n2_a_log();
  const std::uint64_t heartbeat = send(0, 2, append(1, {1, 2}));
  send(1, 2, ask(2, {1, 2}));
  send(2, 0, accept(heartbeat, 1, /*succeeds=*/false));
  BOOST_TEST(found() == "");
}

BOOST_AUTO_TEST_CASE(a_candidate_may_refuse_with_an_echo_even_if_it_prints_its_campaign_late) {
  for (const std::uint64_t delay_ms : {0U, 200U, 300U}) {
    RaftScript script;
    script.give_n2_a_log();
    script.refuse(script.append(1, {1, 2}));
    script.count += delay_ms;
    script.print(2, 1, script.ask(2, {1, 2}));
    BOOST_TEST(script.found().empty() == (delay_ms < 250), delay_ms);
  }
}

BOOST_FIXTURE_TEST_CASE(a_restarted_node_may_refuse, RaftScript) {
  give_n2_a_log();
  trace.on_started({3});
  refuse(append(1, {1, 2}));
  BOOST_TEST(found() == "");
}

// Another leader may have replaced the entry between the two terms of n0.
BOOST_FIXTURE_TEST_CASE(an_acknowledgement_counts_only_for_its_leader_and_term, RaftScript) {
  give_n2_a_log();
  elect(0, 3, {1, 2});
  send(2, 0, accept(send(0, 2, append(3, {1, 2})), 3, /*succeeds=*/false));
  elect(1, 4, {1, 2});
  send(2, 1, accept(send(1, 2, append(4, {1, 2})), 4, /*succeeds=*/false));
  BOOST_TEST(found() == "");
}

BOOST_AUTO_TEST_CASE(a_follower_may_refuse_an_append_that_begins_inside_its_snapshot) {
  for (const char* const snapshot :
       {R"("type":"install_snapshot","term":1,"last_included_index":9)",
        R"("type":"state","term":1,"data":"AAEC")",
        R"("type":"fetched","in_reply_to":99,"term":1,"store":{})",
        R"("type":"append_entries","term":1,"prev_log_index":0,"prev_log_term":0,)"
        R"("entries":[],"store":{})"}) {
    RaftScript script;
    script.give_n2_a_log();
    script.send(0, 2, snapshot);
    script.refuse(script.append(1, {1, 2}, {1}));
    BOOST_TEST(script.found() == "", snapshot);
  }
}

// n2 has four entries of an earlier leader, and may have compacted them.
BOOST_FIXTURE_TEST_CASE(a_follower_with_more_entries_of_an_earlier_leader_may_refuse, RaftScript) {
  elect(1, 1);
  copy(1, 2, 1, {}, {1, 1, 1, 1});
  elect(0, 2, {1, 4});
  copy(0, 2, 2, {}, {1, 1});
  send(2, 0, accept(send(0, 2, append(2, {1, 2}, {1})), 2, /*succeeds=*/false));
  BOOST_TEST(found() == "");
}

// n2 accepts only appends that begin at the end of its log. Its threads print in any order.
BOOST_AUTO_TEST_CASE(a_follower_may_refuse_entries_that_it_has_already_taken) {
  for (const bool is_duplicate : {true, false}) {
    RaftScript script;
    script.give_n2_a_log();
    const std::uint64_t first = script.send(0, 2, script.append(1, {1, 2}, {1}));
    const std::uint64_t second =
        is_duplicate ? first : script.print(0, 2, script.append(1, {1, 2}, {1}));
    script.trace.on_delivered(second);
    script.send(2, 0, RaftScript::accept(second, 1, /*succeeds=*/false));
    script.send(2, 0, RaftScript::accept(first, 1));
    BOOST_TEST(script.found() == "", is_duplicate);
  }
}

BOOST_FIXTURE_TEST_CASE(a_refusal_that_may_answer_another_append_is_not_reported, RaftScript) {
  give_n2_a_log();
  send(0, 2, append(1, {0, 1}));
  send(0, 2, append(1, {1, 2}));
  send(2, 0, R"("type":"append_entries_res","term":1,"success":false)");
  BOOST_TEST(found() == "");
}

// Without IDs, the judge can't pair the first two replies. If one of them accepts, n2 has more
// entries.
BOOST_AUTO_TEST_CASE(overlapping_appends_hide_a_later_refusal_unless_all_of_them_were_refused) {
  for (const bool succeeds : {true, false}) {
    RaftScript script;
    script.give_n2_a_log();
    script.send(0, 2, script.append(1, {1, 2}, {1}));
    script.send(0, 2, script.append(1, {1, 2}, {1}));
    script.send(2, 0,
                fmt::format(R"("type":"append_entries_res","term":1,"success":{})", succeeds));
    script.send(2, 0, R"("type":"append_entries_res","term":1,"success":false)");
    script.refuse(script.append(1, {1, 2}, {1}));
    BOOST_TEST(script.found().empty() == succeeds, succeeds);
  }
}

BOOST_FIXTURE_TEST_CASE(refusals_are_checked_in_a_log_that_begins_at_index_0, RaftScript) {
  elect(0, 1, {-1, -1});
  copy(0, 2, 1, {-1, -1}, {1});
  refuse(append(1, {1, 1}));
  BOOST_TEST(found() == "");
  refuse(append(1, {1, 0}));
  BOOST_TEST(found().starts_with("Broken rule 6"));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::judge
