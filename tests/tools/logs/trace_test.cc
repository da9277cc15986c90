// Tests that a trace separates one operation's path from all others in the same logs.
#include "tools/logs/trace/trace.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>

#include <boost/test/unit_test.hpp>

#include "tools/logs/pages/page_text.h"
#include "tools/logs/trace/space_time.h"
#include "tools/logs/trace/trace_arrows.h"

namespace kv::logs {
namespace {

constexpr std::string_view log =
    "2026-11-20T12:00:00.000000Z info phase=3 client=tcp event=request op=c.7 verb=put key=k\n"
    "2026-11-20T12:00:00.000100Z info phase=3 node=1 event=request op=c.7 verb=put key=k\n"
    "2026-11-20T12:00:00.000150Z debug phase=3 node=1 role=coordinator event=begin txn=1.2.3 "
    "op=c.7\n"
    "2026-11-20T12:00:00.000160Z debug phase=3 node=1 event=begin txn=1.2.30 op=c.70\n"
    "2026-11-20T12:00:00.000300Z debug phase=3 node=2 event=prepare txn=1.2.3 from=1\n"
    "2026-11-20T12:00:00.000310Z debug phase=3 node=2 event=prepare txn=1.2.30 from=1\n"
    "2026-11-20T11:00:00.000000Z warn phase=3 process=cluster event=fault_begins on=5\n"
    "2026-11-20T12:00:00.100000Z warn phase=3 process=cluster event=fault_begins on=3 "
    "what=\"crash 3\"\n"
    "2026-11-20T12:00:00.210300Z info phase=3 node=1 event=answer op=c.7 result=ok us=210200\n"
    "2026-11-20T12:00:00.900000Z debug phase=3 node=2 event=apply txn=1.2.3\n"
    "2026-11-20T12:00:01.000000Z warn phase=3 process=cluster event=fault_ends on=3\n"
    "2026-11-20T12:00:02.000000Z info phase=3 node=1 event=request op=c.8 "
    "why=\"txn=1.2.3 op=c.7\"\n";

std::vector<Step> steps_of(const std::string& op, std::string_view text = log) {
  const auto path = std::filesystem::temp_directory_path() / ("trace-" + std::to_string(getpid()));
  std::ofstream{path} << text;
  Traces traces{{op}};
  const Result<> read = traces.read({path});
  BOOST_TEST(read.has_value(), read.error().message);
  std::filesystem::remove(path);
  return traces.steps_of(op);
}

/// Returns a log of that phase with these lines, 2 ms apart.
std::string log_of(int phase, const std::vector<std::string>& lines) {
  std::string text;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    text += "2026-11-20T12:00:00." + std::to_string(100 + 2 * i) +
            "000Z debug phase=" + std::to_string(phase) + " " + lines[i] + "\n";
  }
  return text;
}

/// Returns the node and event of each step: "1:propose 2:append".
std::string path_of(const std::vector<Step>& steps) {
  std::string path;
  for (const Step& step : steps) {
    path += (path.empty() ? "" : " ") + std::to_string(step.node) + ":" + step.event;
  }
  return path;
}

/// Returns the messages as "SENDER:event>RECEIVER:event", such as "2:forwarded>1:propose". A "?"
/// stands for an event that no log line shows.
std::string messages_of(const std::vector<Step>& steps) {
  std::string text;
  for (const Arrow& arrow : arrows_of(steps)) {
    text += std::to_string(arrow.from) + ":" + (arrow.sent ? steps[*arrow.sent].event : "?") +
            (arrow.unseen ? "~" : ">") + std::to_string(arrow.to) + ":" +
            (arrow.arrived ? steps[*arrow.arrived].event : "?") + " ";
  }
  return text;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(tools_trace)

// The traced entry has index 7. The first `commit` line with an index of at least 7 commits it.
BOOST_AUTO_TEST_CASE(a_trace_shows_only_the_commit_line_that_commits_its_entry) {
  const auto steps = steps_of("a.1", log_of(5, {"node=1 event=commit term=1 index=5 from=1",
                                                "node=1 event=propose op=a.1 index=7 term=1",
                                                "node=1 event=commit term=1 index=6 from=2",
                                                "node=1 event=commit term=1 index=8 from=2",
                                                "node=1 event=apply op=a.1 index=7 term=1",
                                                "node=1 event=commit term=1 index=9 from=1",
                                                "node=1 event=commit term=1 index=10 from=3"}));
  BOOST_TEST_REQUIRE(path_of(steps) == "1:propose 1:commit 1:apply");
  BOOST_TEST(steps[1].rest == "term=1 index=8 from=2");
}

BOOST_AUTO_TEST_CASE(the_steps_of_an_entry_that_overwrites_the_traced_entry_are_left_out) {
  const auto steps = steps_of("a.1", log_of(5, {"node=1 event=propose op=a.1 index=7 term=1",
                                                "node=3 event=append term=2 from=2 last=7",
                                                "node=2 event=acknowledged term=2 index=7 from=3",
                                                "node=2 event=commit term=2 index=7 from=3",
                                                "node=1 event=append term=2 from=2 last=7"}));
  BOOST_TEST(path_of(steps) == "1:propose");
}

BOOST_AUTO_TEST_CASE(an_entry_that_survives_an_election_is_committed_by_the_next_leader) {
  const auto steps = steps_of(
      "a.1", log_of(5, {"node=1 event=propose op=a.1 index=7 term=1",
                        "node=2 event=append term=1 from=1 last=7", "node=2 event=candidate term=2",
                        "node=3 event=vote term=2 for=2", "node=2 event=leader term=2",
                        "node=3 event=append term=2 from=2 last=8",
                        "node=1 event=append term=2 from=2 last=8",
                        "node=2 event=acknowledged term=2 index=8 from=3",
                        "node=2 event=commit term=2 index=8 from=3",
                        "node=2 event=apply op=a.1 index=7 term=2"}));
  BOOST_TEST(
      path_of(steps) ==
      "1:propose 2:append 2:candidate 3:vote 2:leader 3:append 2:acknowledged 2:commit 2:apply");
  BOOST_TEST(messages_of(steps) ==
             "1:propose>2:append 2:candidate>3:vote 3:vote>2:leader 2:leader>3:append "
             "3:append>2:acknowledged ");
}

// Node 1 proposes another value for slot 4. Then node 2 proposes the traced operation for the same
// slot, with a higher ballot.
BOOST_AUTO_TEST_CASE(a_trace_leaves_out_another_value_in_the_same_paxos_slot) {
  const auto steps = steps_of(
      "a.1",
      log_of(4,
             {"node=1 event=propose slot=4 ballot=1.1.1", "node=1 event=accept slot=4 ballot=1.1.1",
              "node=1 event=accepted slot=4 from=1 first=4 ballot=1.1.1",
              "node=2 event=propose slot=4 ballot=2.2.1",
              "node=2 event=in_slot op=a.1 slot=4 ballot=2.2.1",
              "node=3 event=accept slot=4 ballot=2.2.1",
              "node=2 event=accepted slot=4 from=3 first=4 ballot=2.2.1",
              "node=2 event=chosen slot=4 ballot=2.2.1 from=3", "node=2 event=apply op=a.1 slot=4",
              "node=2 event=chosen slot=5 ballot=2.2.1 from=1"}));
  BOOST_TEST(path_of(steps) == "2:propose 3:accept 2:accepted 2:chosen 2:apply");
}

BOOST_AUTO_TEST_CASE(a_trace_leaves_out_an_acceptance_that_skips_its_slot) {
  const auto steps = steps_of(
      "a.1", log_of(4, {"node=1 event=in_slot op=a.1 slot=4 ballot=1.1.1",
                        "node=1 event=accepted slot=5 from=2 first=3 slots=3-3,5-5 ballot=1.1.1",
                        "node=1 event=accepted slot=5 from=3 first=3 ballot=1.1.1"}));
  BOOST_TEST_REQUIRE(steps.size() == 1U);
  BOOST_TEST(steps[0].from == 3U);
}

BOOST_AUTO_TEST_CASE(a_trace_leaves_out_the_same_term_of_a_cluster_that_restarted_empty) {
  const auto steps = steps_of(
      "a.1", log_of(5, {"node=1 event=leader term=1", "node=1 event=propose op=a.1 index=2 term=1",
                        "node=1 event=leader term=1", "node=1 event=propose op=b.1 index=2 term=1",
                        "node=1 event=commit term=1 index=2 from=2"}));
  BOOST_TEST(path_of(steps) == "1:propose");
}

// Node 2 first forwards the write to node 3, which never logs its arrival ("~" marks that). Then
// node 2 forwards the write to the leader, node 1, which replies.
BOOST_AUTO_TEST_CASE(a_trace_shows_the_messages_of_a_forwarded_write) {
  const auto steps = steps_of(
      "a.1", log_of(5, {"node=2 event=forwarded op=a.1 to=3", "node=2 event=forwarded op=a.1 to=1",
                        "node=1 event=propose op=a.1 index=7 term=2",
                        "node=1 event=apply op=a.1 index=7 term=2",
                        "node=2 event=forward_reply op=a.1 from=1"}));
  BOOST_TEST(messages_of(steps) ==
             "2:forwarded~3:? 2:forwarded>1:propose 1:apply>2:forward_reply ");
}

BOOST_AUTO_TEST_CASE(a_message_that_is_resent_many_times_in_a_row_is_shown_as_only_two_steps) {
  const auto steps = steps_of("a.1", log_of(4, {6, "node=2 event=read_query op=a.1 to=3"}));
  BOOST_TEST_REQUIRE(steps.size() == 2U);
  BOOST_TEST(steps[0].rest == "to=3 times=5");
}

BOOST_AUTO_TEST_CASE(the_author_of_a_log_line_is_taken_only_from_the_fields_before_its_event) {
  const auto steps = steps_of(
      "a.1", log_of(1, {"client=cluster event=request op=a.1 value=\"a process=cluster b\"",
                        "client=b event=request op=b.1 value=\"a process=cluster b\"",
                        "event=request op=a.1 client=x node=9"}));
  BOOST_TEST_REQUIRE(path_of(steps) == "0:request 1:request");
  BOOST_TEST(steps[0].who == "client cluster");
}

BOOST_AUTO_TEST_CASE(a_trace_leaves_out_lines_of_another_phase_in_the_same_file) {
  const std::string raft =
      log_of(5, {"node=1 event=propose op=a.1 index=7 term=1", "node=1 event=totals",
                 "node=1 event=apply op=a.1 index=7 term=1"});
  const std::string paxos =
      log_of(4, {"node=1 event=chosen slot=7 ballot=1", "node=2 event=leader ballot=1.2.1"});
  BOOST_TEST(path_of(steps_of("a.1", raft + paxos)) == "1:propose 1:apply");
}

BOOST_AUTO_TEST_CASE(a_trace_includes_transaction_steps_and_concurrent_faults) {
  std::string events;
  for (const Step& step : steps_of("c.7")) {
    events += step.who + ":" + step.event + " ";
  }
  BOOST_TEST(events ==
             "client tcp:request node 1:request node 1:begin node 2:prepare cluster:fault_begins "
             "node 1:answer node 2:apply ");
}

BOOST_AUTO_TEST_CASE(a_step_names_the_node_that_sent_its_message) {
  const std::vector<Step> steps = steps_of("c.7");
  BOOST_TEST(steps.at(3).node == 2U);
  BOOST_TEST(steps.at(3).from == 1U);
  BOOST_TEST(steps.at(3).rest == "txn=1.2.3 from=1");
}

BOOST_AUTO_TEST_CASE(the_sender_of_a_prepare_is_taken_from_the_transaction_id) {
  const std::string line =
      "2026-11-20T12:00:00.000100Z debug phase=3 node=2 role=participant event=prepare op=a.1 "
      "txn=4.1.9\n";
  BOOST_TEST(steps_of("a.1", line).at(0).from == 4U);
}

BOOST_AUTO_TEST_CASE(the_sender_of_an_accept_is_taken_from_the_ballot) {
  const std::string line =
      "2026-11-20T12:00:00.000100Z debug phase=4 node=2 role=acceptor event=accept slot=9 "
      "ballot=7.3.1 op=a.1\n";
  BOOST_TEST(steps_of("a.1", line).at(0).from == 3U);
}

// The traced entry has index 7. The append up to index 9 is the first that includes it. Only that
// append and its acknowledgement belong to the trace.
BOOST_AUTO_TEST_CASE(a_raft_trace_shows_only_the_append_that_stores_its_entry) {
  const std::string at = "2026-11-20T12:00:00.0001";
  const std::string raft =
      at + "00Z debug phase=5 node=1 event=propose op=a.1 index=7 term=1\n" + at +
      "10Z debug phase=5 node=2 event=append term=1 from=1 last=6\n" + at +
      "20Z debug phase=5 node=2 event=append term=1 from=1 last=9\n" + at +
      "30Z debug phase=5 node=2 event=append term=1 from=1 last=12\n" + at +
      "40Z debug phase=5 node=1 event=acknowledged term=1 index=6 from=2\n" + at +
      "50Z debug phase=5 node=1 event=acknowledged term=1 index=9 from=2\n" + at +
      "60Z debug phase=5 node=1 event=acknowledged term=1 index=12 from=2\n";
  std::string events;
  for (const Step& step : steps_of("a.1", raft)) {
    events += step.event + " " + step.rest + "; ";
  }
  BOOST_TEST(events ==
             "propose index=7 term=1; append term=1 from=1 last=9; acknowledged term=1 index=9 "
             "from=2; ");
}

BOOST_AUTO_TEST_CASE(a_printed_trace_marks_each_step_in_the_column_of_its_node) {
  const std::string text = to_text(steps_of("c.7"), 3);
  BOOST_TEST(text.find("          ms  cl  1 2 3\n") == 0U, text);
  BOOST_TEST(text.contains("0.300      . o    prepare txn=1.2.3 from=1\n"), text);
  BOOST_TEST(text.contains("---- fault_begins on=3"), text);
}

BOOST_AUTO_TEST_CASE(a_trace_warns_of_a_clock_that_was_set_back) {
  const std::string late =
      "2026-11-20T12:00:01.000000Z info client=c event=request op=c.1 verb=ping\n";
  const std::string early =
      "2026-11-20T12:00:00.500000Z info client=c event=answer op=c.1 result=ok\n";
  BOOST_TEST(to_text(steps_of("c.1", late + early), 1).contains("a clock was set back"));
  BOOST_TEST(!to_text(steps_of("c.7"), 1).contains("clock"));
}

BOOST_AUTO_TEST_CASE(a_copy_of_a_log_does_not_duplicate_steps) {
  const std::string twice = std::string{log} + std::string{log};
  BOOST_TEST(steps_of("c.7", twice).size() == steps_of("c.7").size());
}

BOOST_AUTO_TEST_CASE(an_operation_that_is_in_no_log_has_no_steps) {
  BOOST_TEST(steps_of("c.9").empty());
}

BOOST_AUTO_TEST_CASE(log_text_cannot_close_the_script_element_of_a_trace_page) {
  std::vector<Step> steps = steps_of("c.7");
  steps.front().rest = "value=</script><script>";
  const std::string page = fill_page(trace_page, space_time_data("c.7", "why", steps, 3));
  std::size_t ends = 0;
  for (std::size_t at = page.find("</script>"); at != std::string::npos;
       at = page.find("</script>", at + 1)) {
    ++ends;
  }
  BOOST_TEST(ends == 2U);
  BOOST_TEST(page.contains("\\u003c/script>"));
  BOOST_TEST(!page.contains("http"));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::logs
