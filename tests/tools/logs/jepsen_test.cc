// `quintet check` on the files of Jepsen, Maelstrom and Porcupine.
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "tests/tools/logs/history_files.h"
#include "tools/logs/compare/check_command.h"

namespace kv::tools {
BOOST_AUTO_TEST_SUITE(tools_jepsen)

namespace {

using Lines = std::vector<std::string>;

CheckReport report_for(const Lines& lines, const std::string& before = "") {
  std::string text;
  for (const std::string& line : lines) {
    text.append(before).append(line).append("\n");
  }
  const HistoryFiles files;
  return check_files({files.add("history", text)}, {});
}

int exit_for(const Lines& lines, const std::string& before = "") {
  return report_for(lines, before).exit_code;
}

void expect_refusal(const Lines& lines, const std::string& why) {
  const CheckReport report = report_for(lines);
  BOOST_TEST(report.exit_code == 2);
  BOOST_TEST(report.error.contains(why), report.error);
}

/// Returns the events of a write of 3, followed by `more`.
Lines after_a_write(const Lines& more) {
  Lines lines{"0\t:invoke\t:write\t3", "0\t:ok\t:write\t3"};
  lines.append_range(more);
  return lines;
}

/// Returns Porcupine's lines for these operations, which run one after the other on the key "k".
Lines porcupine(const std::vector<std::pair<std::string, std::string>>& operations) {
  Lines lines;
  for (const auto& [function, value] : operations) {
    for (const char* const type : {":invoke", ":ok"}) {
      const bool asks = function == ":get" && lines.size() % 2 == 0;
      lines.push_back(std::string{"{:process 0, :type "}
                          .append(type)
                          .append(", :f ")
                          .append(function)
                          .append(", :key \"k\", :value ")
                          .append(asks ? "nil" : '"' + value + '"')
                          .append("}"));
    }
  }
  return lines;
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_jepsen_column_format_is_read_with_any_known_logger_prefix) {
  for (const char* const logger :
       {"", "INFO  jepsen.util - ", "INFO [2026-01-02 03:04:05,678] jepsen worker 1 - jepsen.util ",
        "2026-01-02 03:04:05,678{GMT}\tINFO\t[jepsen worker 1] jepsen.print: "}) {
    const auto with_read = [logger](const std::string& value) {
      return exit_for(after_a_write({":nemesis :info :start \"Cut {n1\"", "1 :invoke :read nil",
                                     "1 :ok :read " + value}),
                      logger);
    };
    BOOST_TEST((with_read("3") == 0 && with_read("4") == 1 && with_read("nil") == 1), logger);
  }
}

BOOST_AUTO_TEST_CASE(ordinary_lines_of_a_jepsen_log_are_ignored_even_if_they_quote_an_operation) {
  BOOST_TEST(exit_for({"Picked up JAVA_TOOL_OPTIONS", "INFO  jepsen.core - Running test:",
                       "{:concurrency 10,", "INFO  jepsen.util - 0 :invoke :write 3",
                       "INFO  jepsen.util - 0 :ok :write 3", "INFO  jepsen.util - Waiting for n1",
                       " {:process 1, :type :ok, :f :read, :value 9}"}) == 0);
}

// A failed compare-and-set (cas) says something about the stored value only with an error such as
// :precondition-failed or :key-does-not-exist.
BOOST_AUTO_TEST_CASE(the_meaning_of_a_failed_cas_depends_on_its_error_text) {
  const auto with_cas = [](const std::string& from, const std::string& error) {
    return exit_for(after_a_write(
        {"1 :invoke :cas [" + from + " 5]", "1 :fail :cas [" + from + " 5] " + error}));
  };
  BOOST_TEST(with_cas("3", "") == 0);
  BOOST_TEST(with_cas("4", ":precondition-failed") == 0);
  BOOST_TEST(with_cas("3", "[:precondition-failed \"had 4\"]") == 1);
  BOOST_TEST(with_cas("4", "[:key-does-not-exist nil]") == 1);
  BOOST_TEST(with_cas("3", "[:temporarily-unavailable not a leader]") == 0);
}

BOOST_AUTO_TEST_CASE(in_a_porcupine_log_a_failed_cas_means_that_the_value_differed_or_was_missing) {
  const Lines fails{"1 :invoke :cas [3 5]", "1 :fail :cas [3 5]"};
  BOOST_TEST(exit_for(fails, "INFO  jepsen.util - ") == 0);
  BOOST_TEST(exit_for(after_a_write(fails), "INFO  jepsen.util - ") == 1);
}

BOOST_AUTO_TEST_CASE(an_operation_that_timed_out_or_never_ended_may_take_effect_later) {
  for (const char* const end : {"1 :info :write :timed-out", ""}) {
    BOOST_TEST(exit_for(after_a_write({"1 :invoke :write 4", end, "2 :invoke :read nil",
                                       "2 :ok :read 3", "2 :invoke :read nil", "2 :ok :read 4"})) ==
               0);
  }
  BOOST_TEST(exit_for(after_a_write({"1 :invoke :write 4", "1 :fail :write 4",
                                     "2 :invoke :read nil", "2 :ok :read 4"})) == 1);
}

// The input has an enclosing list, tags, comments, line breaks inside a map, and values with keys.
BOOST_AUTO_TEST_CASE(the_jepsen_map_format_is_read_with_all_its_optional_syntax) {
  const auto with_read_of = [](const std::string& key) {
    return exit_for(
        {"; from Maelstrom",
         "[#jepsen.history.Op{:time 1 :type :invoke :process 0 :f :write :value [7 1]}",
         " {:time 2, :type :info, :process :nemesis, :f :start, :value [:cut {\"n}\" #{\"n2\"}}]}",
         " {:value [7 1], :f :write, ; a comment }", "  :time 3, :process 0, :type :ok}",
         " {:time 4 :type :invoke :process 1 :f :read :value [" + key +
             " nil]} {:time 5 :type :fail",
         "  :process 1 :f :read :value [" + key + " nil] :error [:key-does-not-exist \"\\\"\"]}]"});
  };
  BOOST_TEST(with_read_of("8") == 0);
  BOOST_TEST(with_read_of("7") == 1);
}

BOOST_AUTO_TEST_CASE(the_time_fields_order_the_events_even_if_the_lines_are_in_another_order) {
  BOOST_TEST(exit_for({"{:time 5 :type :invoke :process 0 :f :write :value 1}",
                       "{:time 6 :type :ok :process 0 :f :write :value 1}",
                       "{:time 1 :type :invoke :process 1 :f :read}",
                       "{:time 2 :type :ok :process 1 :f :read :value nil}"}) == 0);
}

// Each key starts with an empty string. The report of a wrong read names the write that the read
// has missed.
BOOST_AUTO_TEST_CASE(porcupine_histories_with_appends_are_checked) {
  BOOST_TEST(exit_for(porcupine({{":get", ""},
                                 {":append", "a"},
                                 {":append", "a"},
                                 {":get", "aa"},
                                 {":put", ""},
                                 {":get", ""}})) == 0);
  const auto expect_reason = [](const Lines& lines, const std::string& reason) {
    const std::string output = report_for(lines).output;
    BOOST_TEST(output.contains(reason), output);
  };
  expect_reason(porcupine({{":append", "a"}, {":append", "b"}, {":get", "a"}}),
                "A read that lacks an append: the get found \"a\", but append k b (");
  expect_reason(porcupine({{":append", "a"}, {":put", "b"}, {":append", "c"}, {":get", "ac"}}),
                "A read that lacks a put: the get found \"ac\", but put k b (");
  expect_reason(porcupine({{":append", "a"}, {":append", "b"}, {":get", "ba"}}),
                "An impossible read");
}

BOOST_AUTO_TEST_CASE(each_jepsen_file_is_checked_as_a_separate_history) {
  const HistoryFiles files;
  const std::string text =
      "0 :invoke :read nil\n0 :ok :read nil\n0 :invoke :write 1\n0 :ok :write 1\n";
  BOOST_TEST(check_files({files.add("one", text), files.add("two", text)}, {}).exit_code == 0);
}

BOOST_AUTO_TEST_CASE(a_truncated_file_gets_no_verdict) {
  const HistoryFiles files;
  const std::string text =
      "0 :invoke :write 12\n0 :ok :write 12\n0 :invoke :read nil\n0 :ok :read 1";
  BOOST_TEST(check_files({files.add("cut", text)}, {}).exit_code == 2);
}

BOOST_AUTO_TEST_CASE(ambiguous_input_is_refused_with_its_line_number) {
  expect_refusal(after_a_write({"1 :invoke :txn [[:r 1 nil]]"}), "line 3: f must be :read");
  expect_refusal(after_a_write({"1 :ok :read 3"}),
                 "line 3: process 1 completes an operation that it has not invoked");
  expect_refusal(after_a_write({"1 :invoke :write [1 2]"}), "line 3: some values are [key value]");
  expect_refusal(after_a_write({"1 :invoke :write nil"}), "line 3: nil means");
  expect_refusal({"1 :invoke :write [1 [nil 2]]", "1 :ok :write [1 [7 2]]"},
                 "line 2: process 1 completes another operation than the one that it invoked");
  expect_refusal({"{:process 0 :type :invoke :f :read :time 1}", "{:process 0 :type :ok :f :read}"},
                 "line 2: some events have :time");
  expect_refusal({"{:value " + std::string(5000, '[') + std::string(5000, ']') + "}"}, "nested");
  expect_refusal(after_a_write({":a :invoke :read nil"}), "line 3: an event needs a number");
  expect_refusal(
      {"{:process 0 :type :invoke :f :write :value 1}", "{:process 0 :type :ok :f :write :value 1}",
       "{:process 0 :type :invoke :f :read", "{:process 0 :type :ok :f :read :value 2}"},
      "the last map has no end");
  expect_refusal({R"({"op":"put","key":"k","value":"a","call":1,"return":2,"result":"ok"})",
                  "INFO converted from jepsen's store"},
                 "line 2: no JSON object");
  expect_refusal({"[", R"({"op": "get"})", "]"}, "line 2: this is a JSON array");
}

BOOST_AUTO_TEST_CASE(json_histories_accept_integers_as_keys_and_values_and_accept_appends) {
  const auto with_read = [](const std::string& value) {
    return exit_for(
        {R"({"op":"put","key":0,"value":3,"call":1,"return":2,"result":"ok"})",
         R"({"op":"Append","key":"0","value":"x","call":3,"return":4,"result":"ok"})",
         R"({"op":"get","key":0.0,"call":5,"return":6,"result":"ok","value":)" + value + "}"});
  };
  BOOST_TEST((with_read("\"3x\"") == 0 && with_read("3") == 1 && with_read("3.5") == 2));
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::tools
