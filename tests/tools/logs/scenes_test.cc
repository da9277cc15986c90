// Tests the scenes of phases 1 and 2, and of incomplete logs. tests/claims/ checks phases 3 to 5.
#include <fmt/format.h>

#include <boost/test/unit_test.hpp>

#include "common/core/joined.h"
#include "common/core/text/wrapping.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/steps/scene_reader.h"
#include "tools/logs/steps/scene_text.h"

namespace kv::logs {
namespace {

using LogLines = std::vector<std::string>;

/// The lines are given times 1 ms apart.
std::vector<Scene> scenes_in(const LogLines& lines) {
  SceneReader reader;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    reader.add(fmt::format("2026-01-01T00:00:00.{:03}000Z info {}", i, lines[i]));
  }
  return reader.finish();
}

/// Returns the terminal's text for these log lines.
std::string narrated(const LogLines& lines, std::size_t columns = 0) {
  std::string text;
  for (const Scene& scene : scenes_in(lines)) {
    text += terminal_text(scene, columns);
  }
  return text;
}

std::string steps_file_of(const LogLines& lines) {
  StepsText steps;
  std::string text;
  for (const Scene& scene : scenes_in(lines)) {
    text += steps.of(scene);
  }
  return text;
}

/// Adds a message of Paxos that arrives.
void add_message(LogLines& lines, int from, int to, std::string_view what) {
  const std::string fields = fmt::format("msg={} ballot=1.1.1 name={}", lines.size(), what);
  lines.push_back(fmt::format("phase=4 node={} event=send to={} {}", from, to, fields));
  lines.push_back(fmt::format("phase=4 node={} event=receive from={} {}", to, from, fields));
}

/// Returns the log of a write at leader 1 of Paxos. The acceptors `early` accept before the
/// decision, and `late` after the answer.
LogLines paxos_write(int size, const std::vector<int>& early, const std::vector<int>& late) {
  LogLines lines{"phase=4 node=1 event=leader ballot=1.1.1 members=" +
                     joined(nodes_up_to(static_cast<std::uint32_t>(size)), ","),
                 "phase=4 node=1 event=request op=c.1 verb=put key=k",
                 "phase=4 node=1 event=in_slot op=c.1 slot=2 ballot=1.1.1"};
  for (int node = 2; node <= size; ++node) {
    add_message(lines, 1, node, "accept slot=2");
  }
  const auto accept = [&lines](int node) {
    lines.push_back(fmt::format("phase=4 node={} event=sync", node));
    if (node != 1) {
      add_message(lines, node, 1, "accepted first=2 last=2");
    }
    lines.push_back(
        fmt::format("phase=4 node=1 event=accepted first=2 slot=2 ballot=1.1.1 from={}", node));
  };
  std::ranges::for_each(early, accept);
  lines.emplace_back("phase=4 node=1 event=chosen slot=2 ballot=1.1.1");
  lines.emplace_back("phase=4 node=1 event=answer op=c.1 verb=put result=ok");
  std::ranges::for_each(late, accept);
  return lines;
}

std::size_t times_in(std::string_view text, std::string_view part) {
  std::size_t times = 0;
  for (std::size_t at = text.find(part); at != text.npos; at = text.find(part, at + 1)) {
    ++times;
  }
  return times;
}

std::vector<std::string> with_client(std::string_view steps, const std::vector<std::string>& more) {
  std::vector<std::string> lines{fmt::format("phase=2 event=started {}", steps),
                                 "phase=2 event=listening rpc=127.0.0.1:7",
                                 "client=c event=start server=127.0.0.1:7"};
  lines.append_range(more);
  return lines;
}

const std::string put_asked = "client=c event=request op=c.1 verb=put key=k value=blue";
const std::string put_arrives = "phase=2 event=request op=c.1 verb=put key=k transport=rpc";
const std::string put_answered =
    "phase=2 event=answer op=c.1 verb=put key=k result=ok transport=rpc";
const std::string put_returns = "client=c event=answer op=c.1 result=ok";

}  // namespace

BOOST_AUTO_TEST_SUITE(tools_scenes)

BOOST_AUTO_TEST_CASE(a_repeated_put_is_shown_as_a_repetition) {
  const std::string text = narrated(
      with_client("steps=yes", {put_asked, put_arrives, put_answered, put_arrives,
                                "phase=2 event=repetition op=c.1", put_answered, put_returns}));
  BOOST_TEST(times_in(text, " store ") == 1, text);
  BOOST_TEST(times_in(text, " repetition ") == 1, text);
}

// The same request arrives twice. This server logs no steps, so no `repetition` line marks the
// second arrival.
BOOST_AUTO_TEST_CASE(a_repeated_put_is_shown_to_store_its_value_only_once) {
  const std::string text = narrated(with_client(
      "", {put_asked, put_arrives, put_answered, put_arrives, put_answered, put_returns}));
  BOOST_TEST(times_in(text, " store ") == 1, text);
  BOOST_TEST(times_in(text, "repetition") == 0, text);
}

BOOST_AUTO_TEST_CASE(an_answer_after_a_timeout_is_not_shown_as_returned_to_the_caller) {
  BOOST_TEST(
      times_in(narrated(with_client("", {put_asked, put_arrives, put_answered, put_returns})),
               "the stub returns it") == 1);
  const std::string late = narrated(
      with_client("", {put_asked, "client=c event=timeout op=c.1", put_arrives, put_answered}));
  BOOST_TEST(times_in(late, "the stub returns it") == 0, late);
  BOOST_TEST(times_in(late, "has stopped waiting") == 1, late);
}

// The server refuses one copy of the write. It may have executed the other copy before that.
BOOST_AUTO_TEST_CASE(a_refusal_that_the_client_takes_as_unknown_is_shown_as_unknown) {
  const std::string refused = "phase=2 event=answer op=c.1 verb=put result=unavailable";
  const std::string ends = "client=c event=answer op=c.1 result=";
  const std::string text = narrated(with_client(
      "", {put_asked, put_arrives, put_arrives, refused, put_answered, ends + "unknown"}));
  BOOST_TEST(text.find("UNKNOWN") < text.find("one copy of the write got UNAVAILABLE"), text);
  BOOST_TEST(times_in(text, "UNAVAILABLE") == 1, text);
  BOOST_TEST(times_in(text, "has stopped waiting") == 1, text);
  const std::string once =
      narrated(with_client("", {put_asked, put_arrives, refused, ends + "unavailable"}));
  BOOST_TEST(times_in(once, "UNKNOWN") == 0, once);
}

// Neither client's start is in the log. The server logs the request of client c, but not the
// request of client d.
BOOST_AUTO_TEST_CASE(only_clients_whose_requests_reach_this_server_are_shown) {
  const std::string text = narrated(
      {"phase=2 event=started", "client=d event=request op=d.1 verb=get key=far", put_asked,
       put_arrives, put_answered, put_returns, "client=d event=timeout op=d.1"});
  BOOST_TEST(times_in(text, "PUT k blue") == 1, text);
  BOOST_TEST(times_in(text, "far") == 0, text);
}

BOOST_AUTO_TEST_CASE(a_reply_is_never_shown_in_a_row_above_the_request_that_it_answers) {
  const auto sends = [](int from, int to, std::string_view what) {
    return fmt::format("phase=5 node={} event=send msg=1 to={} term=2 name={}", from, to, what);
  };
  const std::string text = narrated(
      {sends(1, 2, "append_entries first=4 last=4"), sends(1, 3, "append_entries first=4 last=4"),
       sends(1, 5, "append_entries first=4 last=4"), sends(2, 1, "appended match=4"),
       sends(5, 1, "appended mismatch=3"), sends(1, 5, "append_entries first=3 last=4"),
       sends(3, 1, "appended match=4"), sends(5, 1, "appended match=4")});
  BOOST_TEST(text.find("  2 3 → 1") < text.find("index 3 to 4"), text);
  BOOST_TEST(text.rfind("appended") > text.find("index 3 to 4"), text);
}

// Before a leader answers a read, it confirms by heartbeats that it still leads. Round 9 does that
// here. A late message of round 8 must not count.
BOOST_AUTO_TEST_CASE(a_read_shows_only_the_heartbeat_round_that_confirms_it) {
  const std::string text =
      narrated({"phase=5 node=1 event=leader term=1 members=1,2,3",
                "phase=5 node=1 event=request op=c.1 verb=get key=k",
                "phase=5 node=2 event=receive msg=1 from=1 name=heartbeat term=1 round=8",
                "phase=5 node=1 event=send msg=2 to=2 name=heartbeat term=1 round=9",
                "phase=5 node=1 event=send msg=3 to=3 name=heartbeat term=1 round=9",
                "phase=5 node=1 event=receive msg=1 from=3 name=confirmed term=1 round=9",
                "phase=5 node=1 event=answer op=c.1 verb=get result=not_found"});
  BOOST_TEST(times_in(text, "still leads") == 1, text);
  BOOST_TEST(times_in(text, "cost: 3 messages") == 1, text);
}

BOOST_AUTO_TEST_CASE(a_reads_cost_counts_a_round_that_also_carries_entries) {
  const std::string text = narrated(
      {"phase=5 node=1 event=leader term=1 members=1,2,3",
       "phase=5 node=1 event=request op=c.1 verb=get key=k",
       "phase=5 node=1 event=send msg=2 to=2 name=append_entries first=3 last=3 term=1 round=9",
       "phase=5 node=1 event=send msg=3 to=3 name=heartbeat term=1 round=9",
       "phase=5 node=1 event=receive msg=1 from=3 name=confirmed term=1 round=9",
       "phase=5 node=1 event=answer op=c.1 verb=get result=not_found"});
  BOOST_TEST(times_in(text, "cost: 3 messages") == 1, text);
}

BOOST_AUTO_TEST_CASE(the_steps_file_shows_two_replies_before_the_decision_in_whatever_order) {
  const std::string text = steps_file_of(paxos_write(5, {1, 2, 3}, {4, 5}));
  BOOST_TEST(text.contains("  first 2 of acceptors B C D E → leader: accepted\n"), text);
  BOOST_TEST(text.contains("chosen\n      any 3 of 5 suffice, counting itself;"), text);
  BOOST_TEST(text.contains("client: OK\n  the other 2 → leader: accepted\n"), text);
  BOOST_TEST(steps_file_of(paxos_write(5, {5, 1, 3}, {4, 2})) == text);
  BOOST_TEST(steps_file_of(paxos_write(5, {5, 4, 3}, {1, 2})) == text);
}

BOOST_AUTO_TEST_CASE(the_replies_that_a_decision_needs_depend_on_the_members_that_can_vote) {
  BOOST_TEST(steps_file_of(paxos_write(3, {1, 3}, {2})).contains("  the first of acceptors B C →"));
  BOOST_TEST(steps_file_of(paxos_write(7, {1, 2, 3, 4}, {5})).contains("  first 3 of acceptors"));
  const std::string just_enough = steps_file_of(paxos_write(5, {1, 2, 3}, {}));
  BOOST_TEST(just_enough.contains("  acceptors B C → leader: accepted"), just_enough);
  BOOST_TEST(!just_enough.contains("the other 0"), just_enough);
  LogLines lines = paxos_write(5, {2, 3, 4}, {5});
  lines.insert(lines.begin() + 1, "phase=4 node=1 event=role_died role=acceptor");
  const std::string text = steps_file_of(lines);
  BOOST_TEST((text.contains("  first 3 of acceptors") && text.contains(" 3 of 5 suffice;")), text);
}

BOOST_AUTO_TEST_CASE(the_steps_file_shows_that_a_read_and_an_election_need_only_a_majority) {
  LogLines lines{"phase=4 node=1 event=request op=c.0 verb=ping",
                 "phase=4 node=1 event=answer op=c.0 verb=ping result=ok"};
  const auto ask_all = [&lines](std::string_view request, std::string_view reply) {
    for (const int node : {2, 3, 4, 5}) {
      add_message(lines, 1, node, request);
      add_message(lines, node, 1, reply);
    }
  };
  ask_all("prepare", "promise");
  lines.emplace_back("phase=4 node=1 event=leader ballot=1.1.1 members=1,2,3,4,5");
  lines.emplace_back("phase=4 node=1 event=request op=c.1 verb=get key=k");
  ask_all("heartbeat round=7", "confirmed round=7");
  lines.emplace_back("phase=4 node=1 event=answer op=c.1 verb=get result=not_found");
  const std::string text = steps_file_of(lines);
  BOOST_TEST(text.contains("  first 2 of acceptors B C D E → proposer A: promise\n"), text);
  BOOST_TEST(text.contains("  first 2 of followers B C D E → leader A: confirmed\n"), text);
  BOOST_TEST(times_in(text, "  the other 2 → ") == 2, text);
}

BOOST_AUTO_TEST_CASE(the_terminal_and_the_steps_file_count_repeated_requests_and_replies) {
  LogLines lines = paxos_write(3, {1, 2}, {3});
  for (const int node : {2, 3}) {
    add_message(lines, 1, node, "accept slot=2");
    add_message(lines, node, 1, "accepted first=2 last=2");
  }
  const std::string cost =
      "  cost: 8 messages between replicas, 3 syncs\n"
      "    including 4 sent again, until 0.25 s after the answer\n";
  BOOST_TEST(narrated(lines).ends_with(cost), narrated(lines));
  BOOST_TEST(steps_file_of(lines).ends_with(cost), steps_file_of(lines));
}

BOOST_AUTO_TEST_CASE(a_cost_says_that_its_count_ends_when_the_client_gives_up) {
  LogLines lines{put_asked, "phase=4 node=1 event=request op=c.1 verb=put key=k",
                 "phase=4 node=1 event=in_slot op=c.1 slot=2 ballot=1.1.1"};
  add_message(lines, 1, 2, "accept slot=2");
  add_message(lines, 1, 2, "accept slot=2");
  lines.emplace_back("client=c event=timeout op=c.1");
  BOOST_TEST(narrated(lines).ends_with("    including 1 sent again\n"
                                       "    counted only until 0.25 s after the client gave up\n"),
             narrated(lines));
}

BOOST_AUTO_TEST_CASE(a_read_is_confirmed_by_the_round_that_its_first_query_has_caused) {
  const std::string query = "phase=4 node=2 event=read_query op=c.1 to=1";
  LogLines lines{"phase=4 node=1 event=leader ballot=1.1.1 members=1,2,3",
                 "phase=4 node=2 event=request op=c.1 verb=get key=k", query};
  add_message(lines, 2, 1, "read_query");
  add_message(lines, 1, 3, "heartbeat round=7");
  lines.push_back(query);
  add_message(lines, 3, 1, "confirmed round=7");
  add_message(lines, 1, 2, "read_grant");
  add_message(lines, 2, 1, "read_query");
  lines.emplace_back("phase=4 node=2 event=read_grant op=c.1 from=1");
  lines.emplace_back("phase=4 node=2 event=answer op=c.1 verb=get result=not_found");
  BOOST_TEST(narrated(lines).contains("still leads"), narrated(lines));
}

BOOST_AUTO_TEST_CASE(the_cost_has_the_reply_to_each_copy_that_a_raft_leader_has_appended) {
  const std::string text = narrated({"phase=5 node=2 event=request op=c.1 verb=put key=k",
                                     "phase=5 node=1 event=propose op=c.1 index=2 term=1",
                                     "phase=5 node=1 event=propose op=c.1 index=3 term=1",
                                     "phase=5 node=1 event=send msg=1 to=2 name=forward_reply",
                                     "phase=5 node=2 event=receive msg=1 from=1 name=forward_reply",
                                     "phase=5 node=2 event=forward_reply op=c.1 from=1",
                                     "phase=5 node=2 event=answer op=c.1 verb=put result=ok",
                                     "phase=5 node=1 event=send msg=2 to=2 name=forward_reply"});
  BOOST_TEST(text.contains("cost: 2 messages"), text);
}

BOOST_AUTO_TEST_CASE(a_prepare_that_left_before_the_request_is_no_step_of_the_write) {
  const std::string text =
      narrated({R"(phase=4 node=1 event=started choices="leader none")",
                "phase=4 node=1 event=send msg=1 to=2 name=prepare ballot=1.1.1",
                "phase=4 node=1 event=request op=c.1 verb=put key=k",
                "phase=4 node=2 event=receive msg=1 from=1 name=prepare ballot=1.1.1",
                "phase=4 node=1 event=answer op=c.1 verb=put result=ok"});
  BOOST_TEST(!text.contains("prepare"), text);
}

// The list with five members applies from slot 20 on. A lagging node then logs the older list with
// three members, which must apply only to the slots before 20.
BOOST_AUTO_TEST_CASE(a_late_line_with_an_old_member_list_changes_no_paxos_voters) {
  Members members;
  members.observe(step_of(1, "phase=4 node=1 event=members from_slot=20 members=1,2,3,4.2,5.3"));
  members.observe(step_of(2, "phase=4 node=2 event=members from_slot=2 members=1,2,3"));
  BOOST_TEST(members.now().size() == 5);
  BOOST_TEST(members.voters(1, 3, 19).is_majority({1, 2}));
  BOOST_TEST(!members.voters(1, 3, 20).is_majority({1, 2}));
  BOOST_TEST(members.voters(1, 3, 20).is_majority({1, 4, 5}));
}

BOOST_AUTO_TEST_CASE(the_step_for_a_lock_event_says_that_the_thread_waited_for_the_lock) {
  const std::string text = narrated(with_client(
      "", {put_arrives, "phase=2 event=lock op=c.1 shard=3 shards=8 waited=yes", put_answered}));
  BOOST_TEST(times_in(text, "shard 3 of 8: it had to wait") == 1, text);
}

BOOST_AUTO_TEST_CASE(a_refusal_is_shown_with_its_reason_only_if_that_was_logged) {
  const std::string refusal =
      "phase=5 node=2 event=send msg=1 to=1 name=appended mismatch=4 term=3";
  const std::string why = "phase=5 node=2 event=append_refused term=3 for=1 previous=4 why=";
  BOOST_TEST(narrated({refusal}).ends_with(" refused\n"));
  BOOST_TEST(times_in(narrated({why + "old_term", refusal}), "earlier term") == 1);
  BOOST_TEST(times_in(narrated({why + "mismatch", refusal}), "go back") == 1);
}

// A log may have only the number of adopted values, in the field `adopted` of the `leader` line.
BOOST_AUTO_TEST_CASE(values_adopted_from_earlier_ballots_are_shown_without_their_own_lines) {
  const std::string text =
      narrated({"phase=4 node=2 event=leader ballot=3.2.1 chosen=4 adopted=1"});
  BOOST_TEST(times_in(text, "node 2 is the leader") == 1, text);
  BOOST_TEST(times_in(text, "earlier ballots") == 1, text);
}

BOOST_AUTO_TEST_CASE(a_late_winner_of_a_lower_ballot_is_not_called_the_leader) {
  const std::string text = narrated({"phase=4 node=5 event=leader ballot=9.5.1",
                                     "phase=4 node=1 event=leader ballot=9.1.1",
                                     "phase=4 node=2 event=leader ballot=10.2.1"});
  BOOST_TEST(times_in(text, "node 5 is the leader") == 1, text);
  BOOST_TEST(times_in(text, "node 1 is the leader") == 0, text);
  BOOST_TEST(times_in(text, "node 2 is the leader") == 1, text);
}

BOOST_AUTO_TEST_CASE(a_restart_of_an_acceptor_is_shown_before_its_next_promise) {
  const std::string text =
      narrated({"phase=4 node=2 event=role_died role=acceptor",
                "phase=4 node=1 event=send msg=1 to=2 name=prepare ballot=3.1.1 from_slot=6",
                "phase=4 node=2 event=role_born role=acceptor",
                "phase=4 node=2 event=send msg=2 to=1 name=promise ballot=3.1.1 accepted=0"});
  BOOST_TEST_REQUIRE(times_in(text, "promise") == 1, text);
  BOOST_TEST(text.find("its acceptor restarted") < text.find("promise"), text);
}

BOOST_AUTO_TEST_CASE(a_replica_is_up_above_its_catching_up_whenever_it_becomes_ready) {
  const auto text_if_ready_at = [](std::ptrdiff_t place) {
    LogLines lines{"phase=4 process=cluster event=cluster_ready",
                   "phase=4 process=cluster event=replica_ended on=3",
                   "phase=4 node=3 event=started"};
    add_message(lines, 3, 1, "learn");
    add_message(lines, 1, 3, "learned");
    lines.insert(lines.begin() + place, "phase=4 process=cluster event=replica_ready on=3");
    return steps_file_of(lines);
  };
  const std::string text = text_if_ready_at(3);
  BOOST_TEST_REQUIRE(text.contains("catches up"), text);
  BOOST_TEST(text.find("is up") < text.find("catches up"), text);
  BOOST_TEST(text_if_ready_at(5) == text);
  BOOST_TEST(text_if_ready_at(7) == text);
}

BOOST_AUTO_TEST_CASE(control_and_text_direction_characters_in_a_key_never_reach_the_terminal) {
  const std::string text = narrated(with_client(
      "", {R"(phase=2 event=request op=c.1 verb=get key="\u001b\u00ff\u00e2\u0080\u00ae")",
           put_answered}));
  BOOST_TEST(text.starts_with(R"(GET \x1b\xff\xe2\x80\xae)"
                              "\n"),
             text);
}

BOOST_AUTO_TEST_CASE(long_values_and_wide_characters_are_fitted_to_every_terminal_width) {
  std::string value(150, 'x');
  for (int i = 0; i < 30; ++i) {
    value += "色";
  }
  const auto lines =
      with_client("", {"client=c event=request op=c.1 verb=get key=" + value,
                       "phase=2 event=request op=c.1 verb=get key=k transport=rpc method=get",
                       "phase=2 event=answer op=c.1 verb=get key=k result=ok transport=rpc",
                       put_returns + " value=" + value});
  BOOST_TEST(times_in(narrated(lines), "GET " + value) == 1);
  for (std::size_t columns = terminal_columns_min; columns <= terminal_columns_max; ++columns) {
    const std::string text = narrated(lines, columns);
    BOOST_TEST(times_in(text, "色") == 60);
    for (std::string_view rest = text; !rest.empty();) {
      const std::string_view line = take_item(rest, '\n');
      BOOST_TEST(line.size() - times_in(line, "色") - 2 * times_in(line, "→") <= columns, text);
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::logs
