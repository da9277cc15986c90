// Tests rules 1 to 5 of Raft on scripted sequences of messages: which mistakes they find, and
// which correct behaviour they accept.
#include <fmt/format.h>

#include <boost/test/unit_test.hpp>

#include "tests/tools/judge/raft_script.h"

namespace kv::judge {
BOOST_AUTO_TEST_SUITE(tools_judge_raft_rules)

// --- rule 1 --------------------------------------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(a_second_vote_in_a_term_is_reported_with_its_rule_and_its_messages,
                        RaftScript) {
  vote(2, 0, 7);
  trace.on_started({3});
  vote(2, 4, 7);
  BOOST_TEST(findings_text(trace) ==
             "Broken rule 1: n2 voted twice in term 7: for n0 at 0.002 s, and for n4 at 0.004 s, "
             "after its restart (Raft 5.2).\n"
             "    The rule: a node votes for at most one candidate in a term, and its term does "
             "not fall across a restart.\n"
             "    0.002 s n2 to n0: x ...\n"
             "    0.004 s n2 to n4: x ...\n");
}

BOOST_FIXTURE_TEST_CASE(a_campaigning_node_counts_as_having_voted_for_itself, RaftScript) {
  print(2, 3, ask(7));
  vote(2, 4, 7);
  BOOST_TEST(found().starts_with("Broken rule 1: n2 voted twice in term 7: for n2 at"));
}

BOOST_FIXTURE_TEST_CASE(a_repeated_vote_or_a_refusal_does_not_count_as_a_second_vote, RaftScript) {
  vote(2, 0, 7);
  vote(2, 0, 7);
  send(2, 4, grant(send(4, 2, ask(7)), 7, /*is_granted=*/false));
  vote(2, 4, 8);
  BOOST_TEST(found() == "");
}

BOOST_AUTO_TEST_CASE(granting_a_request_that_may_be_a_pre_vote_does_not_count_as_a_vote) {
  for (const std::string_view mark :
       {R"(,"pre_vote":true)", R"(,"isPreVote":true)", R"(,"binding":false)", R"(,"phase":"trial")",
        R"(,"round":0)"}) {
    RaftScript script;
    script.send(2, 0, RaftScript::grant(script.send(0, 2, script.ask(7, {}, mark)), 7));
    script.vote(2, 4, 7);
    script.vote(0, 4, 7);
    script.send(2, 3, RaftScript::grant(script.send(3, 2, script.ask(9, {}, mark)), 9));
    script.copy(4, 2, 7, {}, {7});
    BOOST_TEST(script.found() == "", mark);
  }
}

BOOST_AUTO_TEST_CASE(a_reply_is_recognized_by_a_type_that_ends_in_res_ok_reply_or_response) {
  for (const std::string_view type :
       {"request_vote_res", "request_vote_ok", "requestVoteReply", "RequestVoteResponse"}) {
    RaftScript script;
    for (const std::uint32_t candidate : {0U, 4U}) {
      script.send(candidate, 2, R"("type":"requestVote","Term":7,"preVote":false)");
      script.send(2, candidate, fmt::format(R"("type":"{}","voteGranted":true)", type));
    }
    BOOST_TEST(script.found().starts_with("Broken rule 1: n2 voted twice"), type);
  }
}

// These replies have no in_reply_to, so the judge must infer which request each of them answers. A
// request is open from its delivery until its answer.
BOOST_FIXTURE_TEST_CASE(a_reply_without_an_id_is_matched_only_if_a_single_request_is_open,
                        RaftScript) {
  const std::string granted = R"("type":"request_vote_res","vote_granted":true)";
  vote(2, 0, 7);
  send(4, 2, ask(8));
  send(4, 2, ask(7));
  send(2, 4, R"("type":"request_vote_res","vote_granted":false)");
  send(2, 4, granted);
  BOOST_TEST(found() == "");
  send(4, 2, ask(7));
  send(2, 4, granted);
  BOOST_TEST(found().starts_with("Broken rule 1"));
  send(2, 4, granted);  // a repeated reply makes the judge stop pairing replies that have no ID
  BOOST_TEST(found() == "");
}

BOOST_FIXTURE_TEST_CASE(a_reply_is_not_matched_if_two_open_requests_share_its_id, RaftScript) {
  vote(2, 0, 7);
  send(4, 2, R"("type":"request_vote","term":8,"msg_id":1)");
  send(4, 2, R"("type":"request_vote","term":7,"msg_id":1)");
  send(2, 4, grant(1, 8));
  BOOST_TEST(found() == "");
}

// Without a restart, a thread may just have printed an old message late.
BOOST_FIXTURE_TEST_CASE(a_decrease_of_the_term_is_reported_only_after_a_restart, RaftScript) {
  print(2, 0, ask(5));
  print(2, 0, ask(4));
  BOOST_TEST(found() == "");
  trace.on_started({3});
  print(2, 0, ask(1));
  BOOST_TEST(
      found() ==
      "Broken rule 1: n2 was in term 5 at 0.001 s, but fell back to term 1 at 0.003 s, after its "
      "restart (Raft 5.1).");
}

// A node may repeat a campaign after a restart, as long as it has not led that term.
BOOST_FIXTURE_TEST_CASE(a_restarted_node_must_not_campaign_for_a_term_that_it_has_led, RaftScript) {
  print(0, 1, ask(1));
  trace.on_started({1});
  elect(0, 1);
  print(0, 1, append(1));
  print(0, 2, ask(1));
  BOOST_TEST(found() == "");
  trace.on_started({1});
  print(0, 1, ask(1));
  BOOST_TEST(found() ==
             "Broken rule 1: n0 led term 1 at 0.006 s, and campaigned for that term at 0.008 s, "
             "after its restart (Raft 5.1).");
}

BOOST_FIXTURE_TEST_CASE(no_rule_is_checked_after_a_node_has_lost_its_disk, RaftScript) {
  vote(2, 0, 7);
  trace.end();
  vote(2, 4, 7);
  BOOST_TEST(found() == "");
}

// --- rule 2 --------------------------------------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(a_vote_counts_only_after_it_has_reached_the_candidate, RaftScript) {
  vote(1, 0, 2);
  print(2, 0, grant(send(0, 2, ask(2)), 2));
  print(0, 1, append(2));
  BOOST_TEST(found() ==
             "Broken rule 2: n0 led term 2 at 0.005 s, before a majority's votes for that term had "
             "reached it (Raft 5.2).");
}

BOOST_FIXTURE_TEST_CASE(votes_of_an_earlier_term_and_pre_votes_do_not_count_for_an_election,
                        RaftScript) {
  elect(0, 2);
  for (const std::uint32_t voter : {1U, 2U}) {
    send(voter, 0, grant(send(0, voter, ask(3, {}, R"(,"pre_vote":true)")), 3));
  }
  print(0, 1, ask(3));
  print(0, 1, append(3));
  BOOST_TEST(found().starts_with("Broken rule 2: n0 led term 3"));
}

BOOST_AUTO_TEST_CASE(a_reply_that_the_judge_cannot_read_counts_as_a_possible_vote) {
  for (const char* const reply : {R"("type":"request_vote_ok","yes":true)", R"("type":"ballot")",
                                  R"("type":"request_vote_res","vote_granted":1)"}) {
    RaftScript script;
    for (const std::uint32_t voter : {1U, 2U}) {
      script.send(0, voter, script.ask(2));
      script.send(voter, 0, reply);
    }
    script.print(0, 1, script.append(2));
    BOOST_TEST(script.found() == "", reply);
  }
}

BOOST_FIXTURE_TEST_CASE(only_the_first_leader_may_lead_without_an_election, RaftScript) {
  print(0, 1, append(1));
  elect(1, 2);
  print(1, 0, append(2));
  BOOST_TEST(found() == "");
  print(2, 0, append(3));
  BOOST_TEST(found().starts_with("Broken rule 2: n2 led term 3"));
}

BOOST_FIXTURE_TEST_CASE(leaders_are_not_checked_if_the_judge_recognizes_no_vote_requests,
                        RaftScript) {
  print(0, 1, append(2));
  print(1, 0, append(3));
  BOOST_TEST(found() == "");
}

// --- rule 3 --------------------------------------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(a_vote_for_a_candidate_with_a_shorter_log_is_reported, RaftScript) {
  give_n2_a_log();
  vote(2, 1, 2, {1, 2});
  vote(2, 1, 3, {2, 1});
  BOOST_TEST(found() == "");
  vote(2, 1, 4, {1, 1});
  BOOST_TEST(found() ==
             "Broken rule 3: n2 voted for n1 in term 4 at 0.012 s, although n1's log ended at "
             "index 1 of term 1. By 0.006 s, n2 had acknowledged index 2 of term 1 (Raft 5.4.1).");
}

// n2 receives entries, and then a vote request of n1, which lacks them. A program with threads may
// handle the vote request first. So the vote breaks no rule.
BOOST_FIXTURE_TEST_CASE(a_voter_may_handle_its_messages_out_of_order, RaftScript) {
  elect(0, 1);
  const std::uint64_t entries = send(0, 2, append(1, {}, {1, 1}));
  const std::uint64_t campaign = send(1, 2, ask(2));
  send(2, 0, accept(entries, 1));
  send(2, 1, grant(campaign, 2));
  BOOST_TEST(found() == "");
}

// Before it votes, n2 receives an append or a snapshot. Either may have truncated its log.
BOOST_AUTO_TEST_CASE(a_vote_for_a_shorter_log_is_tolerated_if_the_voter_may_have_lost_entries) {
  for (const bool is_before_campaign : {true, false}) {
    for (const std::string& cut : {RaftScript{}.append(2), RaftScript{}.append(1),
                                   std::string{R"("type":"install_snapshot","term":2)"}}) {
      RaftScript script;
      script.give_n2_a_log();
      script.elect(0, 2);
      const std::uint64_t late = script.print(0, 2, cut);
      const std::uint64_t campaign = script.print(1, 2, script.ask(3, {1, 1}));
      script.trace.on_delivered(is_before_campaign ? late : campaign);
      script.trace.on_delivered(is_before_campaign ? campaign : late);
      script.send(2, 1, RaftScript::grant(campaign, 3));
      BOOST_TEST(script.found() == "", cut);
    }
  }
}

// n2 accepts a heartbeat, and only the first of two entries. Neither proves that its log is longer
// than the candidate's, so its vote is not reported.
BOOST_FIXTURE_TEST_CASE(the_judge_infers_the_end_of_a_log_only_from_a_fully_accepted_append,
                        RaftScript) {
  elect(0, 1);
  copy(0, 2, 1, {1, 9}, {});
  send(2, 0, accept(send(0, 2, append(1, {}, {1, 1})), 1) + R"(,"match_index":1)");
  vote(2, 1, 2, {1, 1});
  BOOST_TEST(found() == "");
}

// n2 may handle the older append last. If it then truncates its log, its vote is right.
BOOST_AUTO_TEST_CASE(an_acknowledgement_proves_nothing_while_an_earlier_append_is_open) {
  for (const bool answers_late : {true, false}) {
    RaftScript script;
    script.elect(0, 1);
    const std::uint64_t older = script.send(0, 2, script.append(1, {}, {1}));
    script.copy(0, 2, 1, {}, {1, 1});
    script.copy(0, 2, 1, {1, 2}, {1, 1});
    if (answers_late) {
      script.send(2, 0, RaftScript::accept(older, 1));
    }
    script.vote(2, 1, 2, {1, 1});
    BOOST_TEST(script.found() == "", answers_late);
  }
}

BOOST_FIXTURE_TEST_CASE(an_open_append_of_another_leader_also_voids_an_acknowledgement,
                        RaftScript) {
  elect(1, 1);
  send(1, 2, append(1, {}, {1}));
  elect(0, 2);
  copy(0, 2, 2, {}, {2, 2});
  copy(0, 2, 2, {2, 2}, {2});
  vote(2, 1, 3, {1, 1});
  BOOST_TEST(found() == "");
}

// The threads of n2 may print their replies in another order than they have handled the appends.
BOOST_FIXTURE_TEST_CASE(overlapping_appends_prove_only_the_entries_that_all_of_them_keep,
                        RaftScript) {
  give_n2_a_log();
  const std::uint64_t older = send(0, 2, append(1, {1, 2}, {1}));
  const std::uint64_t newer = send(0, 2, append(1, {1, 2}, {1, 1}));
  send(2, 0, accept(older, 1));
  send(2, 0, accept(newer, 1));
  vote(2, 1, 2, {1, 3});
  BOOST_TEST(found() == "");
  vote(2, 1, 3, {1, 1});
  BOOST_TEST(found().starts_with("Broken rule 3"));
}

BOOST_AUTO_TEST_CASE(an_append_is_no_longer_open_after_a_restart_or_a_reply_to_each_copy) {
  for (const bool restarts : {true, false}) {
    RaftScript script;
    script.elect(0, 1);
    const std::uint64_t twice = script.send(0, 2, script.append(1));
    script.trace.on_delivered(twice);
    if (restarts) {
      script.trace.on_started({3});
    } else {
      script.send(2, 0, RaftScript::accept(twice, 1));
      script.send(2, 0, RaftScript::accept(twice, 1));
    }
    script.copy(0, 2, 1, {}, {1, 1});
    script.copy(0, 2, 1, {1, 2}, {1});
    script.vote(2, 1, 2, {1, 2});
    BOOST_TEST(script.found().starts_with("Broken rule 3"), restarts);
  }
}

// The appends count from 1, so a last_log_index of 1 means two entries.
BOOST_FIXTURE_TEST_CASE(a_program_may_count_from_0_only_in_its_votes, RaftScript) {
  elect(0, 1, {0, -1});
  copy(0, 2, 1, {}, {1, 1});
  vote(2, 1, 2, {1, 1});
  BOOST_TEST(found() == "");
  vote(2, 1, 3, {1, 0});
  BOOST_TEST(found().starts_with("Broken rule 3"));
}

BOOST_FIXTURE_TEST_CASE(votes_may_count_from_0_if_no_campaign_has_shown_an_empty_log, RaftScript) {
  copy(0, 2, 1, {}, {1});
  vote(2, 1, 2, {1, 0});
  BOOST_TEST(found() == "");
}

// The program sends 0 for an empty log too. Only the winner's append shows how its votes count.
BOOST_FIXTURE_TEST_CASE(votes_may_count_from_0_and_never_be_negative, RaftScript) {
  give_n2_a_log();
  vote(2, 1, 2, {1, 1});
  elect(1, 2, {1, 1});
  print(1, 2, append(2, {1, 2}));
  BOOST_TEST(found() == "");
}

// The old vote request arrives again, and by now the voter's log is longer than the candidate's log
// in that request.
BOOST_FIXTURE_TEST_CASE(a_voter_may_repeat_its_vote_after_the_candidate_has_won, RaftScript) {
  vote(2, 0, 1);
  give_n2_a_log();
  vote(2, 0, 1);
  BOOST_TEST(found() == "");
}

// --- rule 4 --------------------------------------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(a_node_that_accepts_entries_of_an_outdated_term_is_reported, RaftScript) {
  elect(0, 1);
  vote(2, 1, 2);
  send(2, 0, accept(send(0, 2, append(1, {}, {1})), 2, /*succeeds=*/false));
  BOOST_TEST(found() == "");
  copy(0, 2, 1, {}, {1});
  BOOST_TEST(found() ==
             "Broken rule 4: n2 was in term 2 at 0.006 s, and accepted n0's append_entries of term "
             "1 at 0.010 s (Raft 5.1).");
}

// n2 receives entries of term 1, and then votes in term 2. Only then does it print the
// acknowledgement. A thread may have accepted the entries before the vote, so no rule is broken.
BOOST_FIXTURE_TEST_CASE(an_acknowledgement_that_is_printed_late_is_not_reported, RaftScript) {
  elect(0, 1);
  const std::uint64_t entries = send(0, 2, append(1, {}, {1}));
  vote(2, 1, 2, {1, 1});
  send(2, 0, accept(entries, 1));
  BOOST_TEST(found() == "");
}

// The refusal may only echo the term of the request. So n2 may still accept entries of term 1.
BOOST_FIXTURE_TEST_CASE(a_refused_vote_does_not_prove_that_the_voter_has_entered_the_new_term,
                        RaftScript) {
  elect(0, 1);
  send(2, 1, grant(send(1, 2, ask(2)), 2, /*is_granted=*/false));
  copy(0, 2, 1, {}, {1});
  BOOST_TEST(found() == "");
}

// --- rule 5 --------------------------------------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(a_leader_that_commits_before_a_majority_has_acknowledged_is_reported,
                        RaftScript) {
  give_n2_a_log();
  copy(0, 1, 1, {}, {1});
  print(0, 1, append(1, {1, 1}, {}, 1));
  BOOST_TEST(found() == "");
  print(1, 0, accept(send(0, 1, append(1, {1, 1}, {1})), 1));
  print(0, 1, append(1, {1, 2}, {}, 2));
  BOOST_TEST(found() ==
             "Broken rule 5: n0 committed index 2 in term 1 at 0.012 s, before a majority had "
             "acknowledged it (Raft 5.3).");
}

BOOST_AUTO_TEST_CASE(any_reply_that_may_be_an_acknowledgement_counts_towards_a_commit) {
  for (const char* const reply :
       {R"("type":"append_entries_ok","success":true)", R"("type":"ack","term":1)",
        R"("type":"ack")", R"("type":"x","in_reply_to":7,"success":true,"length":2)"}) {
    RaftScript script;
    script.elect(0, 1);
    script.print(0, 1, script.append(1));
    script.print(0, 2, script.append(1));
    for (const std::uint32_t follower : {1U, 2U}) {
      script.send(0, follower,
                  R"("type":"append_entries","msg_id":7,"term":1,"prev_log_term":0,)"
                  R"("prev_log_index":0,"entries":[])");
      script.send(0, follower, script.append(1, {}, {1, 1}));
      script.send(follower, 0, reply);
    }
    script.print(0, 1, script.append(1, {1, 2}, {}, 2));
    BOOST_TEST(script.found() == "", reply);
  }
}

BOOST_FIXTURE_TEST_CASE(committing_an_entry_of_an_earlier_term_by_counting_its_replicas_is_reported,
                        RaftScript) {
  copy_old_entries();
  print(0, 1, append(3, {1, 2}, {}, 2));
  BOOST_TEST(found() ==
             "Broken rule 5: n0 committed index 2 in term 3 at 0.009 s. That entry is of an "
             "earlier term, and no majority had acknowledged one of term 3 (Raft 5.4.2).");
}

BOOST_FIXTURE_TEST_CASE(an_entry_of_an_earlier_term_may_be_committed_if_all_nodes_have_it,
                        RaftScript) {
  copy_old_entries();
  copy(0, 3, 3, {}, {1, 1});
  copy(0, 4, 3, {}, {1, 1});
  print(0, 1, append(3, {1, 2}, {}, 2));
  BOOST_TEST(found() == "");
}

BOOST_FIXTURE_TEST_CASE(
    entries_of_earlier_terms_may_be_committed_once_a_majority_has_an_entry_of_the_new_term,
    RaftScript) {
  copy_old_entries();
  copy(0, 1, 3, {1, 2}, {3});
  copy(0, 2, 3, {1, 2}, {3});
  print(0, 3, append(3, {1, 2}, {}, 2));
  BOOST_TEST(found() == "");
}

BOOST_FIXTURE_TEST_CASE(a_new_leader_may_announce_a_commit_of_an_earlier_leader, RaftScript) {
  print(1, 0, append(1));
  elect(1, 2, {1, 2});
  print(1, 0, append(2, {1, 2}, {}, 2));
  copy_old_entries();
  print(0, 1, append(3, {1, 2}, {}, 2));
  BOOST_TEST(found() == "");
}

// If a program's log begins at index 0, leader_commit may be the last committed index, or the
// number of committed entries.
BOOST_AUTO_TEST_CASE(the_commit_rule_is_checked_correctly_for_logs_that_begin_at_index_0) {
  for (const int first_commit : {-1, 0}) {
    RaftScript script;
    script.elect(0, 1, {-1, -1});
    for (const std::uint32_t follower : {1U, 2U}) {
      const auto entries = script.send(0, follower, script.append(1, {-1, -1}, {1}, first_commit));
      script.send(follower, 0, RaftScript::accept(entries, 1));
    }
    script.print(0, 1, script.append(1, {1, 0}, {1}, first_commit + 1));
    BOOST_TEST(script.found() == "");
    script.print(0, 1, script.append(1, {1, 0}, {1}, first_commit + 2));
    BOOST_TEST(script.found().starts_with("Broken rule 5: n0 committed index 1 "));
  }
}

// --- other programs ------------------------------------------------------------------------------

// n2 passes on an append of the leader n1. The judge must not mistake n2 for a leader that has no
// votes.
BOOST_FIXTURE_TEST_CASE(a_relayed_request_ends_the_checking_of_the_raft_rules, RaftScript) {
  give_n2_a_log();
  elect(1, 2, {1, 2});
  print(2, 0, append(2) + R"(,"leader_id":"n1")");
  BOOST_TEST(found() == "");
}

BOOST_FIXTURE_TEST_CASE(fields_that_are_huge_or_not_integers_count_as_absent, RaftScript) {
  for (const std::string_view odd : {"9223372036854775807", "-9223372036854775808", "1e300", "2.5",
                                     "18446744073709551615", "\"7\"", "null", "[1]", "{}"}) {
    for (const std::string_view term : {odd, std::string_view{"1"}}) {
      for (const std::string_view type : {"request_vote", "append_entries", "append_entries_ok"}) {
        send(0, 1,
             fmt::format(R"("type":"{1}","term":{2},"msg_id":{0},"in_reply_to":{0},"success":{0},)"
                         R"("prev_log_index":{0},"prev_log_term":1,"leader_commit":{0},)"
                         R"("entries":[{0},{{"term":{0}}}],"leader_id":{0},"match":{0})",
                         odd, type, term));
        send(1, 0, accept(count, 1));
      }
    }
  }
  BOOST_TEST(!found().contains("rule 5"));
  BOOST_TEST(leaders_text(trace) == "Leaders: n0 in term 1.\n");
}

BOOST_FIXTURE_TEST_CASE(the_trace_of_raft_messages_stops_growing_at_its_limit, RaftScript) {
  const maelstrom::Message message;
  LoggedMessage logged;
  logged.from = {1};
  logged.to = {2};
  for (; logged.number <= RaftTrace::messages_max; ++logged.number) {
    trace.on_printed(logged, {}, message);
  }
  BOOST_TEST(trace.messages().size() == RaftTrace::messages_max);
}

BOOST_FIXTURE_TEST_CASE(without_appends_the_judge_infers_the_leaders_from_the_votes, RaftScript) {
  send(0, 1, R"("type":"prepare","ballot":1)");
  BOOST_TEST(leaders_text(trace) == "");
  vote(1, 0, 1);
  BOOST_TEST(leaders_text(trace) == "Nodes campaigned, but the judge saw no leader.\n");
  elect(0, 2);
  elect(2, 3);
  BOOST_TEST(leaders_text(trace) == "Leaders: n0 in term 2, n2 in term 3.\n");
  for (int term = 4; term < 100; ++term) {
    elect(1, term);
  }
  BOOST_TEST(leaders_text(trace).starts_with("The latest leaders: n1 in term 88, "));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::judge
