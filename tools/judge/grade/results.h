// The results of `quintet judge --grade`: their points, and their texts for the terminal and for
// Gradescope.
#pragma once

#include "tools/judge/grade/tests.h"
#include "tools/judge/verdict.h"

namespace kv::judge {

enum class Outcome : std::uint8_t { passed, failed, not_played, undecided };

struct TestResult {
  std::string_view name;
  Outcome outcome = Outcome::undecided;
  /// The first line is the reason, and further lines have details.
  std::string reason = "the grade ended before this test had a result";
  bool rules_out_pre_votes = false;
  /// The text about broken rules of Raft, from the test's latest run that broke any. `reason`
  /// contains this text too.
  std::string findings{};
};
/// One result for each test, in the order of graded_tests().
using TestResults = std::vector<TestResult>;

/// Decides the outcome of one run. If the machine has stalled, a lack of progress leaves the test
/// undecided. A wrong answer or a failure of a node always fails the test.
TestResult result_of(const GradedTest& test, const Record& record, const Verdict& verdict,
                     Duration progress_within);
/// Lists the last faults of the run. A failed test's text includes them, because Gradescope shows a
/// student no files.
std::string latest_faults_text(const Record& record);
/// Returns a line that says which mistake the test is designed to find.
std::string purpose_text(const GradedTest& test);

/// Returns one line with the test's outcome, and the details indented below it.
std::string result_text(const TestResult& result);
std::string summary_text(const TestResults& results);
/// Writes the results in Gradescope's format. The file is replaced atomically, so a reader never
/// sees a part of it.
Result<> save_results(const std::string& path, const TestResults& results, Duration took);
/// Returns 2 if a test is undecided, otherwise 1 if a test has failed, otherwise 0.
int exit_status_of(const TestResults& results);

}  // namespace kv::judge
