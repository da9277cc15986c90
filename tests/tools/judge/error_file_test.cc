// Tests how the judge finds stack traces and the cause of a crash in a program's standard error.
#include "tools/judge/diagnosis/error_file.h"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include <boost/test/unit_test.hpp>

#include "tests/tools/logs/history_files.h"

namespace kv::judge {
BOOST_AUTO_TEST_SUITE(tools_judge_errors)

namespace {

constexpr std::uint64_t small_limit = 1024 * 1024;

const std::string python_thread = R"(Exception in thread Thread-1 (tick):
Traceback (most recent call last):
  File "/usr/lib/python3.11/threading.py", line 975, in run
    self._target(*self._args, **self._kwargs)
Sent: a line of another thread
  File "mine.py", line 7, in tick
    body["term"]
    ~~~~^^^^^^^^
Sent: one more
KeyError: 'term'
)";

std::string log_lines(std::size_t count) {
  std::string text;
  while (count-- > 0) {
    text += "Received: a heartbeat\n";
  }
  return text;
}

/// Returns the judge's text about a crash with this standard error. The file's path is replaced by
/// FILE.
std::string report_on_errors(const std::string& errors) {
  const tools::HistoryFiles files;
  ErrorFile file{files.add("n0.err", errors), small_limit};
  std::set<std::string> reported;
  std::string text = file.traces_text("n0", reported);
  text += file.last_words_text();
  for (std::size_t at = 0; (at = text.find(file.path())) != std::string::npos;) {
    text.replace(at, file.path().size(), "FILE");
  }
  return text;
}

/// Checks that the judge finds the trace, both alone and in the middle of many log lines.
void expect_trace(const std::string& trace, bool ends_a_thread, int line,
                  const std::string& reason) {
  const auto expected = [&](int number) {
    return std::string{"\nn0 has "} + (ends_a_thread ? "lost a thread" : "printed an error") +
           ". The trace is in line " + std::to_string(number) + " of FILE: " + reason;
  };
  BOOST_TEST(report_on_errors(trace) == expected(line));
  BOOST_TEST(report_on_errors(log_lines(5000) + trace + log_lines(5000)) ==
             expected(5000 + line) +
                 "\nIts standard error, FILE, ends with: Received: a heartbeat");
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_python_stack_trace_is_reported_with_the_exception_in_its_last_line) {
  expect_trace(python_thread, true, 1, "KeyError: 'term'\n    File \"mine.py\", line 7, in tick");
  expect_trace("Traceback (most recent call last):\n  File \"a.py\", line 1\n_queue.Empty\n", false,
               1, "_queue.Empty\n    File \"a.py\", line 1");
}

BOOST_AUTO_TEST_CASE(a_go_stack_trace_is_reported_with_the_panic_message_in_its_first_line) {
  expect_trace(
      "panic: runtime error: index out of range [3] with length 3\n\ngoroutine 7 [running]:\n"
      "panic({0x4a, 0xc0})\n\t/usr/lib/go/src/runtime/panic.go:884 +0x212\n"
      "main.(*Raft).commit(0xc000, {0x1, 0x2})\n\t/src/raft.go:88 +0x1d\n"
      "created by main.main\n\t/src/main.go:20 +0x25\nexit status 2\n",
      false, 1,
      "panic: runtime error: index out of range [3] with length 3\n    /src/raft.go:88 +0x1d");
  expect_trace("fatal error: concurrent map writes\n\ngoroutine 1 [running]:\nmain.main()\n", false,
               1, "fatal error: concurrent map writes");
}

BOOST_AUTO_TEST_CASE(rust_panics_are_recognized_in_their_old_and_their_new_format) {
  const std::string note = "note: run with `RUST_BACKTRACE=1` environment variable\n";
  expect_trace("thread '<unnamed>' (12) panicked at a.rs:1:4:\nno leader\n" + note, true, 1,
               "thread '<unnamed>' (12) panicked at a.rs:1:4: no leader");
  expect_trace("thread 'main' panicked at 'no leader', a.rs:1:4\n" + note, false, 1,
               "thread 'main' panicked at 'no leader', a.rs:1:4");
}

BOOST_AUTO_TEST_CASE(java_and_node_exceptions_are_reported_with_the_first_frame_of_the_program) {
  expect_trace(
      "Exception in thread \"timer\" java.lang.RuntimeException: x\n"
      "\tat java.base/java.util.Objects.check(Objects.java:1)\n\tat Raft.tick(Raft.java:9)\n"
      "Caused by: java.io.IOException: y\n\t... 1 more\n",
      true, 1,
      "Exception in thread \"timer\" java.lang.RuntimeException: x Caused by: "
      "java.io.IOException: y\n    at Raft.tick(Raft.java:9)");
  expect_trace(
      "/a.js:1\nlog[9].term\n       ^\n\nTypeError: Cannot read properties of undefined\n"
      "    at vote (/a.js:1:8)\n    at node:internal/main:1:1\n\nNode.js v20.1.0\n",
      false, 5, "TypeError: Cannot read properties of undefined\n    at vote (/a.js:1:8)");
}

BOOST_AUTO_TEST_CASE(ruby_and_cpp_errors_of_one_or_two_lines_are_recognized) {
  const std::string ruby = "a.rb:3:in `tick': boom (RuntimeError)";
  expect_trace(
      "#<Thread:0x1 a.rb:1 run> terminated with exception (report_on_exception is true):\n" + ruby +
          "\n\tfrom a.rb:1:in `block in <main>'\n",
      true, 1, ruby);
  expect_trace(ruby + "\n", false, 1, ruby);
  expect_trace("terminate called after throwing an instance of 'X'\n  what():  map::at\n", false, 1,
               "terminate called after throwing an instance of 'X' what():  map::at");
}

BOOST_AUTO_TEST_CASE(a_syntax_error_is_reported_with_its_file_and_line) {
  const std::string location = "File \"/" + std::string(200, 'a') + "/node.py\", line 3";
  expect_trace("  " + location + "\n    def f(:\n          ^\nSyntaxError: invalid syntax\n", false,
               1, "SyntaxError: invalid syntax\n    " + location);
  expect_trace(
      "Traceback (most recent call last):\n  File \"node.py\", line 1, in <module>\n    import "
      "log\n"
      "  File \"log.py\", line 2\n    x = 1\nIndentationError: unexpected indent\n",
      false, 1, "IndentationError: unexpected indent\n    File \"log.py\", line 2");
  expect_trace(
      "/a.js:2\nfoo(1 2)\n    ^\n\nSyntaxError: missing ) after argument list\n"
      "    at wrapSafe (node:internal/modules/cjs/loader:1464:18)\n",
      false, 5, "SyntaxError: missing ) after argument list\n    /a.js:2");
  for (const std::string line :
       {"a.rb:2: syntax error, unexpected *", "A.java:3: error: ';' expected",
        "./node: line 4: syntax error near unexpected token `)'"}) {
    expect_trace(line + "\n 1 +* )\n    ^\n", false, 1, line);
  }
}

// The program prints the traces of exceptions that it has caught, before and after a thread dies.
BOOST_AUTO_TEST_CASE(the_trace_of_a_dead_thread_is_not_hidden_by_other_traces) {
  const auto caught = [](const std::string& name) {
    return "Traceback (most recent call last):\n  File \"a.py\", line 1\n" + name + "Error\n";
  };
  const std::string report =
      report_on_errors(caught("A") + python_thread + caught("B") + caught("C"));
  BOOST_TEST(report.starts_with("\nn0 has lost a thread. The trace is in line 4 "), report);
  BOOST_TEST(report.contains("CError"), report);
}

// Also checks that control characters in the last line are escaped.
BOOST_AUTO_TEST_CASE(the_last_line_of_stderr_is_shown_if_there_is_no_stack_trace) {
  BOOST_TEST(report_on_errors("Error: no leader yet\nbye \x1b[2J") ==
             "\nIts standard error, FILE, ends with: bye \\x1b[2J");
  BOOST_TEST(report_on_errors("started\n  no such term\n \n") ==
             "\nIts standard error, FILE, ends with: no such term");
  BOOST_TEST(report_on_errors("") == "\nIts standard error, FILE, shows no reason.");
}

// The judge empties a file that has grown too large. For its report, it appends the trace again.
BOOST_AUTO_TEST_CASE(a_stack_trace_survives_when_the_judge_empties_an_error_file) {
  const tools::HistoryFiles files;
  ErrorFile file{files.add("n0.err", python_thread + log_lines(50000)), small_limit};
  file.watch();
  BOOST_TEST(std::filesystem::file_size(file.path()) < 100U);
  std::ofstream{file.path(), std::ios::app} << "panic: later\n";
  std::set<std::string> reported;
  const std::string report = file.traces_text("n0", reported);
  BOOST_TEST(report.contains("near the end of " + file.path() + ": KeyError"), report);
  BOOST_TEST(report.ends_with("in line 2 of " + file.path() + ": panic: later"), report);
  std::ifstream kept{file.path()};
  const std::string text{std::istreambuf_iterator<char>{kept}, {}};
  BOOST_TEST(text.contains("    body[\"term\"]\n"), text);
}

BOOST_AUTO_TEST_CASE(only_the_beginning_and_the_end_of_a_flood_of_output_are_searched) {
  const tools::HistoryFiles files;
  ErrorFile file{files.add("n0.err", log_lines(2000) + python_thread + log_lines(200000) +
                                         "panic: the end\nbye\n"),
                 small_limit};
  file.watch();
  BOOST_TEST(std::filesystem::file_size(file.path()) < 100U);
  std::set<std::string> reported;
  BOOST_TEST(file.traces_text("n0", reported) ==
             "\nn0 has printed an error. The trace is near the end of " + file.path() +
                 ": panic: the end");
}

BOOST_AUTO_TEST_CASE(a_trace_after_a_flood_of_output_is_reported_with_its_correct_line_number) {
  BOOST_TEST(report_on_errors(log_lines(200000) + "panic: the end\n") ==
             "\nn0 has printed an error. The trace is in line 200001 of FILE: panic: the end");
}

// The judged program itself truncates the file, for example by opening /dev/stderr for writing.
BOOST_AUTO_TEST_CASE(a_truncated_error_file_is_read_again_from_its_beginning) {
  for (const std::size_t lines_after : {0U, 20U}) {
    const tools::HistoryFiles files;
    ErrorFile file{files.add("n0.err", log_lines(10)), small_limit};
    file.restart();
    std::ofstream{file.path()} << "panic: anew\n" << log_lines(lines_after);
    std::set<std::string> reported;
    const std::string report = file.traces_text("n0", reported);
    BOOST_TEST(report.ends_with("in line 1 of " + file.path() + ": panic: anew"), report);
  }
}

BOOST_AUTO_TEST_SUITE_END()
}  // namespace kv::judge
