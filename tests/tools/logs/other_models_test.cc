// Tests that `quintet check` refuses histories of data types other than registers (single values
// that are read and overwritten), such as counters, queues and sets.
#include <string>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "tests/tools/logs/history_files.h"
#include "tools/logs/compare/check_command.h"

namespace kv::tools {
BOOST_AUTO_TEST_SUITE(tools_other_models)

namespace {

struct Call {
  std::string function;
  std::string asked;
  std::string answered{};  // empty: the same value as `asked`
};

CheckReport report_on(const std::string& text) {
  const HistoryFiles files;
  return check_files({files.add("history", text)}, {});
}

/// Expects `exit_code` for these calls, run one after the other, in three formats of Jepsen: as
/// maps, as columns and as a log. The Nth call takes the lines 2N - 1 and 2N of the file.
void expect_in_each_form(const std::vector<Call>& calls, int exit_code,
                         const std::string& why = "") {
  for (const std::string form : {"maps", "", "INFO  jepsen.util - "}) {
    std::string text;
    const auto add = [&](const char* type, const Call& call, const std::string& value) {
      if (form == "maps") {
        text.append("{:process 0, :type ").append(type).append(", :f ").append(call.function);
        text.append(", :value ").append(value).append("}\n");
      } else {
        text.append(form).append("0 ").append(type).append(" ").append(call.function);
        text.append(" ").append(value).append("\n");
      }
    };
    for (const Call& call : calls) {
      add(":invoke", call, call.asked);
      add(":ok", call, call.answered.empty() ? call.asked : call.answered);
    }
    const CheckReport report = report_on(text);
    BOOST_TEST(report.exit_code == exit_code, text << report.output << report.error);
    BOOST_TEST(report.error.contains(why), text << report.error);
  }
}

}  // namespace

// Such a read suggests that the history tests a bank, a set or a list. The checker supports only
// registers.
BOOST_AUTO_TEST_CASE(reading_a_collection_that_nobody_wrote_gives_no_verdict) {
  const std::string why = ": this read returns a collection that no write has written";
  expect_in_each_form({{":read", "nil", "{0 40, 1 60}"}}, 2, "line 2" + why);
  expect_in_each_form({{":write", "7"}, {":read", "nil", "#{7}"}}, 2, "line 4" + why);
  expect_in_each_form({{":write", "7"}, {":read", "nil", "[]"}}, 2, "line 4" + why);
  expect_in_each_form({{":write", "#{1}"}, {":write", "#{2 3 4}"}, {":read", "nil", "#{1 2 3 4}"}},
                      2, "line 6" + why);
  expect_in_each_form({{":append", "[:k 1]"}, {":read", "[:k nil]", "[:k [1]]"}}, 2,
                      "line 4" + why);
  expect_in_each_form({{":write", "{:x 1}"}, {":write", "{:y 2}"}, {":read", "nil", "{:x 1 :y 2}"}},
                      2, "line 6" + why);
}

BOOST_AUTO_TEST_CASE(histories_of_counters_queues_and_transactions_are_refused) {
  expect_in_each_form({{":add", "1"}, {":read", "nil", "1"}}, 2, ":add belongs to another model");
  expect_in_each_form({{":enqueue", "1"}, {":dequeue", "nil", "1"}}, 2, "line 1: f must be");
  expect_in_each_form({{":write", "[[:w 1 1]]"}, {":read", "[[:r 1 nil]]", "[[:r 1 1]]"}}, 2,
                      "line 1: the value is a transaction");
  expect_in_each_form({{":write", "{:x 1}"}, {":write", "{:y 2}"}, {":read", "{:x nil}", "{:x 1}"}},
                      2, "line 6: this read has asked for parts");
}

BOOST_AUTO_TEST_CASE(a_collection_written_as_a_whole_counts_as_one_register_value) {
  const auto expect_for_read = [](const std::string& value, int exit_code) {
    expect_in_each_form(
        {{":write", "{:a 1 :b 1}"}, {":write", "{:a 2 :b 2}"}, {":read", "nil", value}}, exit_code);
  };
  expect_for_read("{:b 2 :a 2}", 0);
  expect_for_read("{:a 1 :b 1}", 1);
  expect_for_read("{:a 1 :b 2}", 1);
  expect_for_read("5", 1);
  expect_in_each_form({{":write", "[1]"}, {":write", "[1 2 3]"}, {":read", "nil", "[1]"}}, 1);
  expect_in_each_form({{":write", "[1 2 3]"}, {":read", "[1 2 3]"}}, 0);
}

BOOST_AUTO_TEST_CASE(a_json_history_with_a_collection_or_an_unknown_operation_is_refused) {
  for (const std::string fields : {R"("op":"get","value":[7,8])", R"("op":"add","value":1)"}) {
    const CheckReport report =
        report_on("{" + fields + R"(,"key":"k","call":1,"return":2,"result":"ok"})" + "\n");
    BOOST_TEST((report.exit_code == 2 && report.error.contains("line 1: ")));
  }
}

// A client's log does not say which keys a batch wrote. So after a successful batch, any value may
// be right.
BOOST_AUTO_TEST_CASE(a_value_that_a_batch_may_have_written_is_not_a_violation) {
  const auto with_batch = [](const std::string& result) {
    return report_on(
        "2026-01-01T00:00:01.000000Z info client=c event=request op=c.1 verb=put key=k value=a\n"
        "2026-01-01T00:00:02.000000Z info client=c event=answer op=c.1 result=ok\n"
        "2026-01-01T00:00:03.000000Z info client=c event=request op=c.2 verb=batch\n"
        "2026-01-01T00:00:04.000000Z info client=c event=answer op=c.2 result=" +
        result +
        "\n2026-01-01T00:00:05.000000Z info client=c event=request op=c.3 verb=get key=k\n"
        "2026-01-01T00:00:06.000000Z info client=c event=answer op=c.3 result=ok value=b\n");
  };
  const CheckReport report = with_batch("ok");
  BOOST_TEST(report.exit_code == 2);
  BOOST_TEST(report.error.contains("line 4: this batch"), report.error);
  BOOST_TEST(with_batch("aborted").exit_code == 1);
}

BOOST_AUTO_TEST_CASE(a_later_batch_cannot_explain_an_earlier_wrong_answer) {
  const auto with_batch_at = [](const std::string& second) {
    const auto at = [](const std::string& time, const std::string& event) {
      return "2026-01-01T00:00:" + time + "00000Z info client=c event=" + event + "\n";
    };
    const std::string batch = at(second, "request op=d.1 verb=batch");
    return report_on(at("01.0", "request op=c.1 verb=put key=k value=a") +
                     at("02.0", "answer op=c.1 result=ok") +
                     at("03.0", "request op=c.2 verb=put key=k value=b") +
                     at("04.0", "answer op=c.2 result=ok") +
                     at("05.0", "request op=c.3 verb=get key=k") + (second < "06.0" ? batch : "") +
                     at("06.0", "answer op=c.3 result=ok value=a") +
                     (second < "06.0" ? "" : batch) + at("59.0", "answer op=d.1 result=ok"));
  };
  BOOST_TEST(with_batch_at("05.5").exit_code == 2);
  BOOST_TEST(with_batch_at("06.0").exit_code == 2);
  BOOST_TEST(with_batch_at("06.5").exit_code == 1);
}

BOOST_AUTO_TEST_CASE(a_wrong_read_of_a_register_is_found_even_if_another_key_is_not_a_register) {
  for (const std::string odd : {"[2 {:value 3}]", "[2 []]"}) {
    const auto calls = [&odd](const std::string& found) {
      return std::vector<Call>{{":write", "[1 1]"},
                               {":write", "[1 2]"},
                               {":read", "[2 nil]", odd},
                               {":read", "[1 nil]", found}};
    };
    expect_in_each_form(calls("[1 1]"), 1);
    expect_in_each_form(calls("[1 2]"), 2, "line 6: this read returns a collection");
  }
  expect_in_each_form(
      {{":write", "[1 {:a 1}]"}, {":write", "[2 5]"}, {":read", "[1 nil]", "[1 {:a 2}]"}}, 1);
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::tools
