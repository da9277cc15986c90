#include "tools/judge/judge_command.h"

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <span>
#include <sstream>
#include <variant>

#include "common/os/clock.h"
#include "common/os/disk/file_system_errors.h"
#include "common/os/disk/whole_file.h"
#include "common/os/flags.h"
#include "common/os/process/interrupts.h"
#include "common/os/process/server_process.h"
#include "common/os/process/standard_output.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/wire/text_encoding.h"
#include "tools/cluster/find_program.h"
#include "tools/judge/excerpt.h"
#include "tools/judge/grade/results.h"
#include "tools/judge/judged_run.h"
#include "tools/judge/orphans.h"
#include "tools/judge/run_files.h"
#include "tools/logs/compare/close_up.h"
#include "tools/logs/compare/compare_command.h"
#include "tools/logs/compare/run_finder.h"

namespace kv::tools {
namespace {

namespace fs = std::filesystem;

constexpr const char* program = "quintet judge";
constexpr int exit_cannot_tell = 2;
constexpr std::size_t scenario_bytes_max = 1024 * 1024;
constexpr std::uint64_t seconds_default = 40;
constexpr host::Range seconds_range{.least = 1, .most = 600};
constexpr Duration progress_within_least = std::chrono::seconds{1};
constexpr Duration progress_within_max = std::chrono::minutes{10};
constexpr int test_repetitions_max = 2;
constexpr const char* results_file = "results.json";

struct Settings {
  judge::RunOptions run{.programs = {.program = {}, .arguments = {}, .dir = "logs/judge"}};
  std::vector<std::string> command;
  std::vector<std::string> before_dashes;
  std::uint64_t seconds = 0;  // 0: the flag is missing
  bool until_wrong = false;
  std::optional<std::uint64_t> seed;
  std::string scenario;
  std::string unchecked;  // lines for the user, about the scenario
  bool grades = false;
  bool lists = false;
  std::string only;
  std::optional<Duration> progress_within;
  std::vector<judge::GradedTest> tests;
};

std::string unchecked_expectations(std::string_view scenario) {
  std::string text;
  std::istringstream lines{std::string{scenario}};
  for (std::string line; std::getline(lines, line);) {
    line.resize(std::min(line.size(), line.find_first_of("#\r")));
    std::string directive;
    std::string what;
    std::istringstream{line} >> directive >> what;
    if (directive == "expect" && what != "linearizable") {
      text +=
          "The judge does not check this line of the scenario: " + judge::excerpt_of(line) + "\n";
    }
  }
  return text;
}

Result<> read_scenario(Settings& settings) {
  const std::string& path = settings.scenario;
  const Result<Bytes> text = host::read_whole_file(path, scenario_bytes_max);
  if (!text) {
    return Error{path + " " + text.error().message};
  }
  const auto parsed = sim::parse_scenario(wire::plain_text(*text), {});
  if (const auto* const error = std::get_if<sim::ScenarioError>(&parsed)) {
    return Error{path + ": line " + std::to_string(error->line) + ": " + error->why};
  }
  const auto& scenario = std::get<sim::Scenario>(parsed);
  if (scenario.nodes != settings.run.programs.nodes) {
    return Error{path + " is for --nodes " + std::to_string(scenario.nodes)};
  }
  if (scenario.faults.empty()) {
    return Error{path + " has no faults"};
  }
  settings.run.scenario = scenario;
  settings.unchecked = unchecked_expectations(wire::plain_text(*text));
  return {};
}

/// Returns the error, or the empty string.
std::string choose_tests(Settings& settings) {
  if (!settings.grades) {
    const bool needs_grade = settings.lists || !settings.only.empty() || settings.progress_within;
    return needs_grade ? "--only, --list and --progress-within are for a grade: add --grade" : "";
  }
  judge::RunOptions& run = settings.run;
  if (settings.seconds != 0 || settings.until_wrong || !settings.scenario.empty()) {
    return "--seconds, --scenario and --until-wrong don't go with --grade: each test has its own "
           "faults, and ends when it has its answer";
  }
  if (run.programs.nodes < judge::graded_nodes_least) {
    return "--grade needs --nodes 3 or more, so that a majority can lose a node";
  }
  run.progress_within = settings.progress_within.value_or(run.progress_within);
  if (run.progress_within < progress_within_least || run.progress_within > progress_within_max) {
    return "--progress-within must be from 1s to 10m";
  }
  const auto is_left_out = [&settings](const judge::GradedTest& test) {
    return !settings.only.empty() && test.name != settings.only;
  };
  if (std::ranges::all_of(judge::graded_tests(run.programs.nodes, /*kills=*/true), is_left_out)) {
    return "--only: there is no test '" + settings.only + "'; --grade --list prints the names";
  }
  settings.tests = judge::graded_tests(run.programs.nodes, run.kills);
  std::erase_if(settings.tests, is_left_out);
  return settings.tests.empty() ? "--only " + settings.only + " needs --kills" : "";
}

/// Returns the error, or the empty string.
std::string complete(Settings& settings) {
  judge::RunOptions& run = settings.run;
  if ((settings.command.empty() && !settings.lists) || !settings.before_dashes.empty()) {
    return "name the program after `--`: quintet judge -- python3 mine.py";
  }
  if (settings.lists) {
    return {};
  }
  Result<std::string> path = find_program(settings.command.front());
  if (!path) {
    std::error_code unknown;
    // A program that did not compile must not inherit the points of the last one.
    const fs::path dir = run.programs.dir;
    if (settings.grades && fs::exists(dir / logs::judge_lock_file, unknown)) {
      fs::remove(dir / results_file, unknown);
    }
    const bool is_a_file = std::filesystem::is_regular_file(settings.command.front(), unknown);
    return path.error().message + (is_a_file ? "; for a script, name its interpreter first" : "");
  }
  run.programs.program = std::move(*path);
  run.programs.arguments.assign(settings.command.begin() + 1, settings.command.end());
  run.plays_all_rounds = settings.seconds == 0;
  run.length = std::chrono::seconds{run.plays_all_rounds ? seconds_default : settings.seconds};
  run.seed = host::seed_or_drawn(settings.seed);
  if (settings.scenario.empty()) {
    return {};
  }
  if (run.kills || run.length != std::chrono::seconds{seconds_default}) {
    return "--kills and --seconds are for the judge's own faults: with --scenario, the file "
           "decides";
  }
  const Result<> read = read_scenario(settings);
  return read ? "" : read.error().message;
}

/// Removes the files of the last run. The folder is ours while the descriptor is open.
Result<host::Descriptor> claim_folder(const fs::path& dir) {
  std::error_code failure;
  fs::create_directories(dir, failure);
  if (!failure && !fs::is_empty(dir, failure) &&
      !fs::exists(dir / logs::judge_lock_file, failure)) {
    return Error{dir.string() + " has other files: give an empty folder as --dir"};
  }
  host::Descriptor lock{
      ::open((dir / logs::judge_lock_file).c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644)};
  if (!lock.open()) {
    return Error{dir.string() + ": " + (failure ? failure.message() : std::strerror(errno))};
  }
  if (::flock(lock.number(), LOCK_EX | LOCK_NB) != 0) {
    const std::error_code error = host::lock_error(errno);
    return Error{error == std::errc::operation_would_block
                     ? "another judge runs in " + dir.string() + ": give another --dir"
                     : dir.string() + ": " + error.message()};
  }
  std::vector<std::string> names{"data",          "cluster.log",
                                 "history.jsonl", "messages.txt",
                                 "report.html",   std::string{logs::proof_steps_file}};
  names.emplace_back(judge::Programs::bad_line_file);
  names.insert(names.end(), {"report.txt", results_file});
  for (std::uint32_t node = 0; node < sim::nodes_max; ++node) {
    names.push_back("n" + std::to_string(node) + ".err");
  }
  for (const std::string& name : names) {
    if (fs::remove_all(dir / name, failure); failure) {
      return Error{(dir / name).string() + ": " + failure.message()};
    }
  }
  return lock;
}

Result<judge::Record> play(const judge::RunOptions& options) {
  const judge::Orphans orphans;
  const auto guard = cluster::ProcessGuard::start("");
  if (!guard) {
    return guard.error();
  }
  const auto loop = sockets::EventLoop::open();
  if (!loop) {
    return loop.error();
  }
  const auto log = host::Log::open(
      {.path = options.programs.dir + "/cluster.log", .context = "process=cluster"});
  if (!log) {
    return log.error();
  }
  return judge::run_judged(**loop, **guard, **log, options);
}

Result<> append_to(const fs::path& path, const std::string& text) {
  std::ofstream file{path, std::ios::app};
  file << text << std::flush;
  return file ? Result<>{} : Error{path.string() + ": cannot be written: " + std::strerror(errno)};
}

/// The runs of `make demo` that lie beside it, and then the folder itself.
std::vector<std::string> folders_to_compare(const fs::path& dir) {
  std::vector<std::string> folders;
  std::error_code unknown;
  for (const auto& entry : fs::directory_iterator{dir / "..", unknown}) {
    const std::string name = entry.path().filename();
    if ((name.starts_with("phase") || name == "etcd") &&
        fs::exists(entry.path() / "history.jsonl", unknown) &&
        !fs::equivalent(entry.path(), dir, unknown)) {
      folders.push_back(entry.path().lexically_normal());
    }
  }
  std::ranges::sort(folders, {}, [](const std::string& each) {
    return std::pair{each.ends_with("etcd"), each};
  });
  folders.push_back(dir);
  return folders;
}

/// Returns a line that names the report.
Result<std::string> write_files(const judge::Programs::Options& programs,
                                const judge::Record& record, const judge::Verdict& verdict) {
  const fs::path dir = programs.dir;
  Result<> written = append_to(dir / "history.jsonl", history_text(record));
  written = written ? append_to(dir / "messages.txt", messages_text(record)) : written;
  if (written && verdict.wrong != nullptr) {
    written = append_to(dir / logs::proof_steps_file, proof_steps_text(record, verdict));
  }
  if (written && verdict.kind == sim::Verdict::cannot_tell) {
    written = append_to(dir / "cluster.log", doubt_line(verdict));
  }
  const fs::path report = dir / (record.requests.empty() ? "report.txt" : "report.html");
  if (written && record.requests.empty()) {
    written = append_to(report, verdict.sentence + "\n" + record.remarks);
  } else if (written) {
    const Result<JudgedRuns> runs = read_groups(folders_to_compare(dir));
    written =
        runs ? write_report(report, *runs, subject_of(record, verdict, programs)) : runs.error();
  }
  return written ? Result<std::string>{"The report: " + report.string() + "\n"} : written.error();
}

int fail(const Error& error) {
  host::print_error({program, ": ", error.message});
  return exit_cannot_tell;
}

int run(const Settings& settings) {
  const judge::RunOptions& options = settings.run;
  const Result<host::Descriptor> lock = claim_folder(options.programs.dir);
  if (!lock) {
    return fail(lock.error());
  }
  Result<judge::Record> record = play(options);
  if (!record) {
    return fail(record.error());
  }
  record->remarks += settings.unchecked;
  const judge::Verdict verdict = verdict_of(*record, "history.jsonl");
  Result<> done = host::print_now(verdict.sentence + "\n" + verdict.proof + record->remarks);
  const Result<std::string> where =
      done ? write_files(options.programs, *record, verdict) : done.error();
  done = where ? host::print_now(*where) : where.error();
  if (!done) {
    return fail(done.error());
  }
  return verdict.kind == sim::Verdict::linearizable       ? 0
         : verdict.kind == sim::Verdict::not_linearizable ? 1
                                                          : exit_cannot_tell;
}

/// The folder keeps the files of the last run.
int run_until_wrong(Settings& settings) {
  judge::RunOptions& options = settings.run;
  for (std::uint64_t number = 1;; ++number) {
    const std::string line =
        "Run " + std::to_string(number) + " has --seed " + std::to_string(options.seed);
    host::print_warning({line});
    if (const int status = run(settings); status != 0) {
      const Result<> printed = host::print_now(line + ", and did not pass.\n");
      return printed ? status : fail(printed.error());
    }
    options.seed = Random{options.seed}.next();
  }
}

int list_tests(const Settings& settings) {
  std::string names;
  for (const judge::GradedTest& test : settings.tests) {
    names += std::string{test.name} + "\n";
  }
  const Result<> printed = host::print_now(names);
  return printed ? 0 : fail(printed.error());
}

/// A failure's result ends with the line that names its report.
Result<judge::TestResult> play_once(const judge::GradedTest& test,
                                    const judge::RunOptions& options) {
  const Result<host::Descriptor> lock = claim_folder(options.programs.dir);
  const Result<judge::Record> record = lock ? play(options) : lock.error();
  if (!record || record->is_aborted) {
    return record ? record->failure.value() : record.error();
  }
  judge::Verdict verdict = verdict_of_answers(*record, "history.jsonl");
  judge::TestResult result = result_of(test, *record, verdict, options.progress_within);
  if (verdict.wrong == nullptr && (record->failure || record->standstill)) {
    verdict = {.sentence = result.reason};
  }
  const Result<std::string> where = write_files(options.programs, *record, verdict);
  if (where && result.outcome == judge::Outcome::failed) {
    result.reason += "\n" + verdict.proof + record->remarks + latest_faults_text(*record) + *where;
  }
  return where ? Result<judge::TestResult>{result} : where.error();
}

/// The test's folder keeps the files of its last run.
Result<judge::TestResult> play_test(const judge::GradedTest& test, judge::RunOptions options) {
  options.programs.dir = fs::path{options.programs.dir} / test.name;
  options.programs.may_be_silent = true;
  int repetitions = 0;
  for (auto run = test.runs.begin();;) {
    options.test = &*run;
    Result<judge::TestResult> result = play_once(test, options);
    if (result && result->outcome == judge::Outcome::undecided &&
        repetitions++ < test_repetitions_max) {
      host::print_warning({"Repeating ", test.name, ": ", result->reason});
    } else if (!result || result->outcome != judge::Outcome::passed || ++run == test.runs.end()) {
      return result;
    }
  }
}

/// The results are saved after each test, so they are valid even if the judge is killed.
int run_grade(Settings& settings, std::span<const char* const> arguments) {
  const sim::Interrupts interrupts;  // a signal between two runs ends the next one
  const Instant began = host::run_now();
  const std::string path = fs::path{settings.run.programs.dir} / results_file;
  judge::TestResults results;
  for (const judge::GradedTest& test : settings.tests) {
    results.push_back({test.name});
  }
  const Result<host::Descriptor> lock = claim_folder(settings.run.programs.dir);
  Result<> done = lock ? save_results(path, results, {}) : lock.error();
  // It marks a judge's folder. Otherwise `quintet compare` joins the tests' histories into one.
  done = done ? append_to(settings.run.programs.dir + "/history.jsonl", "") : done;
  for (std::size_t i = 0; done && i < results.size(); ++i) {
    if (std::ranges::any_of(results, &judge::TestResult::rules_out_pre_votes)) {
      std::erase(settings.tests[i].runs.front().preparation, judge::Rounds::Kind::choice);
    }
    const Result<judge::TestResult> result = play_test(settings.tests[i], settings.run);
    if (!result) {
      return fail({"the grade is incomplete: " + result.error().message});
    }
    results[i] = *result;
    if (result->outcome == judge::Outcome::failed) {
      results[i].reason += judge::repetition_text(arguments, result->name, settings.run.seed);
    }
    done = save_results(path, results, host::run_now() - began);
    done = done ? host::print_now(result_text(results[i])) : done;
  }
  done = done ? host::print_now(summary_text(results) + "The results: " + path + "\n") : done;
  return done ? exit_status_of(results) : fail(done.error());
}

void add_grade_flags(host::Flags& flags, Settings& settings) {
  flags.topic("Grading");
  flags.add_switch("--grade", settings.grades,
                   "play named tests that also demand progress, and write results.json; exits "
                   "with 1 if a test fails, 2 if the grade is incomplete");
  flags.add("--only", settings.only, "play only this test, and print its faults", "NAME");
  flags.add_switch("--list", settings.lists, "print the names of the tests");
  flags.add_value(
      "--progress-within", "TIME", "15s",
      [&settings](std::string_view text) {
        return host::read_duration(text, settings.progress_within.emplace());
      },
      "a connected majority must write and read within this time");
  flags.finally([&settings] { return choose_tests(settings); });
}

}  // namespace

int judge_command(int argc, const char* const* argv) {
  const std::span words{argv, static_cast<std::size_t>(argc)};
  const auto dashes = std::ranges::find(words, std::string_view{"--"});
  Settings settings;
  settings.command.assign(dashes == words.end() ? dashes : dashes + 1, words.end());
  judge::RunOptions& options = settings.run;
  host::Flags flags{program,
                    "Starts the program after `--` as the nodes of a store that speaks Maelstrom's "
                    "JSON (lin-kv), plays load and faults, and judges the answers: exits with 0 if "
                    "they are linearizable, 1 if not, 2 if it can't tell."};
  flags.add_rest("PROGRAM", settings.before_dashes, "after `--`, with its arguments");
  flags.add("--nodes", options.programs.nodes, {.least = 1, .most = sim::nodes_max}, "how many");
  flags.add_value(
      "--seconds", "N", "",
      [&settings](std::string_view text) {
        return host::read_number(text, seconds_range, settings.seconds);
      },
      "from the start until the faults end, 1 to 600; without it, a slow program gets more time");
  flags.add_switch("--until-wrong", settings.until_wrong,
                   "repeat the run with new seeds until one does not pass, and print its seed");
  flags.topic("Load and faults");
  flags.add("--rate", options.rate, {.least = 10, .most = 2000}, "requests a second, at most");
  flags.add_switch("--kills", options.kills,
                   "also kill and restart nodes; the folder in QUINTET_DATA survives that");
  flags.add("--scenario", settings.scenario, "play the faults of this file instead", "FILE");
  flags.add("--seed", settings.seed, "for load and faults; the program's timing still differs");
  flags.add("--dir", options.programs.dir, "gets the history, the messages and the report", "DIR");
  add_grade_flags(flags, settings);
  flags.finally([&settings] { return complete(settings); });
  flags.show_first({"--grade", "--nodes", "--seconds", "--until-wrong", "--dir"});
  if (const auto exit_code = flags.parse(static_cast<int>(dashes - words.begin()), argv)) {
    return *exit_code;
  }
  std::signal(SIGCHLD, SIG_DFL);  // if our parent ignores it, children can't be awaited
  std::signal(SIGPIPE, SIG_IGN);  // a node may close its input
  if (!settings.grades || !settings.only.empty()) {
    options.tell = [](const std::string& line) { host::print_warning({line}); };
  }
  if (settings.grades) {
    return settings.lists ? list_tests(settings) : run_grade(settings, words.subspan(1));
  }
  return settings.until_wrong ? run_until_wrong(settings) : run(settings);
}

}  // namespace kv::tools
