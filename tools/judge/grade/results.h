// The results of a grade: their points, and their texts for the terminal and for Gradescope.
#pragma once

#include "tools/judge/grade/tests.h"
#include "tools/judge/verdict.h"

namespace kv::judge {

enum class Outcome : std::uint8_t { passed, failed, not_played, undecided };

struct TestResult {
  std::string_view name;
  Outcome outcome = Outcome::undecided;
  std::string reason = "the grade ended before this test did";  // further lines have details
  bool rules_out_pre_votes = false;
  std::string findings{};  // of the test's latest run that had any; `reason` has them too
};
/// In the order of graded_tests().
using TestResults = std::vector<TestResult>;

/// No stall excuses a wrong answer or a broken rule.
TestResult result_of(const GradedTest& test, const Record& record, const Verdict& verdict,
                     Duration progress_within);
/// Gradescope shows a student no files, so a failure tells its faults.
std::string latest_faults_text(const Record& record);
/// A line that says which mistake the test is designed to find.
std::string purpose_text(const GradedTest& test);

/// One line, and the details indented below it.
std::string result_text(const TestResult& result);
std::string summary_text(const TestResults& results);
/// In Gradescope's form. A reader finds the whole old file, or the whole new one.
Result<> save_results(const std::string& path, const TestResults& results, Duration took);
/// 2 if a test is undecided, otherwise 1 if one has failed, otherwise 0.
int exit_status_of(const TestResults& results);

}  // namespace kv::judge
