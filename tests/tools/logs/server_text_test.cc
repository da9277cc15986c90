// Tests the lines of server.txt. claims_sim compares them with simulated runs.
#include "tools/logs/steps/server_text.h"

#include <fmt/format.h>

#include <boost/test/unit_test.hpp>

#include "common/core/utf8.h"

namespace kv::logs {
BOOST_AUTO_TEST_SUITE(tools_server_text)
namespace {

using Fields = std::vector<std::string>;

/// The lines are 1 ms apart, from noon on.
std::vector<TimedLine> lines_of(int phase, const Fields& fields) {
  std::vector<TimedLine> lines;
  for (const std::string& each : fields) {
    const std::string text =
        fmt::format("2026-11-20T12:00:00.{:03}000Z info phase={} {}", lines.size(), phase, each);
    lines.push_back({TimeReader{}.read(text).value_or(0), text});
  }
  return lines;
}

/// Returns the text without its times: either only its headings, or the other lines.
std::string text_of(int phase, const Fields& fields, bool headings = false) {
  std::string text;
  make_server_text(lines_of(phase, fields), [&](const std::string& line) {
    text += line.contains("  all     log  ") == headings ? line.substr(14) : "";
  });
  return text;
}

const std::string typed = "client=c event=request op=c.1 verb=put key=k value=blue";
const std::string asked = "event=request op=c.1 from=10.0.0.1:5 transport=tcp verb=put key=k";
const std::string answered = "event=answer op=c.1 verb=put result=ok us=4100";

const Fields raft_write{typed,
                        "node=1 " + asked,
                        "node=1 event=propose op=c.1 index=2 term=1",
                        "node=1 event=send msg=1 to=2 name=append_entries first=2 last=2 term=1",
                        "node=1 event=send msg=2 to=3 name=append_entries first=2 last=2 term=1",
                        "node=1 event=send msg=3 to=3 name=append_entries first=2 last=2 term=1",
                        "node=1 event=send msg=4 to=3 name=heartbeat term=1 round=7",
                        "node=2 event=append term=1 from=1 last=2",
                        "node=2 event=sync records=1",
                        "node=2 event=send msg=1 to=1 name=appended match=2 term=1",
                        "node=1 event=sync records=1",
                        "node=1 event=acknowledged term=1 index=2 from=1",
                        "node=1 event=commit term=1 index=2 from=2",
                        "node=1 event=apply op=c.1 index=2 term=1",
                        "node=1 " + answered,
                        "node=2 event=send msg=2 to=1 name=appended match=2 term=1 round=7",
                        "node=1 event=totals requests=1"};

}  // namespace

// The `apply` line has no verb and key, as in release 0.7.0.
BOOST_AUTO_TEST_CASE(a_write_has_each_replicas_part_and_counts_resends_but_has_no_heartbeats) {
  BOOST_TEST(text_of(5, raft_write) ==
             "node 1  request  PUT k blue, from 10.0.0.1:5 over TCP\n"
             "node 1  propose  PUT k blue, at index 2\n"
             "node 1  send     append_entries to 2 3: index 2, term 1 (1 sent again)\n"
             "node 2  on disk  PUT k blue, at index 2\n"
             "node 2  send     appended to 1: index 2, term 1\n"
             "node 1  on disk  PUT k blue, at index 2\n"
             "node 1  decide   PUT k blue: commit, a majority has it\n"
             "node 1  apply    PUT k blue\n"
             "node 1  answer   PUT k blue: OK, after 4.10 ms\n");
}

BOOST_AUTO_TEST_CASE(the_copies_of_a_forward_and_of_its_reply_are_counted_by_messages) {
  const std::string forward = "node=1 event=send to=4 name=forward ops=c.1";
  const std::string reply = "node=1 event=forward_reply op=c.1 from=4";
  BOOST_TEST(
      text_of(3, {typed, "node=1 " + asked, "node=1 event=forwarded op=c.1 to=4", forward, forward,
                  forward, "node=1 event=receive msg=1 from=4 name=forward_reply", reply, reply,
                  "node=1 event=receive msg=2 from=4 name=forward_reply", reply}) ==
      "node 1  request  PUT k blue, from 10.0.0.1:5 over TCP\n"
      "node 1  send     forward to 4: PUT k blue (2 sent again)\n"
      "node 1  receive  forward_reply from 4: PUT k blue (1 sent again)\n");
}

BOOST_AUTO_TEST_CASE(a_raft_leaders_reply_to_a_second_copy_of_a_forward_is_counted) {
  const std::string text =
      text_of(5, {"node=2 " + asked, "node=1 event=propose op=c.1 index=2 term=1",
                  "node=1 event=propose op=c.1 index=3 term=1",
                  "node=1 event=send msg=1 to=2 name=forward_reply",
                  "node=2 event=receive msg=1 from=1 name=forward_reply",
                  "node=2 event=forward_reply op=c.1 from=1", "node=2 " + answered,
                  "node=1 event=send msg=2 to=2 name=forward_reply"});
  BOOST_TEST(text.contains("forward_reply from 1: PUT k … (1 sent again)\n"), text);
}

BOOST_AUTO_TEST_CASE(a_record_is_on_disk_only_after_a_sync) {
  Fields fields = raft_write;
  std::erase(fields, "node=2 event=sync records=1");
  BOOST_TEST(text_of(5, fields).contains("node 2  store    PUT k blue"));
}

BOOST_AUTO_TEST_CASE(a_participant_has_the_decision_on_disk_when_it_acknowledges_it) {
  const std::string vote = "node=2 event=send to=1 name=vote txns=1.1.1 says=yes";
  const std::string text =
      text_of(3, {typed, "node=1 " + asked, "node=1 event=begin op=c.1 txn=1.1.1",
                  "node=2 event=prepare op=c.1 txn=1.1.1", "node=2 event=sync", vote,
                  "node=2 event=commit op=c.1 txn=1.1.1", vote, "node=2 event=sync",
                  "node=2 event=send to=1 name=ack txns=1.1.1"});
  BOOST_TEST(text.ends_with("node 2  on disk  PUT k blue, in transaction 1.1.1\n"
                            "node 2  send     vote yes to 1: transaction 1.1.1 (1 sent again)\n"
                            "node 2  apply    PUT k blue\n"
                            "node 2  on disk  the decision to commit PUT k blue\n"
                            "node 2  send     ack to 1: transaction 1.1.1\n"),
             text);
}

BOOST_AUTO_TEST_CASE(without_a_leader_the_sync_of_a_promise_has_a_line) {
  const std::string text = text_of(
      4, {R"(node=2 event=started choices="leader none")", "node=2 event=promise ballot=3.1.1",
          "node=2 event=sync", "node=2 event=send to=1 name=promise ballot=3.1.1"});
  BOOST_TEST(text.contains("node 2  on disk  its promise for ballot 3.1.1\n"), text);
}

BOOST_AUTO_TEST_CASE(a_proposers_own_promise_has_a_line_only_if_it_has_a_sync_of_its_own) {
  Fields fields{R"(node=1 event=started choices="leader none")",
                "node=1 event=promise ballot=3.1.1", "node=1 event=sync",
                "node=1 event=accepted first=2 slot=2 ballot=3.1.1 from=1"};
  BOOST_TEST(!text_of(4, fields).contains("its promise"));
  fields.insert(fields.end() - 1, "node=1 event=sync");
  BOOST_TEST(text_of(4, fields).contains("node 1  on disk  its promise"));
}

BOOST_AUTO_TEST_CASE(without_a_leader_a_ballot_has_no_lines_of_an_election) {
  const std::string text = text_of(
      4, {R"(node=1 event=started choices="leader none")", "node=1 event=prepare ballot=3.1.1",
          "node=1 event=leader ballot=3.1.1 promises=3"});
  BOOST_TEST(!text.contains("ballot"), text);
}

BOOST_AUTO_TEST_CASE(a_refusal_has_the_reason_that_its_server_has_logged) {
  const std::string text = text_of(
      3, {"node=1 " + asked, "node=2 event=send to=1 name=vote txns=1.1.1 says=busy",
          R"(node=1 event=answer op=c.1 verb=put result=unavailable us=100 why="2 is\ndown")",
          R"(node=1 event=malformed why="no verb")"});
  BOOST_TEST(text.contains("transaction 1.1.1; another write has locked the key\n"), text);
  BOOST_TEST(text.contains("UNAVAILABLE, after 0.10 ms: " + escaped("2 is\ndown") + "\n"), text);
  BOOST_TEST(text.contains("a malformed packet: no verb\n"), text);
}

BOOST_AUTO_TEST_CASE(a_read_at_a_follower_shows_how_the_leader_was_confirmed) {
  BOOST_TEST(text_of(5, {"node=1 event=leader term=1 votes=2 members=1,2,3",
                         "node=2 event=request op=c.1 verb=get key=k",
                         "node=2 event=read_query op=c.1 to=1",
                         "node=2 event=send msg=1 to=1 name=read_query",
                         "node=1 event=receive msg=1 from=2 name=read_query",
                         "node=1 event=send msg=2 to=2 name=heartbeat term=1 round=9",
                         "node=1 event=send msg=3 to=3 name=heartbeat term=1 round=9",
                         "node=1 event=receive msg=4 from=3 name=appended match=1 term=1 round=9",
                         "node=1 event=send msg=5 to=2 name=read_grant index=1",
                         "node=2 event=receive msg=5 from=1 name=read_grant index=1",
                         "node=2 event=read_grant op=c.1 from=1",
                         "node=2 event=answer op=c.1 verb=get result=not_found",
                         "node=1 event=send msg=6 to=2 name=heartbeat term=1 round=10"}) ==
             "node 1  leader   wins term 1, with 2 votes\n"
             "node 2  request  GET k\n"
             "node 2  send     read_query to 1: GET k\n"
             "node 1  send     heartbeat to 2 3: am I still the leader?\n"
             "node 1  receive  confirmed from 3\n"
             "node 2  receive  read_grant from 1: GET k\n"
             "node 2  read     GET k: from its own memory; a majority has confirmed that node 1 "
             "still leads, and this node has caught up with it\n"
             "node 2  answer   GET k: NOT_FOUND\n");
}

BOOST_AUTO_TEST_CASE(a_message_number_that_a_restarted_node_uses_again_confirms_no_read) {
  const std::string text =
      text_of(5, {"node=1 event=started", "node=1 event=leader term=1 votes=2 members=1,2,3",
                  "node=1 event=request op=c.1 verb=get key=k",
                  "node=1 event=send msg=1 to=3 name=heartbeat term=1 round=9",
                  "node=1 event=receive msg=4 from=3 name=appended match=1 term=1 round=9",
                  "node=1 event=answer op=c.1 verb=get result=not_found", "node=3 event=started",
                  "node=1 event=receive msg=4 from=3 name=introduction"});
  BOOST_TEST(text.contains("confirmed from 3"), text);
  BOOST_TEST(text.find("confirmed from 3") == text.rfind("confirmed from 3"), text);
}

BOOST_AUTO_TEST_CASE(a_read_without_messages_says_why_it_needs_none) {
  const Fields read{"node=1 event=request op=c.1 verb=get key=k",
                    "node=1 event=answer op=c.1 verb=get result=not_found"};
  BOOST_TEST(text_of(1, read).contains("read     GET k: from its own memory; no other copy"));
  BOOST_TEST(text_of(3, read).contains("; it has voted on every write"));
  BOOST_TEST(text_of(3, read).contains("but waits while the key is locked\n"));
  BOOST_TEST(text_of(5, read).contains("; this text lacks its confirmation"));
}

BOOST_AUTO_TEST_CASE(each_run_has_a_heading_with_its_own_letters) {
  Fields fields;
  for (const int leader : {2, 3}) {
    fields.append_range(
        Fields{"process=cluster event=cluster_started replicas=3", "node=1 event=started",
               "node=1 event=stopped", "node=1 event=started",
               fmt::format("node={} event=leader term={}", leader, leader),
               fmt::format("node=1 event=request op=c.{} verb=ping", leader),
               fmt::format("node=1 event=answer op=c.{} verb=ping result=ok", leader)});
  }
  const std::string text = text_of(5, fields, true);
  BOOST_TEST(text.starts_with("all     log      ==== Run 1 of 2 ==== Phase 5"), text);
  BOOST_TEST(text.find("A is node 2, B is node 1, C is node 3.") < text.find("Run 2 of 2"), text);
  BOOST_TEST(text.substr(text.find("Run 2")).contains("A is node 3, B is node 1, C is node 2."),
             text);
}

BOOST_AUTO_TEST_CASE(a_server_that_starts_while_no_other_runs_begins_a_new_run) {
  const std::string text =
      text_of(1, {"event=started", "event=stopped", "event=started", "event=started"}, true);
  BOOST_TEST(text.contains("Run 3 of 3"), text);
}

BOOST_AUTO_TEST_CASE(random_failures_are_summed_up_unless_they_touch_an_operation) {
  const std::string dies = " event=role_died role=acceptor by=chance";
  const std::string born = " event=role_born role=acceptor";
  Fields fields;
  for (int i = 0; i < 10; ++i) {
    fields.append_range(Fields{"node=2" + dies, "node=2" + born});
  }
  fields.append_range(
      Fields{"node=3" + dies, "node=1 " + asked, "node=1 " + answered, "node=3" + born});
  const std::string text = text_of(4, fields);
  BOOST_TEST(std::ranges::count(text, '\n') == 2 * FaultWords::random_failures_max + 6, text);
  BOOST_TEST(text.contains("node 3  down     its acceptor failed\nnode 1  request"), text);
  BOOST_TEST(text.ends_with("node 3  up       its acceptor restarted\n"
                            "all     fault    meanwhile, at random: 8 acceptor failures\n"),
             text);
}

BOOST_AUTO_TEST_CASE(random_failures_that_together_stop_writes_have_their_lines) {
  Fields fields{"process=cluster event=cluster_started replicas=3",
                "process=cluster event=replica_ready on=1",
                "process=cluster event=replica_ready on=2",
                "process=cluster event=replica_ready on=3",
                "node=1 event=leader ballot=1.1.1 members=1,2,3",
                "process=cluster event=cluster_ready"};
  const std::string dies = " event=role_died role=acceptor by=chance";
  for (int i = 0; i < 5; ++i) {
    fields.append_range(Fields{"node=1" + dies, "node=1 event=role_born role=acceptor"});
  }
  fields.append_range(Fields{"node=2" + dies, "node=3" + dies});
  const std::string text = text_of(4, fields);
  BOOST_TEST(text.contains("node 2  down     its acceptor failed\n"
                           "node 3  down     its acceptor failed\n"
                           "all     status   writes stop: no majority, with 1 of 3 acceptors\n"),
             text);
}

BOOST_AUTO_TEST_CASE(a_repeated_write_of_one_server_is_applied_once) {
  const std::string text = text_of(1, {typed, asked, answered, asked, answered});
  BOOST_TEST(text.find("apply") == text.rfind("apply"), text);
  BOOST_TEST(text.contains("apply    PUT k blue, in memory\n"), text);
}

BOOST_AUTO_TEST_CASE(a_request_is_marked_as_repeated_if_its_client_has_sent_the_id_before) {
  BOOST_TEST(text_of(3, {typed, "node=1 " + asked, "node=2 " + asked}) ==
             "node 1  request  PUT k blue, from 10.0.0.1:5 over TCP\n"
             "node 2  request  PUT k blue, repeated with the same ID, from 10.0.0.1:5 over TCP\n");
  const std::string numbered = "event=request op=.7 verb=get key=k";
  BOOST_TEST(!text_of(3, {"node=1 " + numbered, "node=2 " + numbered}).contains("repeated"));
}

BOOST_AUTO_TEST_CASE(a_replay_is_told_after_the_restart_of_a_process_but_not_of_a_role) {
  const std::string first = "node=1 event=apply op=c.1 slot=1 verb=delete key=a";
  const std::string second = "node=1 event=apply op=c.2 slot=2 verb=delete key=b";
  const std::string born = "node=1 event=role_born role=acceptor";
  const std::string text = text_of(4, {first, born, first, born, first, second});
  BOOST_TEST(text.find("DELETE a") == text.rfind("DELETE a"), text);
  BOOST_TEST(text.contains("apply    DELETE b\n"), text);
  BOOST_TEST(text_of(4, {first, born, first, "node=1 event=started", first})
                 .contains("started\nnode 1  apply    DELETE a, again, from its disk\n"));
}

BOOST_AUTO_TEST_CASE(two_threads_apply_their_writes_in_the_order_of_their_locks) {
  const std::string text = text_of(
      2, {typed, asked, "event=request op=d.1 verb=delete key=k", "event=lock op=c.1 shard=3",
          "event=lock op=d.1 shard=3", "event=answer op=d.1 verb=delete result=ok", answered});
  BOOST_TEST(text.find("apply    PUT k") < text.find("apply    DELETE k"), text);
}

BOOST_AUTO_TEST_CASE(a_value_is_left_out_if_it_may_belong_to_another_request_with_the_same_id) {
  const std::string other = "client=d event=request op=c.1 verb=put key=k value=red";
  const std::string elsewhere = "client=c event=answer op=c.1 result=ok";
  for (const Fields& fields : {Fields{typed, asked, answered, other, asked, answered},
                               Fields{typed, elsewhere, asked, answered}}) {
    const std::string text = text_of(1, fields);
    BOOST_TEST((text.contains("PUT k …") && !text.contains("blue") && !text.contains("red")), text);
  }
}

BOOST_AUTO_TEST_CASE(a_key_or_value_cannot_begin_a_line_or_reach_the_terminal) {
  const std::string text =
      text_of(1, {R"(client=c event=request op=c.1 verb=put key="a\u001b" value="b\nc")",
                  R"(event=request op=c.1 verb=put key="a\u001b")"});
  BOOST_TEST((!text.contains("\x1b") && text.find('\n') == text.size() - 1), text);
}

BOOST_AUTO_TEST_CASE(the_text_says_where_a_log_has_a_gap) {
  BOOST_TEST(text_of(5, {"node=1 event=started", "node=1 event=skips_lines of=debug",
                         "node=1 event=skipped_lines of=debug count=9",
                         "node=1 event=dropped_lines count=3", "node=2 event=started",
                         "node=1 event=started", "node=2 event=stopped"}) ==
             "node 1  up       started\n"
             "node 1  gap      begins: under load, its log skips steps\n"
             "node 1  gap      ends: its log lacks 9 lines of steps\n"
             "node 1  gap      its log has lost 3 earlier lines\n"
             "node 2  up       started\n"
             "node 1  gap      its log file has no stop, and may lack its last lines\n"
             "node 1  up       started\n"
             "node 2  down     stopped\n"
             "node 1  gap      its log ends here, without a stop\n");
}

BOOST_AUTO_TEST_CASE(a_clients_probe_of_an_address_is_left_out) {
  BOOST_TEST(text_of(1, {"event=request op=c-ping.1 verb=ping",
                         "event=answer op=c-ping.1 verb=ping result=ok"})
                 .empty());
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::logs
