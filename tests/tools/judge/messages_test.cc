// Tests how the judge handles single messages: the services seq-kv and lww-kv, Maelstrom's rules,
// broken JSON, and the requests that a message carries.
#include <set>
#include <string>

#include <boost/test/unit_test.hpp>

#include "tools/judge/diagnosis/carried_requests.h"
#include "tools/judge/diagnosis/json_break.h"
#include "tools/judge/diagnosis/maelstrom_rules.h"
#include "tools/judge/diagnosis/scenario_words.h"
#include "tools/judge/services.h"

namespace kv::judge {
BOOST_AUTO_TEST_SUITE(tools_judge_messages)

namespace {

using boost::json::object;

object ask(Services& services, const std::string& service, const std::string& src, object body) {
  body["key"] = 1;
  return services.answer({1}, {.src = src, .dest = service, .body = std::move(body)});
}

/// Returns services to which n0 has written the values from 1 to `writes`.
Services after_writes(const std::string& service, int writes) {
  Services services{Random{1}};
  for (int value = 1; value <= writes; ++value) {
    ask(services, service, "n0", {{"type", "write"}, {"value", value}});
  }
  return services;
}

std::int64_t read_by(Services& services, const std::string& service, const std::string& src) {
  return ask(services, service, src, {{"type", "read"}}).at("value").as_int64();
}

std::string line_of(const std::string& src, const std::string& dest, const std::string& body) {
  return R"({"src":")" + src + R"(","dest":")" + dest + R"(","body":)" + body + "}";
}

/// Returns the report of MaelstromRules on this line, after the client c1 has sent its requests 1
/// and 2.
std::string report_on(const std::string& line) {
  MaelstromRules rules{2};
  rules.record_request({.src = "c1", .dest = "n0", .body = {{"msg_id", 2}}});
  const Result<maelstrom::Message> message = maelstrom::parse_message(line.substr(line.find('{')));
  BOOST_REQUIRE(message);
  rules.check_line({{1}, 5, line}, &*message);
  return rules.report();
}

void expect_part(const std::string& text, const std::string& part) {
  BOOST_TEST(text.contains(part), text << " lacks " << part);
}

}  // namespace

// A read may see any of the last 32 states, but no state older than one that its client has seen.
BOOST_AUTO_TEST_CASE(seq_kv_returns_stale_values_but_none_older_than_the_client_has_seen) {
  Services services = after_writes("seq-kv", 100);
  std::set<std::int64_t> values;
  for (int client = 1; client <= 1000; ++client) {
    const std::string name = "c" + std::to_string(client);
    const std::int64_t first = read_by(services, "seq-kv", name);
    values.insert(first);
    BOOST_REQUIRE(read_by(services, "seq-kv", name) >= first);
  }
  BOOST_TEST((values.size() == 32 && *values.begin() == 69));
  BOOST_TEST(read_by(services, "seq-kv", "n0") == 100);
}

// A cas that would change the value is always executed on the latest state.
BOOST_AUTO_TEST_CASE(the_service_seq_kv_may_use_a_stale_state_for_a_cas_that_changes_nothing) {
  Services services = after_writes("seq-kv", 2);
  const auto successes = [&services](int first_client, const object& body) {
    int count = 0;
    for (int client = first_client; client < first_client + 100; ++client) {
      count += ask(services, "seq-kv", "c" + std::to_string(client), body).at("type") != "error";
    }
    return count;
  };
  BOOST_TEST(successes(100, {{"type", "cas"}, {"from", 1}, {"to", 1}}) > 0);
  BOOST_TEST(successes(200, {{"type", "cas"}, {"from", 1}, {"to", 3}}) == 0);
  BOOST_TEST(successes(300, {{"type", "cas"}, {"from", 2}, {"to", 2}}) < 100);
  BOOST_TEST(read_by(services, "seq-kv", "n0") == 2);
}

// Reads of one key keep returning two different values, even after many writes to other keys.
BOOST_AUTO_TEST_CASE(the_two_replicas_of_the_service_lww_kv_never_converge) {
  Services services = after_writes("lww-kv", 100);
  for (int key = 2; key < 200; ++key) {
    services.answer(
        {1},
        {.src = "n0", .dest = "lww-kv", .body = {{"type", "write"}, {"key", key}, {"value", 0}}});
  }
  std::set<std::int64_t> values;
  for (int read = 0; read < 100; ++read) {
    values.insert(read_by(services, "lww-kv", "n0"));
  }
  BOOST_TEST((values.size() == 2 && values.contains(100)));
}

BOOST_AUTO_TEST_CASE(a_line_that_maelstrom_accepts_is_not_reported) {
  for (const std::string& line :
       {line_of("n1", "c1", R"({"type":"read_ok","in_reply_to":1,"msg_id":9,"value":null})"),
        line_of("n0", "c1", R"({"type":"error","in_reply_to":2,"code":11,"leader":"n1"})"),
        line_of("n0", "c0", R"({"type":"init_ok","in_reply_to":1,"more":1})"),
        line_of("c1", "n1", R"({"anything":1.5},"id":7)"),
        line_of("c1", "lin-kv", R"({"type":"cas"})")}) {
    BOOST_TEST(report_on(line) == "");
  }
}

BOOST_AUTO_TEST_CASE(a_line_that_maelstrom_rejects_is_reported_with_its_number_and_the_reason) {
  const auto answer = [](const std::string& fields) {
    return report_on(line_of("n0", "c1", "{" + fields + "}"));
  };
  expect_part(
      answer(R"("type":"write_ok","in_reply_to":1,"value":3,"term":1)"),
      R"(Maelstrom would reject line 5 of n0's output: write_ok must not have a field "value".)");
  expect_part(answer(R"("type":"cas_ok","in_reply_to":3)"), "c1 has sent no such");
  expect_part(answer(R"("type":"cas_ok","in_reply_to":1.0)"), R"("in_reply_to" is not a plain)");
  expect_part(answer(R"("type":"cas_ok","in_reply_to":1,"msg_id":null)"), R"("msg_id" is not)");
  expect_part(answer(R"("type":"read_ok","in_reply_to":1,"value":3.0)"), R"("value" is not)");
  expect_part(report_on(line_of("n0", "c0", R"({"type":"init_ok","in_reply_to":0})")), "c0 has");
  expect_part(report_on(line_of("n2", "n1", "{}")), R"(src "n2" does not exist)");
  expect_part(report_on(line_of("\\u001b", "n1", "{}")), R"(src "\x1b" does not exist)");
  expect_part(report_on(line_of("n0", "c9", "{}")), R"(dest "c9" does not exist)");
  expect_part(report_on(line_of("n0", "n1", R"({},"id":null)")), R"(it has "id":null beside)");
  expect_part(report_on(line_of("n0", "n1", R"({},"at":1)")), R"(it has "at":1 beside)");
  expect_part(report_on(line_of("n0", "lin-tso", R"({"type":"read"})")), "never answers");
  expect_part(report_on("\xef\xbb\xbf" + line_of("n0", "n1", "{}")), "byte order mark");
}

BOOST_AUTO_TEST_CASE(broken_json_is_reported_with_the_offset_and_the_cause_of_the_error) {
  BOOST_TEST(json_break_text(R"({"a":1})") == "");
  BOOST_TEST(
      json_break_text(R"({"é":NaN})") ==
      "\nThe JSON breaks at byte 7: NaN is not a valid JSON value.\n    {\"é\":NaN}\n         ^");
  const std::string message = R"({"a":")" + std::string(5000, 'x') + "\"}";
  expect_part(json_break_text(message + message), "byte 5009: a second message begins");
  expect_part(json_break_text(message + message), "xx\"}{\"a\"");
  expect_part(json_break_text(message + " sent"), "more text follows");
  expect_part(json_break_text("{"), "byte 2: the line ends too early");
  expect_part(json_break_text("2026-01-02 elected"), "byte 1: a message must begin with {");
  expect_part(json_break_text("{\"a\":\"\x1b[2J\"}"), "must be escaped.\n    {\"a\":\"\\x1b[2J");
  expect_part(json_break_text("{\"a\":\"\xff\"}"), "byte 7: this byte is not UTF-8");
}

// A write is recognized by its value, and a read by the name of its client.
BOOST_AUTO_TEST_CASE(client_requests_are_recognized_inside_messages_between_nodes) {
  CarriedRequests requests;
  requests.add({.src = "c1", .body = {{"type", "write"}, {"key", 7}, {"value", 100001}}});
  requests.add({.src = "c2", .body = {{"type", "cas"}, {"key", 7}, {"from", 100001}, {"to", 0}}});
  requests.add({.src = "c3", .body = {{"type", "read"}, {"key", 7}}});
  const auto carried_by = [&requests](const std::string& body) {
    const std::string line = line_of("n0", "n1", body);
    const RequestSet found = requests.find_in(*maelstrom::parse_message(line), line);
    return std::string{found.contains(0) ? "w" : ""} + (found.contains(1) ? "0" : "") +
           (found.contains(2) ? "r" : "");
  };
  BOOST_TEST(carried_by(R"({"log":[")" + std::string(99999, 'x') + R"(",100001,"c3"]})") == "wr");
  BOOST_TEST(carried_by(R"({"command":"put 7 100001"})") == "w");
  BOOST_TEST(carried_by(R"({"a":1000010,"b":2.100001,"c":"c33","term":7,"index":0})") == "");
  BOOST_TEST(carried_by(R"({"log":[{"op":{"Key":7,"To":0}}]})") == "0");
  BOOST_TEST(carried_by(R"({"log":[["cas",7,100001,0]]})") == "w0");
  BOOST_TEST(carried_by(R"({"store":{"7":0}})") == "0");
  BOOST_TEST(carried_by(R"({"key":8,"value":0})") == "");
}

BOOST_AUTO_TEST_CASE(the_faults_of_a_scenario_are_printed_with_the_node_names_of_maelstrom) {
  BOOST_TEST(scenario_words("1s partition 1,2|3") == "partition n0,n1|n2");
  BOOST_TEST(scenario_words("500ms slow leader 2 delay=20ms (node 1)") ==
             "slow leader n1 delay=20ms (n0)");
  BOOST_TEST(scenario_words("0s pause 3: skipped, n2 does not run") ==
             "pause n2: skipped, n2 does not run");
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::judge
