#include "common/checker/history.h"

#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "tests/common/checker/history_text.h"
#include "tests/must.h"

namespace kv::checker {
namespace {

std::string refusal_of(ByteView text) {
  std::vector<Operation> history;
  std::string why = error_text(read_history(text, history));
  BOOST_TEST(!why.empty(), text);
  return why;
}

HistoryTime at(std::int64_t nanoseconds) {
  return HistoryTime{std::chrono::nanoseconds{nanoseconds}};
}

}  // namespace

BOOST_AUTO_TEST_SUITE(sim_history)

BOOST_AUTO_TEST_CASE(a_line_of_json_is_read_as_an_operation) {
  std::vector<Operation> history;
  BOOST_REQUIRE(read_history(R"({"client":7,"op":"put","key":"a","value":"1",)"
                             R"("call":123456789,"return":123459999,"result":"ok"})",
                             history));
  const Operation expected{.client = 7,
                           .verb = Verb::put,
                           .key = "a",
                           .value = "1",
                           .call = at(123456789),
                           .returned = at(123459999),
                           .result = Status::ok};
  BOOST_TEST((history == std::vector{expected}));
}

BOOST_AUTO_TEST_CASE(what_was_written_is_read_again) {
  const Operation get{.client = UINT64_MAX,
                      .key = "k \"\\\n\xc3\xa9",
                      .value = "v",
                      .call = at(-5),
                      .returned = at(6),
                      .result = Status::ok};
  Operation absent = get;
  absent.value.clear();
  absent.result = Status::not_found;
  const Operation put{.verb = Verb::put, .key = "k", .value = "", .call = at(1)};
  const Operation cas{.verb = Verb::compare_and_set,
                      .key = "k",
                      .value = "n",
                      .expected = "o",
                      .call = at(1),
                      .returned = at(INT64_MAX - 1),
                      .result = Status::conflict};
  const std::vector<Operation> sent = {get, absent, put, cas};
  Bytes text;
  for (const Operation& operation : sent) {
    append_json(text, operation);
  }
  std::vector<Operation> read;
  BOOST_TEST(error_text(read_history(text, read)) == "");
  BOOST_TEST((read == sent));
}

BOOST_AUTO_TEST_CASE(without_a_time_of_return_only_a_put_may_have_an_answer) {
  for (const std::string_view time : {"null", "0", "-1"}) {
    const auto line = [time](std::string_view op) {
      return std::string{R"({"client":1,"op":")"}
          .append(op)
          .append(R"(","key":"k","value":"v","call":1,"return":)")
          .append(time)
          .append(R"(,"result":"ok"})");
    };
    Operation operation;
    BOOST_TEST(!read_operation(line("get"), operation).has_value(), time);
    BOOST_TEST(!read_operation(line("delete"), operation).has_value(), time);
    BOOST_TEST(read_operation(line("put"), operation).has_value(), time);
    BOOST_TEST((operation.result == Status::unknown));
  }
}

BOOST_AUTO_TEST_CASE(an_operation_without_return_or_result_is_unknown) {
  for (const ByteView end : {R"("return":null})", R"("return":9,"result":"unknown"})",
                             R"("return":0,"result":"unknown"})", R"("return":0})",
                             R"("result":"unknown"})", R"("return":-1})", R"("more":[1]})"}) {
    std::vector<Operation> history;
    const std::string line = R"({"client":1,"op":"delete","key":"k","call":1,)" + std::string{end};
    BOOST_TEST_REQUIRE(error_text(read_history(line, history)) == "", line);
    BOOST_TEST((history[0].result == Status::unknown));
    BOOST_TEST((history[0].returned == never_returned));
  }
}

BOOST_AUTO_TEST_CASE(a_get_that_has_read_a_value_needs_a_result) {
  const std::string get = R"({"op":"get","key":"k","call":3,"retrun":4,"reslt":"ok","value":)";
  BOOST_TEST(refusal_of(get + R"("z"})").contains(R"("result" is missing)"));
  std::vector<Operation> history;
  BOOST_TEST(error_text(read_history(get + "null}\n" + get + R"(""})", history)) == "");
}

BOOST_AUTO_TEST_CASE(a_line_that_is_no_operation_is_named_with_what_is_wrong) {
  const std::string good = R"({"client":1,"op":"get","key":"k","call":1,"return":null})";
  BOOST_TEST(refusal_of(good + "\n\r\n" + good + "x").starts_with("line 3: no JSON object: "));
  BOOST_TEST(refusal_of("[]").starts_with(
      "line 1: no JSON object: a history is one JSON object a line, as {"));
  BOOST_TEST(refusal_of(R"({"op":"scan"})") ==
             "line 1: \"op\" must be get, put, append, delete or cas");
  BOOST_TEST(
      refusal_of(R"({"client":1,"op":"scan","key":"k","call":1,"return":2,"result":"ok"})") ==
      "line 1: \"op\" must be get, put, append, delete or cas");
  BOOST_TEST(refusal_of(R"({"op":"get","client":1.5})") ==
             "line 1: \"client\" must be a whole number in its range");
  BOOST_TEST(refusal_of(R"({"op":"get","client":-1})") ==
             "line 1: \"client\" must be a whole number in its range");
  BOOST_TEST(refusal_of(R"({"op":"get","client":1,"key":1.5})") ==
             "line 1: \"key\" must be a text or a whole number");
  const std::string begin = R"({"client":1,"key":"k","call":5,)";
  BOOST_TEST(refusal_of(begin + R"("op":"put","return":9,"result":"ok"})") ==
             "line 1: \"value\" is missing: a text or a whole number");
  BOOST_TEST(refusal_of(begin + R"("op":"cas","value":"v","return":9,"result":"ok"})") ==
             "line 1: \"old\" is missing: a text or a whole number");
  BOOST_TEST(refusal_of(begin + R"("op":"get","return":4,"result":"not_found"})") ==
             "line 1: \"return\" is before \"call\"");
  BOOST_TEST(refusal_of(begin + R"("op":"put","value":"v","return":9,"result":"conflict"})") ==
             "line 1: \"result\" is not possible for this op");
  BOOST_TEST(refusal_of(begin + R"("op":"put","value":"v","return":9,"result":"not_found"})") ==
             "line 1: \"result\" is not possible for this op");
}

BOOST_AUTO_TEST_CASE(invalid_json_is_named_with_its_column_and_cause) {
  const std::string begin = "line 1: no JSON object: it breaks at column ";
  BOOST_TEST(refusal_of(R"({"é":NaN})") == begin + "6: NaN is not a valid JSON value");
  BOOST_TEST(refusal_of(R"({"a":1, })") == begin + "9: JSON allows no trailing comma before }");
  BOOST_TEST(refusal_of(R"({'a':1})") == begin + "2: JSON has double quotes");
  BOOST_TEST(refusal_of(R"({"a":1},)") == begin + "8: more text follows the operation");
}

BOOST_AUTO_TEST_CASE(an_integer_of_any_size_counts_as_its_digits) {
  Operation read;
  BOOST_TEST(
      read_operation(R"({"op":"cas","key":9223372036854775808,"old":"a\"1\\","call":5.0,)"
                     R"("value":-340282366920938463463374607431768211455,"return":7,"x":true,)"
                     R"("result":"ok"})",
                     read)
          .has_value());
  BOOST_TEST(read.key == "9223372036854775808");
  BOOST_TEST(read.expected == R"(a"1\)");
  BOOST_TEST(read.value == "-340282366920938463463374607431768211455");
}

BOOST_AUTO_TEST_CASE(text_in_another_encoding_is_told) {
  BOOST_TEST(refusal_of("{\"op\":\"get\",\"key\":\"Z\xfcrich\",\"call\":1}") ==
             "line 1: is not UTF-8: save the file as UTF-8");
}

BOOST_AUTO_TEST_CASE(control_bytes_long_values_and_the_largest_numbers_are_read_as_written) {
  const Operation put{.client = UINT64_MAX,
                      .verb = Verb::put,
                      .key = {"\0\x01\"\\\n\x7f\xc3\xa9", 8},
                      .value = std::string(100'000, 'v'),
                      .call = HistoryTime::min(),
                      .returned = never_returned - std::chrono::nanoseconds{1},
                      .result = Status::ok};
  Bytes line;
  append_json(line, put);
  Operation read;
  BOOST_TEST(read_operation(line, read).has_value());
  BOOST_TEST((read == put));
}

BOOST_AUTO_TEST_CASE(an_outcome_under_another_name_is_missed) {
  const std::string begin = R"({"op":"delete","key":"k","call":5,)";
  BOOST_TEST(refusal_of(begin + R"("return":9,"status":"ok"})")
                 .starts_with("line 1: \"result\" is missing: ok, not_found, "));
  BOOST_TEST(refusal_of(begin + R"("end":9,"result":"ok"})") ==
             "line 1: \"return\" is missing: the time of the answer, or null if there was none");
  BOOST_TEST(refusal_of(begin + R"("return":9,"result":"done"})")
                 .starts_with("line 1: \"result\" must be ok, not_found, "));
  BOOST_TEST(refusal_of(R"({"f":"read","process":0,"type":"invoke"})") ==
             "line 1: \"op\" is missing: get, put, append, delete or cas");
}

BOOST_AUTO_TEST_CASE(what_other_tools_write_is_read_alike) {
  std::vector<Operation> usual;
  std::vector<Operation> others;
  const std::string line =
      R"({"client":0,"op":"put","key":"k","value":"v","call":5,"return":2000,"result":"ok"})";
  BOOST_TEST(error_text(read_history(line + "\n" + line + "\n" + line, usual)) == "");
  BOOST_TEST(
      error_text(read_history(
          R"({"Op":"PUT","Key":"k","Value":"v","Call":5.0,"Return":2e3,"Result":"OK"})"
          "\n"
          R"({"op":"Put","key":"k","value":"v","call":"5","return":"2000","result":"Ok"})"
          "\n"
          R"({ "result":"ok", "return":2000, "op":"put", "call":5, "value":"v", "key":"k" })",
          others)) == "");
  BOOST_TEST((usual == others));
  BOOST_TEST(refusal_of(R"({"op":"get","key":"k","call":2000.5})") ==
             "line 1: \"call\" must be a whole number in its range");
  BOOST_TEST(refusal_of(R"({"op":"get","key":"k","call":1.7673230451234567e18})") ==
             "line 1: \"call\" must be a whole number in its range");
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::checker
