// Plays the tests of `quintet judge --grade`, prints their results, and keeps results.json up to
// date.
#pragma once

#include <span>
#include <vector>

#include "common/os/process/descriptor.h"
#include "tools/judge/grade/results.h"
#include "tools/judge/judged_run.h"

namespace kv::judge {

class Grader {
 public:
  /// `arguments` are the words after `quintet judge` on the command line. They must outlive the
  /// grader.
  Grader(RunOptions options, std::vector<GradedTest> tests, std::span<const char* const> arguments);

  /// Plays all tests, and returns the exit status that exit_status_of() gives for their results.
  /// The results are saved after each test, so they are valid even if the judge is killed. Each
  /// call replaces the results of the previous call.
  Result<int> grade(std::uint64_t seed);
  /// Records all tests as failed, with this reason. Call it if the program can't be started.
  Result<> fail_all(const std::string& reason) const;

 private:
  Result<host::Descriptor> begin(const TestResults& results) const;
  Result<TestResult> play_test(const GradedTest& test);

  RunOptions options_;
  const std::vector<GradedTest> tests_;
  const std::span<const char* const> arguments_;
  const std::string results_path_;
};

}  // namespace kv::judge
