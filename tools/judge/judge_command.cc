#include "tools/judge/judge_command.h"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <functional>
#include <set>
#include <span>
#include <sstream>
#include <variant>

#include "common/os/disk/whole_file.h"
#include "common/os/flags.h"
#include "common/os/process/interrupts.h"
#include "common/os/process/server_process.h"
#include "common/os/process/standard_output.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/wire/text_encoding.h"
#include "tools/cluster/find_program.h"
#include "tools/judge/excerpt.h"
#include "tools/judge/grade/grader.h"
#include "tools/judge/run_folder.h"

namespace kv::tools {
namespace {

constexpr const char* program = "quintet judge";
constexpr int exit_cannot_tell = 2;
constexpr std::size_t scenario_bytes_max = 1024 * 1024;
constexpr Duration last_fault_length = std::chrono::seconds{5};
constexpr std::uint64_t seconds_default = 40;
constexpr host::Range seconds_range{.least = 1, .most = 600};
constexpr Duration progress_within_min = std::chrono::seconds{1};
constexpr Duration progress_within_max = std::chrono::minutes{10};

struct Settings {
  judge::RunOptions run{.programs = {.program = {}, .arguments = {}, .dir = "logs/judge"}};
  std::vector<std::string> command;
  std::vector<std::string> before_dashes;
  std::uint64_t seconds = 0;  // 0 if --seconds was not given
  bool until_wrong = false;
  std::optional<std::uint64_t> seed;
  std::string scenario;
  std::string unchecked;  // says which lines of the scenario the judge ignores or completes
  bool grades = false;
  bool lists = false;
  std::string only;  // the test names of --only, separated by commas
  std::optional<Duration> progress_within;
  std::vector<judge::GradedTest> tests;
  // Set if the program was not found; --grade then still writes results.json.
  std::optional<Error> missing_program;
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
    return Error{path + " is written for another number of nodes: give --nodes " +
                 std::to_string(scenario.nodes)};
  }
  if (scenario.faults.empty()) {
    return Error{path + " has no faults: the judge needs a scenario with at least one"};
  }
  settings.unchecked = unchecked_expectations(wire::plain_text(*text));
  // All faults end with the last one. Without a length, that one would end as soon as it begins.
  const Duration last = sim::calm_after(scenario);
  for (sim::Fault& fault : settings.run.scenario.emplace(scenario).faults) {
    if (!fault.lasts && fault.when.empty() && fault.until.empty() && fault.at == last) {
      fault.lasts = last_fault_length;
      settings.unchecked += "A last fault of the scenario has no `for`, so the judge gave it " +
                            sim::format_duration(last_fault_length) + ".\n";
    }
  }
  return {};
}

/// Keeps only the tests that --only names, in their usual order.
Result<> keep_named_tests(Settings& settings) {
  const auto all = judge::graded_tests(settings.run.programs.nodes, /*kills=*/true);
  std::set<std::string, std::less<>> names;
  std::istringstream list{settings.only + ","};
  for (std::string name; std::getline(list, name, ',');) {
    if (!std::ranges::contains(all, name, &judge::GradedTest::name)) {
      return Error{"--only: there is no test '" + name + "'; --grade --list prints the names"};
    }
    if (!std::ranges::contains(settings.tests, name, &judge::GradedTest::name)) {
      return Error{"--only " + name + " needs --kills, because that test kills and restarts nodes"};
    }
    names.insert(name);
  }
  std::erase_if(settings.tests, [&names](const auto& test) { return !names.contains(test.name); });
  return {};
}

/// Checks the flags that belong to --grade, and fills in `settings.tests`.
Result<> choose_tests(Settings& settings) {
  if (!settings.grades) {
    const bool needs_grade = settings.lists || !settings.only.empty() || settings.progress_within;
    if (needs_grade) {
      return Error{"--only, --list and --progress-within work only when grading: add --grade"};
    }
    return {};
  }
  judge::RunOptions& run = settings.run;
  if (settings.seconds != 0 || !settings.scenario.empty()) {
    return Error{
        "--seconds and --scenario don't go with --grade: each test has its own faults, and ends as "
        "soon as its result is known"};
  }
  if (settings.until_wrong && settings.only.empty()) {
    return Error{
        "--grade and --until-wrong don't go with each other unless --only names the tests to "
        "repeat: add --only NAME (--grade --list prints the names)"};
  }
  if (run.programs.nodes < judge::graded_nodes_min) {
    return Error{"--grade needs --nodes 3 or more, so that a majority can lose a node"};
  }
  run.progress_within = settings.progress_within.value_or(run.progress_within);
  if (run.progress_within < progress_within_min || run.progress_within > progress_within_max) {
    return Error{"--progress-within must be from 1s to 10m"};
  }
  settings.tests = judge::graded_tests(run.programs.nodes, run.kills);
  return settings.only.empty() ? Result<>{} : keep_named_tests(settings);
}

/// Checks the flags that don't belong to --grade, finds the program, reads the scenario, and fills
/// in `settings.run`.
Result<> complete_settings(Settings& settings) {
  judge::RunOptions& run = settings.run;
  if ((settings.command.empty() && !settings.lists) || !settings.before_dashes.empty()) {
    return Error{
        std::string{"the program must come after `--`, as in quintet judge -- python3 mine.py"} +
        (settings.only.empty() ? "" : "; separate the test names of --only with commas")};
  }
  if (settings.lists) {
    return {};
  }
  Result<std::string> path = find_program(settings.command.front());
  if (!path) {
    std::error_code unknown;
    const bool is_a_file = std::filesystem::is_regular_file(settings.command.front(), unknown);
    settings.missing_program = Error{
        path.error().message + (is_a_file ? "; for a script, name its interpreter first" : "")};
    return settings.grades ? Result<>{} : *settings.missing_program;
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
    return Error{
        "--kills and --seconds don't go with --scenario, because the file sets the faults and "
        "their times"};
  }
  return read_scenario(settings);
}

int fail(const Error& error) {
  host::print_error({program, ": ", error.message});
  return exit_cannot_tell;
}

int run(const Settings& settings) {
  const judge::RunOptions& options = settings.run;
  const Result<host::Descriptor> lock = judge::claim_folder(options.programs.dir);
  if (!lock) {
    return fail(lock.error());
  }
  Result<judge::Record> record = play_in_folder(options);
  if (!record) {
    return fail(record.error());
  }
  record->remarks += settings.unchecked;
  const judge::Verdict verdict = verdict_of(*record, "history.jsonl");
  Result<> done = host::print_now(verdict.sentence + "\n" + details_text(*record, verdict));
  const Result<std::string> where =
      done ? write_run_files(options.programs, *record, verdict) : done.error();
  done = where ? host::print_now(*where) : where.error();
  if (!done) {
    return fail(done.error());
  }
  return verdict.kind == checker::Verdict::linearizable       ? 0
         : verdict.kind == checker::Verdict::not_linearizable ? 1
                                                              : exit_cannot_tell;
}

/// Calls `play` with new seeds until it returns an exit status other than 0. The folder keeps the
/// files of the last run.
int repeat_until_wrong(std::uint64_t seed, const std::function<int(std::uint64_t)>& play) {
  for (std::uint64_t number = 1;; ++number) {
    const std::string line =
        "Run " + std::to_string(number) + " has --seed " + std::to_string(seed);
    host::print_warning({line});
    if (const int status = play(seed); status != 0) {
      const Result<> printed = host::print_now(line + ", and did not pass.\n");
      return printed ? status : fail(printed.error());
    }
    seed = Random{seed}.next();
  }
}

int run_until_wrong(Settings& settings) {
  return repeat_until_wrong(settings.run.seed, [&settings](std::uint64_t seed) {
    settings.run.seed = seed;
    const int status = run(settings);
    settings.run.value_block = judge::Clients::block_after(settings.run.value_block);
    return status;
  });
}

int list_tests(const Settings& settings) {
  std::string names;
  for (const judge::GradedTest& test : settings.tests) {
    names += std::string{test.name} + "\n";
  }
  const Result<> printed = host::print_now(names);
  return printed ? 0 : fail(printed.error());
}

int run_grade(const Settings& settings, std::span<const char* const> arguments) {
  // While this object exists, a signal such as Ctrl-C is remembered even between two runs. The
  // remembered signal then ends the next run.
  const sim::Interrupts interrupts;
  judge::Grader grader{settings.run, settings.tests, arguments};
  if (settings.missing_program) {
    const Result<> saved =
        grader.fail_all("the program is missing, so perhaps it did not compile: " +
                        settings.missing_program->message);
    const int status = fail(*settings.missing_program);
    return saved ? status : fail(saved.error());
  }
  const auto grade = [&grader](std::uint64_t seed) {
    const Result<int> status = grader.grade(seed);
    return status ? *status : fail(status.error());
  };
  return settings.until_wrong ? repeat_until_wrong(settings.run.seed, grade)
                              : grade(settings.run.seed);
}

void add_grade_flags(host::Flags& flags, Settings& settings) {
  flags.topic("Grading");
  flags.add_switch("--grade", settings.grades,
                   "play named tests that also demand progress, and write results.json; exits "
                   "with 1 if a test fails, 2 if the grade is incomplete");
  flags.add_list(
      "--only", "NAME,...", "",
      [&settings](std::string_view text) {
        settings.only = text;
        return text.empty() ? Error{"its value is empty: leave the flag out to play all"}
                            : Result<>{};
      },
      "play only these tests, and print their faults");
  flags.add_switch("--list", settings.lists, "print the names of the tests");
  flags.add_value("--progress-within", "TIME", "15s",
                  host::reader_of(settings.progress_within, host::read_duration),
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
  flags.add("--nodes", options.programs.nodes, {.least = 1, .most = sim::nodes_max},
            "how many nodes to start");
  flags.add_value(
      "--seconds", "N", "",
      [&settings](std::string_view text) {
        return host::assign(settings.seconds, host::read_number(text, seconds_range));
      },
      "seconds from the start until the faults end, 1 to 600; without it, a slow program gets more "
      "time");
  flags.add_switch("--until-wrong", settings.until_wrong,
                   "repeat the run, or the tests of --only, with new seeds until one does not "
                   "pass, and print its seed");
  flags.topic("Load and faults");
  flags.add("--rate", options.rate, {.least = 10, .most = 2000},
            "the most requests a second that the clients send");
  flags.add_switch("--kills", options.kills,
                   "also kill and restart nodes; the folder in QUINTET_DATA survives that");
  flags.add("--scenario", settings.scenario, "play this file's faults instead of the judge's own",
            "FILE");
  flags.allow_once("--scenario");
  flags.add("--seed", settings.seed,
            "the seed of the load and the faults; the program's timing still differs between runs");
  flags.add("--dir", options.programs.dir,
            "the folder for the history, the messages and the report", "DIR");
  add_grade_flags(flags, settings);
  flags.finally([&settings] { return complete_settings(settings); });
  flags.show_first({"--grade", "--nodes", "--seconds", "--until-wrong", "--dir"});
  if (const auto exit_code = flags.parse(static_cast<int>(dashes - words.begin()), argv)) {
    return *exit_code;
  }
  std::signal(SIGCHLD, SIG_DFL);  // if our parent ignores this signal, waitpid() would fail
  std::signal(SIGPIPE, SIG_IGN);  // a node that closes its input must not kill the judge
  if (!settings.grades || !settings.only.empty()) {
    options.print_line = [](const std::string& line) { host::print_warning({line}); };
  }
  if (settings.grades) {
    return settings.lists ? list_tests(settings) : run_grade(settings, words.subspan(1));
  }
  return settings.until_wrong ? run_until_wrong(settings) : run(settings);
}

}  // namespace kv::tools
