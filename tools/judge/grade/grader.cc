#include "tools/judge/grade/grader.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "common/core/text/shell_word.h"
#include "common/core/transformed.h"
#include "common/os/clock.h"
#include "common/os/process/standard_output.h"
#include "tools/judge/run_folder.h"

namespace kv::judge {
namespace {

constexpr int test_repetitions_max = 2;
/// Each run writes values from its own block of numbers, so that data left from an earlier run is
/// recognized. Two invocations of --grade must use different blocks too. So the number of the first
/// block comes from the wall clock, and rises by one every value_block_period. A run takes longer
/// than that period, so the next invocation begins beyond the blocks that this one has used.
constexpr Duration value_block_period = std::chrono::milliseconds{100};
constexpr std::string_view repetition_folder = "repeat";

/// Returns a line with the command that repeats one test. That command uses a folder of its own, so
/// that it does not overwrite the grade's files.
std::string repetition_text(std::span<const char* const> arguments, std::string_view name,
                            std::uint64_t seed, const std::filesystem::path& dir) {
  std::string text = "Repeat it: " + shell_word(program_invocation_name) + " judge";
  auto word = arguments.begin();
  for (; *word != std::string_view{"--"}; ++word) {
    const std::string_view whole = *word;
    const std::string_view flag = whole.substr(0, whole.find('='));
    if (flag == "--only" || flag == "--seed" || flag == "--dir") {
      // Skip the flag's value too.
      word += flag == whole && word[1] != std::string_view{"--"} ? 1 : 0;
    } else if (flag != "--until-wrong") {
      text += " " + shell_word(*word);
    }
  }
  text += fmt::format(" --only {} --seed {} --dir {}", name, seed, shell_word(dir.string()));
  for (; word != arguments.end(); ++word) {
    text += " " + shell_word(*word);
  }
  return text;
}

/// Plays one run of a test. `earlier_findings` come from the test's earlier runs, and are carried
/// over because this run replaces their files.
Result<TestResult> play_once(const GradedTest& test, const RunOptions& options,
                             const std::string& earlier_findings) {
  const Result<host::Descriptor> lock = claim_folder(options.programs.dir);
  Result<Record> record = lock ? play_in_folder(options) : lock.error();
  if (!record || record->is_aborted) {
    return record ? record->failure.value() : record.error();
  }
  Verdict verdict = verdict_of_answers(*record, "history.jsonl");
  TestResult result = result_of(test, *record, verdict, options.progress_within);
  if (verdict.wrong == nullptr &&
      (record->failure || record->minority_write || record->standstill)) {
    verdict = {.sentence = result.reason};
  }
  result.findings = record->findings.empty() ? earlier_findings : record->findings;
  if (record->findings.empty() && !earlier_findings.empty()) {
    record->findings = "In an earlier run of this test:\n" + earlier_findings;
  }
  const bool has_failed = result.outcome == Outcome::failed;
  if (has_failed) {
    record->remarks = purpose_text(test) + record->leaders + record->remarks;
  }
  const Result<std::string> where = write_run_files(options.programs, *record, verdict);
  if (!where) {
    return where.error();
  }
  if (has_failed) {
    result.reason += "\n" + details_text(*record, verdict) + latest_faults_text(*record) + *where;
  } else if (!record->findings.empty()) {
    result.reason += "\n" + record->findings + *where;
  }
  return result;
}

}  // namespace

/// The first block of values depends on the clock instead of the seed. So a test that is repeated
/// with the same seed can still recognize data that is left from its last run.
Grader::Grader(RunOptions options, std::vector<GradedTest> tests,
               std::span<const char* const> arguments)
    : options_(std::move(options)),
      tests_(std::move(tests)),
      arguments_(arguments),
      results_path_(std::filesystem::path{options_.programs.dir} / results_file) {
  options_.programs.may_be_silent = true;
  const auto ticks = host::wall_now().time_since_epoch() / value_block_period;
  options_.value_block = static_cast<std::uint32_t>(ticks % Clients::value_blocks);
}

Result<host::Descriptor> Grader::begin(const TestResults& results) const {
  Result<host::Descriptor> lock = claim_folder(options_.programs.dir);
  Result<> done = lock ? save_results(results_path_, results, {}) : lock.error();
  // Each test has a subfolder with its own history. `quintet compare` would join all these
  // histories into one, unless their parent folder has a history too. So create an empty one.
  done = done ? append_to(options_.programs.dir + "/history.jsonl", "") : done;
  return done ? std::move(lock) : done.error();
}

Result<> Grader::fail_all(const std::string& reason) const {
  TestResults results;
  for (const GradedTest& test : tests_) {
    results.push_back({test.name, Outcome::failed, reason + "\n" + purpose_text(test)});
  }
  const Result<host::Descriptor> lock = begin(results);
  return lock ? Result<>{} : lock.error();
}

Result<int> Grader::grade(std::uint64_t seed) {
  const Instant began = host::run_now();
  options_.seed = seed;
  std::filesystem::path repeat_in = options_.programs.dir;
  if (tests_.size() > 1 || repeat_in.filename() != repetition_folder) {
    repeat_in /= repetition_folder;
  }
  TestResults results =
      transformed(tests_, [](const GradedTest& test) { return TestResult{test.name}; });
  const Result<host::Descriptor> lock = begin(results);
  Result<> done = lock ? Result<>{} : lock.error();
  for (std::size_t i = 0; done && i < results.size(); ++i) {
    GradedTest test = tests_[i];
    if (std::ranges::any_of(results, &TestResult::rules_out_pre_votes)) {
      std::erase(test.runs.front().preparation, Rounds::Kind::choice);
    }
    const Result<TestResult> result = play_test(test);
    if (!result) {
      return Error{"the grade is incomplete: " + result.error().message};
    }
    results[i] = *result;
    if (result->outcome == Outcome::failed) {
      results[i].reason += repetition_text(arguments_, test.name, seed, repeat_in);
    }
    done = save_results(results_path_, results, host::run_now() - began);
    done = done ? host::print_now(result_text(results[i])) : done;
  }
  done =
      done ? host::print_now(summary_text(results) + "The results: " + results_path_ + "\n") : done;
  return done ? Result<int>{exit_status_of(results)} : done.error();
}

/// Plays the test's runs until one does not pass, and repeats an undecided run. The test's folder
/// keeps the files of the last run.
Result<TestResult> Grader::play_test(const GradedTest& test) {
  RunOptions options = options_;
  options.programs.dir = std::filesystem::path{options.programs.dir} / test.name;
  std::string findings;
  int repetitions = 0;
  for (auto run = test.runs.begin();;) {
    options.test = &*run;
    options.value_block = options_.value_block = Clients::block_after(options_.value_block);
    Result<TestResult> result = play_once(test, options, findings);
    if (result && result->outcome == Outcome::undecided && repetitions++ < test_repetitions_max) {
      const std::string first_line = result->reason.substr(0, result->reason.find('\n'));
      host::print_warning({"Repeating ", test.name, ": ", first_line});
    } else if (!result || result->outcome != Outcome::passed || ++run == test.runs.end()) {
      return result;
    }
    findings = result->findings;
  }
}

}  // namespace kv::judge
