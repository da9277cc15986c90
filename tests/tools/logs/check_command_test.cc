#include "tools/logs/compare/check_command.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include <boost/test/unit_test.hpp>

#include "tests/tools/logs/history_files.h"
#include "tools/logs/files/log_lines.h"

namespace kv::tools {
namespace {

using Files = HistoryFiles;

CheckReport check(const std::vector<std::string>& files, const checker::CheckLimits& limits = {}) {
  return check_files(files, limits);
}

const std::string write_a =
    R"({"client":1,"op":"put","key":"k","value":"a","call":0,"return":1000,"result":"ok"})"
    "\n";
const std::string read_a =
    R"({"client":2,"op":"get","key":"k","value":"a","call":2000,"return":3000,"result":"ok"})"
    "\n";
const std::string read_nothing =
    R"({"client":2,"op":"get","key":"k","call":2000,"return":3000,"result":"not_found"})"
    "\n";

/// Returns a line of a client's log, `ms` milliseconds after noon.
std::string log(int ms, const std::string& fields) {
  char time[64];
  std::snprintf(time, sizeof time, "2026-11-20T12:00:00.%03d000Z info phase=1 client=", ms);
  return time + fields + "\n";
}

}  // namespace

BOOST_AUTO_TEST_SUITE(tools_check_command)

BOOST_AUTO_TEST_CASE(a_history_split_over_several_files_is_checked_as_one_history) {
  const Files files;
  const CheckReport told = check({files.add("writer", write_a), files.add("reader", read_a)});
  BOOST_TEST(told.exit_code == 0);
  BOOST_TEST(told.output == "linearizable: 2 operations on 1 key\n");
  BOOST_TEST(check({files.add("reader", read_a)}).exit_code == 1);
}

BOOST_AUTO_TEST_CASE(a_violation_is_printed_with_the_operations_that_prove_it) {
  const Files files;
  const std::string path = files.add("bad", write_a + read_nothing);
  const CheckReport told = check({path});
  BOOST_TEST(told.exit_code == 1);
  BOOST_TEST(told.output ==
             "not linearizable: of 2 operations on 1 key, nothing explains these 2:\n"
             "           0 ..         1000  client 1    put k a  -> ok         " +
                 path +
                 ":1\n"
                 "        2000 ..         3000  client 2    get k    -> not_found  " +
                 path +
                 ":2  <- wrong\n"
                 "The wrong answer is in line 2 of " +
                 path +
                 ": get k -> not_found\n"
                 "A lost write: the get found no key, but put k a (" +
                 path +
                 ":1) was acknowledged "
                 "before it began, and nothing deletes the key between the two.\n");
}

BOOST_AUTO_TEST_CASE(line_numbers_in_a_violation_report_start_at_1_in_each_file) {
  const Files files;
  const std::string reader = files.add("reader", "\n\n" + read_nothing);
  const std::string writer = files.add("writer", "\n" + write_a);
  const std::string output = check({reader, files.add("empty", ""), writer}).output;
  BOOST_TEST(output.contains("in line 3 of " + reader + ":"), output);
  BOOST_TEST(output.contains("(" + writer + ":2)"), output);
}

// In the reader's log, the answer's line comes before the request's line. The report must still
// cite the answer's line.
BOOST_AUTO_TEST_CASE(a_violation_report_cites_the_line_of_the_answer) {
  const Files files;
  const std::string writer =
      files.add("writer", log(0, "w event=request op=w.1 verb=put key=k value=a") +
                              log(10, "w event=answer op=w.1 result=ok us=9000"));
  const std::string reader =
      files.add("reader", log(30, "r event=answer op=r.1 result=not_found us=9000") +
                              log(20, "r event=request op=r.1 verb=get key=k"));
  const std::string output = check({writer, reader}).output;
  BOOST_TEST(output.contains("in line 1 of " + reader + ":"), output);
  BOOST_TEST(output.contains("(" + writer + ":2)"), output);
  BOOST_TEST(output.contains("20000.000 ..    30000.000 us"), output);
}

BOOST_AUTO_TEST_CASE(an_unreadable_file_or_line_is_reported_with_its_name_and_line_number) {
  const Files files;
  const std::string path = files.add("odd", write_a + "what?\n");
  const CheckReport odd = check({path});
  BOOST_TEST(odd.exit_code == 2);
  BOOST_TEST(odd.output.empty());
  BOOST_TEST(odd.error.starts_with("quintet check: " + path + ": line 2: no JSON"), odd.error);
  const CheckReport missing = check({path + "-missing", path});
  BOOST_TEST(missing.exit_code == 2);
  BOOST_TEST(missing.error ==
             "quintet check: " + path + "-missing: No such file or directory\n" + odd.error);
}

// A pipe can be read only once, so the command must not look ahead in it.
BOOST_AUTO_TEST_CASE(a_history_from_a_pipe_is_checked_completely) {
  int ends[2];
  BOOST_REQUIRE(::pipe(ends) == 0);
  const std::string history = write_a + read_nothing;
  BOOST_REQUIRE(::write(ends[1], history.data(), history.size()) ==
                static_cast<ssize_t>(history.size()));
  ::close(ends[1]);
  const CheckReport told = check({"/dev/fd/" + std::to_string(ends[0])});
  ::close(ends[0]);
  BOOST_TEST(told.exit_code == 1);
  BOOST_TEST(told.output.starts_with("not linearizable: of 2 operations"), told.output);
}

BOOST_AUTO_TEST_CASE(the_logs_of_clients_are_judged_like_a_history) {
  const Files files;
  const std::string written = log(0, "writer event=request op=w.1 verb=put key=k value=\"a b\"") +
                              log(10, "writer event=answer op=w.1 result=ok us=9000");
  const std::string asked = log(20, "reader event=request op=r.1 verb=get key=k");
  const std::string read = log(30, "reader event=answer op=r.1 result=ok us=9000 value=\"a b\"");
  const std::string missed = log(30, "reader event=answer op=r.1 result=not_found us=9000");
  const std::string ping = log(1, "writer event=request op=w.2 verb=ping") +
                           log(2, "writer event=answer op=w.2 result=ok us=9");
  const std::string good = files.add("good", written + ping + asked + read);
  BOOST_TEST(check({good}).output == "linearizable: 2 operations on 1 key\n");
  const CheckReport bad =
      check({files.add("writer", written), files.add("reader", asked + missed)});
  BOOST_TEST(bad.exit_code == 1);
  BOOST_TEST(bad.output.contains("client reader get k"), bad.output);
  // A put without an answer may still have taken effect. So a read that finds its value is correct.
  const std::string open = log(0, "writer event=request op=w.1 verb=put key=k value=\"a b\"");
  BOOST_TEST(check({files.add("open", open + asked + read)}).exit_code == 0);
}

BOOST_AUTO_TEST_CASE(an_incomplete_client_log_gets_no_verdict_and_a_one_line_reason) {
  const Files files;
  const std::string asked = log(0, "c event=request op=w.1 verb=put key=k value_bytes=300");
  const std::string end = log(10, "c event=answer op=w.1 result=ok us=9000");
  for (const auto& [text, why] :
       {std::pair{asked + end, "records long values by their length alone"},
        std::pair{end, "an answer with op=w.1, but no file has its request"},
        std::pair{log(0, "c event=request op=w.1 verb=put key=k value=a"),
                  "no operation has an outcome"},
        std::pair{log(0, "c \x1b[01;31mevent\x1b[m=request op=w.1 verb=put key=k value=a"),
                  "line 1 has colour codes"},
        std::pair{std::string{"2026-11-20T12:00:00.000000Z info phase=1 event=stopped\n"},
                  "there are no operations"}}) {
    const CheckReport told = check({files.add("log", text)});
    BOOST_TEST(told.exit_code == 2);
    const std::string said = told.output + told.error;
    BOOST_TEST(said.contains(why), said);
    BOOST_TEST(std::count(said.begin(), said.end(), '\n') == 1, said);
  }
  const std::string good = log(0, "c event=request op=w.1 verb=put key=k value=a") + end;
  const CheckReport mixed = check({files.add("log", good), files.add("history", write_a)});
  BOOST_TEST(mixed.exit_code == 2);
  BOOST_TEST(mixed.error.contains("different clocks"), mixed.error);
}

BOOST_AUTO_TEST_CASE(a_search_that_reaches_its_step_limit_says_cannot_tell) {
  const Files files;
  const CheckReport told = check({files.add("good", write_a + read_a)}, {.steps_max = 1});
  BOOST_TEST(told.exit_code == 2);
  BOOST_TEST(told.output.starts_with("cannot tell: 2 operations on 1 key; key k: "), told.output);
}

BOOST_AUTO_TEST_CASE(more_steps_are_advised_only_if_no_other_limit_stops_the_search) {
  const Files files;
  const auto advises = [&files](const std::string& text, const checker::CheckLimits& limits) {
    const CheckReport told = check({files.add("history", text)}, limits);
    BOOST_TEST(told.exit_code == 2);
    return told.output.contains("--steps");
  };
  const auto overlapping_puts = [](const std::string& key, std::size_t count) {
    std::string text;
    for (std::size_t i = 0; i < count; ++i) {
      text.append(R"({"op":"put","call":5000,"return":6000,"result":"ok","key":")")
          .append(key)
          .append(R"(","value":)")
          .append(std::to_string(i))
          .append("}\n");
    }
    return text;
  };
  BOOST_TEST(advises(write_a + read_a, {.steps_max = 1}));
  BOOST_TEST(!advises(write_a + read_a, {.configurations_max = 0}));
  BOOST_TEST(!advises(overlapping_puts("k", checker::pending_max + 1), {}));
  for (const char* const key : {"k", "later"}) {
    const std::string crowd = overlapping_puts(key, checker::pending_max + 1);
    BOOST_TEST(!advises(write_a + crowd, {.steps_max = 1}), key);
  }
}

BOOST_AUTO_TEST_CASE(a_wrong_answer_in_a_damaged_last_line_does_not_pass) {
  const Files files;
  const std::string whole = read_nothing.substr(0, read_nothing.size() - 1);
  const std::string open = whole.substr(0, whole.size() - 1);
  std::string in_single_quotes = whole;
  std::ranges::replace(in_single_quotes, '"', '\'');
  const std::string zeros(9, '\0');
  for (const std::string& last : {whole + ",", in_single_quotes, open, open + R"(,"id":"c)",
                                  open + R"(,"client":"one"})", whole + zeros, zeros + whole}) {
    const CheckReport told = check({files.add("history", write_a + last)});
    BOOST_TEST(told.exit_code == 2, last);
    BOOST_TEST(told.error.contains(": line 2"), told.error);
  }
  const std::string right = read_a.substr(0, read_a.size() - 2);
  BOOST_TEST(check({files.add("history", write_a + right)}).exit_code == 0);

  const std::string columns = "0 :invoke :write 3\n0 :ok :write 3\n";
  BOOST_TEST(check({files.add("columns", columns + "1 :ok :read 4")}).exit_code == 2);
  BOOST_TEST(check({files.add("columns", columns + "1 :ok :re")}).exit_code == 0);
  const std::string maps =
      "{:process 0 :type :invoke :f :write :value 3}\n{:process 0 :type :ok :f :write :value 3}\n"
      "{:process 1 :type :invoke :f :read :value nil}\n{:process 1 :type :ok :f :read :value 4";
  BOOST_TEST(check({files.add("maps", maps + " :time 9}")}).exit_code == 2);
  BOOST_TEST(check({files.add("maps", maps + "\n")}).exit_code == 2);
}

BOOST_AUTO_TEST_CASE(a_wrong_answer_that_has_lost_its_line_end_does_not_pass) {
  const Files files;
  std::string text = log(0, "c event=request op=c.1 verb=put key=k value=a") +
                     log(1, "c event=answer op=c.1 result=ok us=900") +
                     log(2, "c event=request op=c.2 verb=get key=k") +
                     log(3, "c event=answer op=c.2 result=not_found us=900");
  text.pop_back();
  text += log(4, "d event=request op=d.1 verb=get key=k");
  BOOST_TEST(check({files.add("log", text)}).exit_code == 2);
}

BOOST_AUTO_TEST_CASE(encoding_and_line_order_do_not_change_the_verdict_of_a_log) {
  const Files files;
  const std::string put = log(0, "c event=request op=c.1 verb=put key=k value=Paris") +
                          log(1, "c event=answer op=c.1 result=ok us=900");
  const std::string get = log(2, "c event=request op=c.2 verb=get key=k");
  const auto saved = [&files](const std::string& text) {
    const auto with_ends = [&text](const std::string& end) {
      std::string other;
      for (const char byte : text) {
        other += byte == '\n' ? end : std::string{byte};
      }
      return other;
    };
    std::string utf16 = "\xff\xfe";
    for (const char byte : text) {
      utf16 += std::string{byte, '\0'};
    }
    std::string backwards;
    for (std::size_t at = 0; at < text.size(); at = text.find('\n', at) + 1) {
      backwards.insert(0, text.substr(at, text.find('\n', at) + 1 - at));
    }
    return std::vector{
        files.add("plain", text),          files.add("windows", with_ends("\r\n")),
        files.add("mac", with_ends("\r")), files.add("marked", "\xef\xbb\xbf" + text),
        files.add("utf16", utf16),         files.add("backwards", backwards),
        files.add("twice", text + text),   files.add("no_end", text.substr(0, text.size() - 1))};
  };
  const std::string asked = put + get;
  const std::string found = log(3, "c event=answer op=c.2 result=ok us=900 value=Paris");
  for (const std::string& path : saved(asked + found)) {
    const CheckReport told = check({path});
    BOOST_TEST(told.output == "linearizable: 2 operations on 1 key\n", path << told.error);
  }
  const std::string lost = log(3, "c event=answer op=c.2 result=not_found us=900");
  for (const std::string& path : saved(asked + lost)) {
    const CheckReport told = check({path});
    BOOST_TEST(told.exit_code == 1, path);
    BOOST_TEST(told.error.ends_with("only if the given files include the logs of all clients\n"),
               told.error);
  }
}

BOOST_AUTO_TEST_CASE(utf16_without_a_byte_order_mark_is_refused_also_beside_a_good_file) {
  const Files files;
  const std::string line = R"({"op":"delete","key":"k","call":1,"return":null})";
  std::string zeros_between;
  for (const char byte : line) {
    zeros_between += std::string{byte, '\0'};
  }
  for (const std::string& utf16 : {zeros_between, '\0' + zeros_between}) {
    const CheckReport told = check({files.add("utf16", utf16), files.add("good", line + "\n")});
    BOOST_TEST(told.exit_code == 2);
    BOOST_TEST(told.error.ends_with("utf16: line 1: is not UTF-8: save the file as UTF-8\n"),
               told.error);
  }
}

BOOST_AUTO_TEST_CASE(a_prefix_before_the_timestamp_of_a_line_is_ignored) {
  const Files files;
  std::string text;
  for (const std::string& line : {log(0, "c event=request op=c.1 verb=put key=k value=a"),
                                  log(1, "c event=answer op=c.1 result=ok us=9")}) {
    text += "client-1  | " + line;
  }
  BOOST_TEST(check({files.add("compose", text)}).output == "linearizable: 1 operation on 1 key\n");
}

BOOST_AUTO_TEST_CASE(the_line_after_a_truncated_line_is_still_read) {
  const Files files;
  const std::string put = log(0, "c event=request op=c.1 verb=put key=k value=a");
  const std::string cut = log(1, "c event=answer op=c.1 result=ok us=900").substr(0, 80);
  const std::string read = log(2, "d event=request op=d.1 verb=get key=k") +
                           log(3, "d event=answer op=d.1 result=ok us=900 value=a");
  const CheckReport told = check({files.add("log", put + cut + read)});
  BOOST_TEST(told.output == "linearizable: 2 operations on 1 key\n");
  BOOST_TEST(told.error.ends_with(
                 ": line 2 holds two log lines, and the first is cut off, as when a program "
                 "crashes and then appends to the same log. Only the second was read\n"),
             told.error);
  // A quoted value may contain a whole log line, which does not count as a second line.
  std::string line = log(4, "e event=request op=e.1 verb=delete key=k");
  line.pop_back();
  const std::string quoted =
      log(5, "c event=request op=c.1 verb=put key=q value=\"" + line + "\"") +
      log(6, "c event=answer op=c.1 result=ok us=900");
  BOOST_TEST(check({files.add("log", quoted)}).error.empty());
}

BOOST_AUTO_TEST_CASE(the_files_of_a_rotated_log_may_be_given_in_any_order) {
  const Files files;
  const std::string older = files.add("1", log(0, "c event=request op=c.1 verb=put key=k value=a") +
                                               log(1, "c event=answer op=c.1 result=ok us=900") +
                                               log(2, "c event=request op=c.2 verb=delete key=k"));
  const std::string newer =
      files.add("0", log(3, "c event=answer op=c.2 result=ok us=900") +
                         log(4, "c event=request op=c.3 verb=get key=k") +
                         log(5, "c event=answer op=c.3 result=not_found us=9"));
  BOOST_TEST(check({older, newer}).output == "linearizable: 3 operations on 1 key\n");
  BOOST_TEST(check({newer, older}).output == "linearizable: 3 operations on 1 key\n");
  BOOST_TEST(check({newer}).exit_code == 2);
}

BOOST_AUTO_TEST_CASE(a_log_whose_middle_part_is_missing_gets_no_verdict) {
  const Files files;
  const std::string run = "c event=request op=c-120000-x9qap";
  const std::string answer = "c event=answer op=c-120000-x9qap";
  const std::string older =
      log(0, run + ".1 verb=put key=k value=a") + log(1, answer + ".1 result=ok us=9");
  const std::string gone =
      log(2, run + "-2.2 verb=put key=k value=b") + log(3, answer + "-2.2 result=ok us=9");
  const std::string newer =
      log(4, run + "-2.3 verb=get key=k") + log(5, answer + "-2.3 result=ok us=9 value=b");
  BOOST_TEST(check({files.add("whole", older + gone + newer)}).exit_code == 0);
  const CheckReport told = check({files.add("log.2", older), files.add("log", newer)});
  BOOST_TEST(told.exit_code == 2);
  BOOST_TEST(told.error.contains("some operations of c-120000-x9qap are in no file"), told.error);
}

BOOST_AUTO_TEST_CASE(lost_lines_prevent_a_verdict_unless_they_end_the_file) {
  const Files files;
  const std::string second = log(4, "c event=request op=c-120000-x9qap.2 verb=get key=k") +
                             log(5, "c event=answer op=c-120000-x9qap.2 result=not_found us=9");
  const CheckReport later = check({files.add("log", second)});
  BOOST_TEST(later.exit_code == 2);
  BOOST_TEST(later.error.contains("c-120000-x9qap are in no file"), later.error);
  const std::string zeros(100, '\0');
  const std::vector<std::pair<std::string, int>> cases{
      {write_a + read_a + zeros, 0},
      {write_a + zeros + "\n" + read_a, 2},
      {write_a + std::string(logs::line_bytes_max + 1, 'x') + "\n" + read_a, 2}};
  for (const auto& [text, exit_code] : cases) {
    for (const char* name : {"history.jsonl", "history.txt"}) {
      const CheckReport told = check({files.add(name, text)});
      BOOST_TEST(told.exit_code == exit_code, name << ": " << told.output);
      BOOST_TEST(std::count(told.error.begin(), told.error.end(), '\n') == 1, told.error);
    }
  }
}

// A read finds a value that no logged put wrote. The value may be older than the log, so there is
// no verdict. After a logged put of the key, such a read is wrong.
BOOST_AUTO_TEST_CASE(an_unexplained_value_is_a_violation_only_after_a_logged_put) {
  const Files files;
  const std::string read = log(0, "c event=request op=c.1 verb=get key=k") +
                           log(1, "c event=answer op=c.1 result=ok us=900 value=old");
  const CheckReport before = check({files.add("log", read)});
  BOOST_TEST(before.exit_code == 2);
  BOOST_TEST(before.output.contains("\"k\" had a value before the first operation"), before.output);
  const std::string again = log(4, "c event=request op=c.3 verb=get key=k") +
                            log(5, "c event=answer op=c.3 result=ok us=900 value=other");
  const std::string put = log(2, "c event=request op=c.2 verb=put key=k value=new") +
                          log(3, "c event=answer op=c.2 result=ok us=900");
  BOOST_TEST(check({files.add("log", read + put + again)}).exit_code == 1);
}

BOOST_AUTO_TEST_CASE(a_truncated_value_is_never_reported_as_a_violation) {
  const Files files;
  const std::string writer =
      files.add("writer",
                "2026-11-20T12:00:00.000000Z info client=w event=request op=w.1 verb=put "
                "key=city value=Par");
  const std::string reader =
      files.add("reader", log(2, "r event=request op=r.1 verb=get key=city") +
                              log(3, "r event=answer op=r.1 result=ok us=900 value=Paris"));
  const CheckReport told = check({writer, reader});
  BOOST_TEST(told.exit_code == 2);
  BOOST_TEST(told.error == "quintet check: " + writer +
                               ": line 1 is cut off before its end: its writer crashed or is still "
                               "writing, or the copy is incomplete\n");
  // Now cut the writer's last line, a put, after each of its bytes. The lost part may explain the
  // value that the reader found, so the verdict must never be "not linearizable".
  const std::string first = log(0, "w event=request op=w.1 verb=delete key=city");
  const std::string second = log(1, "w event=request op=w.2 verb=put key=city value=Paris");
  const std::string read = log(3, "r event=request op=r.1 verb=delete key=city") +
                           log(4, "r event=answer op=r.1 result=not_found us=900") +
                           log(5, "r event=request op=r.2 verb=get key=city") +
                           log(6, "r event=answer op=r.2 result=ok us=900 value=Paris");
  for (std::size_t length = 1; length < second.size(); ++length) {
    const std::string cut = files.add("cut", first + second.substr(0, length));
    BOOST_TEST(check({cut, files.add("rest", read)}).exit_code != 1, second.substr(0, length));
  }
}

BOOST_AUTO_TEST_CASE(an_answer_is_matched_with_its_request_from_a_later_file) {
  const Files files;
  const std::string answer = log(1, "c event=answer op=c.1 result=ok us=900 value=a");
  const std::string end = files.add("end", answer.substr(0, answer.size() - 1));
  const std::string request = files.add("begin", log(0, "c event=request op=c.1 verb=get key=k"));
  BOOST_TEST(check({end}).exit_code == 2);
  BOOST_TEST(check({end, request}).output.starts_with("cannot tell: \"k\" had a value before"));
}

BOOST_AUTO_TEST_CASE(a_truncated_last_line_of_a_history_is_left_out_with_a_note) {
  const Files files;
  const std::string path = files.add("cut", write_a + read_a + write_a.substr(0, 30));
  const CheckReport told = check({path});
  BOOST_TEST(told.exit_code == 0);
  BOOST_TEST(told.error == "quintet check: " + path +
                               ": line 3 is cut off before its end, and was left out: check again "
                               "when the file is complete\n");
  // Here no complete line writes the value that was read. The truncated line may be that write, so
  // the verdict is "cannot tell".
  BOOST_TEST(check({files.add("cut", read_a + write_a.substr(0, 30))}).exit_code == 2);
}

BOOST_AUTO_TEST_CASE(a_log_whose_clock_was_set_back_gets_no_verdict) {
  const Files files;
  const auto operation = [](int number, int ms, const std::string& asks, const std::string& told) {
    const std::string op = " op=c." + std::to_string(number);
    return log(ms, "c event=request" + op + asks) + log(ms + 1, "c event=answer" + op + told);
  };
  const std::string put = operation(1, 500, " verb=put key=k value=a", " result=ok us=900");
  const std::string get = operation(2, 100, " verb=get key=k", " result=ok us=900 value=a");
  const CheckReport told = check({files.add("log", put + get)});
  BOOST_TEST(told.exit_code == 2);
  BOOST_TEST(told.error.contains("line 3: the clock was set back"), told.error);
}

BOOST_AUTO_TEST_CASE(a_history_in_which_no_operation_has_an_outcome_gets_no_verdict) {
  const Files files;
  const CheckReport told = check({files.add("h", R"({"op":"put","key":"k","value":"a","call":1})"
                                                 "\n"
                                                 R"({"op":"get","key":"k","call":2,"ended":3})")});
  BOOST_TEST(told.exit_code == 2);
  BOOST_TEST(told.output.starts_with("cannot tell: no operation has an outcome"), told.output);
}

BOOST_AUTO_TEST_CASE(a_violation_on_one_key_is_reported_even_if_another_key_cannot_be_checked) {
  const Files files;
  const std::string long_value =
      log(0, "c event=request op=c.1 verb=put key=long value_bytes=300") +
      log(1, "c event=answer op=c.1 result=ok us=900");
  const std::string put = log(2, "c event=request op=c.2 verb=put key=k value=a") +
                          log(3, "c event=answer op=c.2 result=ok us=900");
  const std::string lost = log(4, "c event=request op=c.3 verb=get key=k") +
                           log(5, "c event=answer op=c.3 result=not_found us=900");
  BOOST_TEST(check({files.add("log", long_value + put)}).exit_code == 2);
  BOOST_TEST(check({files.add("log", long_value + put + lost)}).exit_code == 1);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace kv::tools
