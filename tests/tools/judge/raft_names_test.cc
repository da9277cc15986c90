// Tests the rules of Raft on messages whose names or forms differ from the paper's.
#include <fmt/format.h>

#include <boost/test/unit_test.hpp>

#include "tests/tools/judge/raft_script.h"

namespace kv::judge {
BOOST_AUTO_TEST_SUITE(tools_judge_raft_names)

BOOST_AUTO_TEST_CASE(entries_that_the_judge_cannot_count_lead_to_no_finding) {
  for (const char* const entries :
       {R"("entries":{"1":{"term":1}})", R"("entries":"AAEC")", R"("entries":1)", R"("log":"AAEC")",
        R"("entries":null,"log":[1])", R"("entries":[],"snapshot":{})"}) {
    RaftScript script;
    script.elect(0, 1);
    script.print(0, 1, script.append(1));
    for (const std::uint32_t follower : {1U, 2U}) {
      script.send(0, follower,
                  fmt::format(R"("type":"append_entries","msg_id":7,"term":1,"prev_log_term":0,)"
                              R"("prev_log_index":0,"leader_commit":0,{})",
                              entries));
      script.send(follower, 0, RaftScript::accept(7, 1));
    }
    script.print(0, 1, script.append(1, {1, 1}, {}, 1));
    script.refuse(script.append(1));
    script.vote(2, 1, 2);
    BOOST_TEST(script.found() == "", entries);
  }
}

BOOST_AUTO_TEST_CASE(a_reply_that_keeps_the_type_of_its_request_leads_to_no_finding) {
  const std::string copied_vote = R"("last_log_index":0,"last_log_term":0,)";
  const std::string copied_append = R"("leader_id":"n0","entries":[],"leader_commit":0,)";
  for (const auto& [vote, acknowledgement] : std::vector<std::pair<std::string, std::string>>{
           {R"("in_reply_to":1,"vote_granted":true)", R"("in_reply_to":2,"success":true)"},
           {R"("in_reply_to":"a","vote":1)", R"("in_reply_to":"b","match":1)"},
           {R"("vote_granted":true)", R"("success":true)"},
           {R"("granted":true)", R"("ok":true)"},
           {copied_vote + R"("vote_granted":true)", copied_append + R"("success":true)"},
           {copied_vote + R"("in_reply_to":1)", copied_append + R"("in_reply_to":2)"}}) {
    RaftScript script;
    for (const std::uint32_t peer : {1U, 2U}) {
      script.send(0, peer, R"("type":"request_vote","term":2,"msg_id":1)");
      script.send(peer, 0, R"("type":"request_vote","term":2,)" + vote);
    }
    for (const std::uint32_t peer : {1U, 2U}) {
      script.send(0, peer,
                  R"("type":"append_entries","term":2,"msg_id":2,"prev_log_term":0,)"
                  R"("prev_log_index":0,"entries":[{"term":2}],"leader_commit":0)");
      script.send(peer, 0, R"("type":"append_entries","term":2,)" + acknowledgement);
    }
    script.print(0, 1, script.append(2, {2, 1}, {}, 1));
    BOOST_TEST(script.found() == "", vote);
    BOOST_TEST(leaders_text(script.trace) == "Leaders: n0 in term 2.\n", vote);
    BOOST_TEST(!script.trace.has_ended(), vote);
  }
}

BOOST_AUTO_TEST_CASE(
    the_rules_are_checked_with_the_ending_rpc_and_with_replies_that_keep_the_type) {
  for (const char* const type : {"RequestVoteRPC", "RequestVoteRPCReply", "request_vote_rpc_res",
                                 "RequestVoteResponseRpc"}) {
    RaftScript script;
    for (const std::uint32_t candidate : {0U, 4U}) {
      script.send(candidate, 2, R"("type":"RequestVoteRPC","term":7)");
      script.send(2, candidate, fmt::format(R"("type":"{}","term":7,"voteGranted":true)", type));
    }
    BOOST_TEST(script.found().starts_with("Broken rule 1: n2 voted twice"), type);
  }
}

BOOST_FIXTURE_TEST_CASE(a_request_with_the_unused_fields_of_a_reply_is_still_a_request,
                        RaftScript) {
  give_n2_a_log();
  print(1, 0, append(2) + R"(,"in_reply_to":0,"success":false,"vote_granted":false)");
  BOOST_TEST(found().starts_with("Broken rule 2: n1 led term 2"));
}

BOOST_FIXTURE_TEST_CASE(the_judge_names_the_types_that_it_needs_and_those_that_it_got, RaftScript) {
  BOOST_TEST(unchecked_rules_text(trace) == "");
  send(0, 1, R"("type":"Vote","term":1)");
  send(0, 1, R"("type":"Append","term":1)");
  BOOST_TEST(
      unchecked_rules_text(trace) ==
      "The rules of Raft were not checked. If your program is a Raft, use the paper's names.\n"
      "    The judge did not find: request_vote with a term; append_entries with a term.\n"
      "    It does not know these types of your messages: Append, Vote.\n");
}

BOOST_FIXTURE_TEST_CASE(the_judge_names_the_fields_that_it_needs, RaftScript) {
  send(0, 1, R"("type":"request_vote","term":1,"last":[0,0])");
  send(1, 0, R"("type":"request_vote_ok","term":1,"yes":true)");
  send(0, 1,
       R"("type":"append_entries","term":1,"prev_log_index":0,"prev_log_term":0,"entries":{})");
  BOOST_TEST(
      unchecked_rules_text(trace) ==
      "Some rules of Raft were not checked. If your program is a Raft, use the paper's names.\n"
      "    The judge did not find: last_log_index and last_log_term in request_vote; a reply "
      "with vote_granted; a list as entries in append_entries; leader_commit in "
      "append_entries; a reply with success.\n");
}

BOOST_FIXTURE_TEST_CASE(a_program_with_the_papers_names_is_told_only_if_the_check_has_ended_early,
                        RaftScript) {
  vote(1, 0, 1);
  BOOST_TEST(unchecked_rules_text(trace) == "");
  give_n2_a_log();
  send(2, 0, R"("type":"forward","request":{})");
  BOOST_TEST(unchecked_rules_text(trace) == "");
  trace.end();
  BOOST_TEST(
      unchecked_rules_text(trace).starts_with("The rules of Raft were not checked to the end"));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::judge
