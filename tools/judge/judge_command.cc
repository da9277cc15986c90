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
#include <variant>

#include "common/os/disk/file_system_errors.h"
#include "common/os/disk/whole_file.h"
#include "common/os/flags.h"
#include "common/os/process/server_process.h"
#include "common/os/process/standard_output.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/wire/text_encoding.h"
#include "tools/cluster/find_program.h"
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

struct Settings {
  judge::RunOptions run{.programs = {.program = {}, .arguments = {}, .dir = "logs/judge"}};
  std::vector<std::string> command;
  std::vector<std::string> before_dashes;
  std::uint64_t seconds = 0;  // 0: the flag is missing
  bool until_wrong = false;
  std::optional<std::uint64_t> seed;
  std::string scenario;
};

Result<sim::Scenario> read_scenario(const std::string& path, std::uint32_t nodes) {
  const Result<Bytes> text = host::read_whole_file(path, scenario_bytes_max);
  if (!text) {
    return Error{path + " " + text.error().message};
  }
  const auto parsed = sim::parse_scenario(wire::plain_text(*text), {});
  if (const auto* const error = std::get_if<sim::ScenarioError>(&parsed)) {
    return Error{path + ": line " + std::to_string(error->line) + ": " + error->why};
  }
  const auto& scenario = std::get<sim::Scenario>(parsed);
  if (scenario.nodes != nodes) {
    return Error{path + " is for --nodes " + std::to_string(scenario.nodes)};
  }
  if (scenario.faults.empty()) {
    return Error{path + " has no faults"};
  }
  return scenario;
}

/// Returns the error, or the empty string.
std::string complete(Settings& settings) {
  judge::RunOptions& run = settings.run;
  if (settings.command.empty() || !settings.before_dashes.empty()) {
    return "name the program after `--`: quintet judge -- python3 mine.py";
  }
  Result<std::string> path = find_program(settings.command.front());
  if (!path) {
    std::error_code unknown;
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
  Result<sim::Scenario> scenario = read_scenario(settings.scenario, run.programs.nodes);
  if (!scenario) {
    return scenario.error().message;
  }
  run.scenario = std::move(*scenario);
  return {};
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

Result<> write_files(const judge::Programs::Options& programs, const judge::Record& record,
                     const judge::Verdict& verdict) {
  const fs::path dir = programs.dir;
  Result<> written = append_to(dir / "history.jsonl", history_text(record));
  written = written ? append_to(dir / "messages.txt", messages_text(record)) : written;
  if (written && verdict.wrong != nullptr) {
    written = append_to(dir / logs::proof_steps_file, proof_steps_text(record, verdict));
  }
  if (written && verdict.kind == sim::Verdict::cannot_tell) {
    written = append_to(dir / "cluster.log", doubt_line(verdict));
  }
  if (!written || record.requests.empty()) {
    return written;
  }
  const Result<JudgedRuns> runs = read_groups(folders_to_compare(dir));
  written = runs ? write_report(dir / "report.html", *runs, subject_of(record, verdict, programs))
                 : runs.error();
  return written ? host::print_now("The report: " + (dir / "report.html").string() + "\n")
                 : written;
}

int fail(const Error& error) {
  host::print_error({program, ": ", error.message});
  return exit_cannot_tell;
}

int run(judge::RunOptions options) {
  std::signal(SIGCHLD, SIG_DFL);  // if our parent ignores it, children can't be awaited
  std::signal(SIGPIPE, SIG_IGN);  // a node may close its input
  const fs::path dir = options.programs.dir;
  const Result<host::Descriptor> lock = claim_folder(dir);
  if (!lock) {
    return fail(lock.error());
  }
  options.tell = [](const std::string& line) { host::print_warning({line}); };
  const Result<judge::Record> record = play(options);
  if (!record) {
    return fail(record.error());
  }
  const judge::Verdict verdict = verdict_of(*record, "history.jsonl");
  Result<> done = host::print_now(verdict.sentence + "\n" + verdict.proof + record->remarks);
  done = done ? write_files(options.programs, *record, verdict) : done;
  if (!done) {
    return fail(done.error());
  }
  return verdict.kind == sim::Verdict::linearizable       ? 0
         : verdict.kind == sim::Verdict::not_linearizable ? 1
                                                          : exit_cannot_tell;
}

/// The folder keeps the files of the last run.
int run_until_wrong(judge::RunOptions options) {
  for (std::uint64_t number = 1;; ++number) {
    const std::string line =
        "Run " + std::to_string(number) + " has --seed " + std::to_string(options.seed);
    host::print_warning({line});
    if (const int status = run(options); status != 0) {
      const Result<> printed = host::print_now(line + ", and did not pass.\n");
      return printed ? status : fail(printed.error());
    }
    options.seed = Random{options.seed}.next();
  }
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
  flags.finally([&settings] { return complete(settings); });
  flags.show_first({"--nodes", "--seconds", "--until-wrong", "--dir"});
  if (const auto exit_code = flags.parse(static_cast<int>(dashes - words.begin()), argv)) {
    return *exit_code;
  }
  return settings.until_wrong ? run_until_wrong(std::move(options)) : run(std::move(options));
}

}  // namespace kv::tools
