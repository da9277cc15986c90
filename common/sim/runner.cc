#include "common/sim/runner.h"

#include <fmt/format.h>
#include <malloc.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <system_error>

#include <boost/interprocess/anonymous_shared_memory.hpp>

#include "common/checker/history.h"
#include "common/core/check.h"
#include "common/os/process/interrupts.h"
#include "common/os/process/standard_output.h"
#include "common/sim/coverage.h"
#include "common/sim/draw/feature_pairs.h"
#include "common/sim/draw/run_source.h"
#include "common/sim/machine/ailments.h"
#include "common/sim/machine/volumes.h"
#include "common/sim/note_files.h"
#include "common/sim/operator/restore_drill.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/sim/shrink.h"
#include "common/sim/simulator.h"
#include "common/sim/swarm.h"
#include "common/wire/text_encoding.h"

namespace kv::sim {
namespace {

constexpr unsigned run_seconds_max = 600;  // in real time; a longer run counts as endless
constexpr int interrupt_poll_ms = 100;

/// A child's report to its parent, in shared memory, so that it survives an abort().
struct Report {
  Progress progress;
  bool ended = false;
  bool broken = false;
  bool interrupted = false;
  bool log_lost = false;  // some log lines could not be written
  Counts counts;
  std::uint64_t fingerprint = 0;
  Excuse excuse = Excuse::none;
  std::uint64_t reached = 0;  // a bit for each rare branch that the run has reached
  char invariant[128] = {};
  char detail[8192] = {};  // describes the violation; large enough for a history of operations
};

template <std::size_t size>
void put_text(char (&to)[size], std::string_view text) {
  const std::size_t length = std::min(text.size(), size - 1);
  std::memcpy(to, text.data(), length);
  to[length] = '\0';
}

class Runner {
 public:
  Runner(const RunSource& source, const RunnerOptions& options)
      : source_(source), options_(options), coverage_(source.traits), pairs_(source.counted) {}

  int run_all() {
    // If SIGCHLD were inherited as ignored, we could not wait for our children.
    std::signal(SIGCHLD, SIG_DFL);
    if (!options_.scenario.empty() && !load_scenario()) {
      return exit_wrong_use;
    }
    std::optional<Interrupts> interrupts{std::in_place};
    for (std::uint64_t i = 0; i < options_.seeds; ++i) {
      const std::uint64_t seed = options_.seed + i;
      const DrawnRun run = scenario_ ? DrawnRun{source_.named, *scenario_} : source_.draw(seed);
      const Report report = run_one(run, seed, log_folder(seed), &*interrupts);
      if (report.interrupted || interrupts->came()) {
        print_summary(i);
        return exit_interrupted;
      }
      add(report, run.features);
      if (report.log_lost) {
        host::print_message(
            log_folder(seed),
            "cannot write the log; --log must name a writable folder with free space");
      }
      if (report.broken) {
        // Stop catching Ctrl-C, so that it ends the shrinking at once. The failure is printed
        // before the shrinking begins.
        interrupts.reset();
        print_failure(run, seed, report);
        return exit_broken;
      }
      if (report.log_lost) {
        return exit_wrong_use;
      }
    }
    print_summary(options_.seeds);
    std::string shortfall = scenario_ ? "" : coverage_.shortfall(options_.reach_all);
    shortfall += options_.reach_all ? pairs_.shortfall() : "";
    print("{}", shortfall);
    return shortfall.empty() ? exit_all_hold : exit_broken;
  }

 private:
  bool load_scenario();
  Report run_one(const DrawnRun& run, std::uint64_t seed, const std::string& log,
                 const Interrupts* interrupts = nullptr);
  [[noreturn]] void run_in_child(const DrawnRun& run, std::uint64_t seed, const std::string& log,
                                 int errors, Report& report);
  static void report_crash(int status, const std::string& errors, Report& report);
  void print_failure(const DrawnRun& run, std::uint64_t seed, const Report& report);
  void shrink_and_print(const DrawnRun& run, std::uint64_t seed, const Report& report);
  void print_summary(std::uint64_t seeds) const;
  /// Prints whole lines, wrapped for a terminal.
  template <typename... Values>
  void print(fmt::format_string<const Values&...> text, const Values&... values) const {
    print_unwrapped(host::fitted_for(::fileno(options_.out), fmt::format(text, values...)));
  }
  /// Prints a command or a scenario without wrapping, because a line break would change its
  /// meaning.
  void print_unwrapped(const std::string& lines) const { std::fputs(lines.c_str(), options_.out); }
  void print_left_out() const;
  void add(const Report& report, RunFeatures features);
  std::string log_folder(std::uint64_t seed) const;

  const RunSource& source_;
  const RunnerOptions& options_;
  std::optional<Scenario> scenario_;
  Counts sum_;
  Coverage coverage_;
  FeaturePairs pairs_;
  std::uint64_t fingerprint_ = 0;
};

bool Runner::load_scenario() {
  std::error_code unknown;
  const bool folder = std::filesystem::is_directory(options_.scenario, unknown);
  std::ifstream file{folder ? "" : options_.scenario, std::ios::binary};
  const Bytes text{std::istreambuf_iterator<char>{file}, {}};
  if (!file.is_open() || file.bad()) {
    host::print_message(options_.scenario,
                        folder ? "is a folder, but --scenario must name a scenario file"
                               : "cannot be read; --scenario must name a readable scenario file");
    return false;
  }
  auto parsed = parse_scenario(wire::plain_text(text), source_.traits.roles);
  if (const auto* error = std::get_if<ScenarioError>(&parsed)) {
    host::print_message(fmt::format("{}:{}", options_.scenario, error->line), error->why);
    return false;
  }
  scenario_ = std::move(std::get<Scenario>(parsed));
  if (scenario_->follows_restore && !options_.restores) {
    host::print_message(options_.scenario,
                        "a scenario with 'after_restore' needs the flag --restores");
    return false;
  }
  if (source_.named.has(RunFeature::restores) &&
      source_.named.has_any({RunFeature::commands, RunFeature::operated})) {
    // The features `commands` and `operated` need a single cluster, so they run after the restore.
    scenario_->follows_restore = true;
  }
  return true;
}

/// Returns everything that a child process writes to `descriptor` until the child ends. Returns
/// nothing if Ctrl-C or SIGTERM comes first.
std::optional<std::string> read_all(int descriptor, const Interrupts* interrupts) {
  std::string text;
  char buffer[4096];
  while (interrupts == nullptr || !interrupts->came()) {
    pollfd said{.fd = descriptor, .events = POLLIN, .revents = 0};
    if (::poll(&said, 1, interrupt_poll_ms) <= 0) {
      continue;
    }
    const ssize_t count = ::read(descriptor, buffer, sizeof buffer);
    if (count <= 0) {
      return text;
    }
    text.append(buffer, static_cast<std::size_t>(count));
  }
  return std::nullopt;
}

/// Thrown if the system can't provide a process or a file descriptor for a run.
struct NoProcess : std::system_error {
  using system_error::system_error;
};

void throw_unless(bool done, const char* call) {
  if (!done) {
    throw NoProcess{errno, std::generic_category(), call};
  }
}

/// Plays one run in a child process, and waits for its report.
Report Runner::run_one(const DrawnRun& run, std::uint64_t seed, const std::string& log,
                       const Interrupts* interrupts) {
  const boost::interprocess::mapped_region shared =
      boost::interprocess::anonymous_shared_memory(sizeof(Report));
  Report& report = *new (shared.get_address()) Report{};
  int errors[2];
  throw_unless(::pipe(errors) == 0, "pipe");
  std::fflush(nullptr);  // otherwise the child would print pending output again
  const pid_t child = ::fork();
  throw_unless(child >= 0, "fork");
  if (child == 0) {
    ::close(errors[0]);
    run_in_child(run, seed, log, errors[1], report);
  }
  ::close(errors[1]);
  const std::optional<std::string> said = read_all(errors[0], interrupts);
  if (!said) {
    ::kill(child, SIGKILL);
  }
  ::close(errors[0]);
  int status = 0;
  while (::waitpid(child, &status, 0) < 0) {
    check(errno == EINTR);
  }
  report.interrupted = !said;
  if (said && !report.ended) {
    report_crash(status, *said, report);
  }
  return report;
}

/// Writes the history for `quintet check`. Returns false if the file can't be written.
bool write_history(const std::string& folder, const std::vector<checker::Operation>& history) {
  Bytes lines;
  for (const checker::Operation& operation : history) {
    checker::append_json(lines, operation);
  }
  std::ofstream file{folder + "/history.jsonl"};
  file << lines << std::flush;
  return file.good();
}

/// Makes malloc keep freed memory. A run frees and allocates long values all the time. If malloc
/// returned that memory to the kernel, getting fresh pages would cost a fifth of the run's time.
void keep_freed_memory() {
  ::mallopt(M_MMAP_THRESHOLD, 32 * 1024 * 1024);
  ::mallopt(M_TRIM_THRESHOLD, 512 * 1024 * 1024);
}

void Runner::run_in_child(const DrawnRun& run, std::uint64_t seed, const std::string& log,
                          int errors, Report& report) {
  for (const int signal : {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGALRM, SIGINT, SIGTERM}) {
    std::signal(signal, SIG_DFL);  // the parent may handle them; here they must end this run
  }
  sigset_t none;
  sigemptyset(&none);
  ::pthread_sigmask(SIG_SETMASK, &none, nullptr);  // Ctrl-C ends a run at once
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (errors != STDERR_FILENO) {
    ::dup2(errors, STDERR_FILENO);
    ::close(errors);
  }
  ::alarm(run_seconds_max);
  keep_freed_memory();
  {
    std::unique_ptr<NoteFiles> notes;
    if (!log.empty()) {
      notes = std::make_unique<NoteFiles>(log, source_.traits.context, run.scenario.nodes);
    }
    report.log_lost = notes != nullptr && !notes->good();
    const std::unique_ptr<Protocol> protocol = source_.make(run.features);
    Simulator simulator{*protocol, run.scenario, seed, notes.get(), &report.progress};
    const Outcome outcome = simulator.run();
    report.counts = outcome.counts;
    report.fingerprint = outcome.fingerprint;
    report.excuse = outcome.excuse;
    report.reached = branches_reached(source_.traits.branches, simulator.marks());
    report.broken = outcome.violation.has_value();
    if (outcome.violation) {
      put_text(report.invariant, outcome.violation->invariant);
      put_text(report.detail, outcome.violation->detail);
    }
    report.ended = true;
    report.log_lost =
        notes != nullptr && !(write_history(log, simulator.history()) && notes->good());
  }
  ::_exit(0);  // the parent's buffers must not be flushed here
}

void Runner::report_crash(int status, const std::string& errors, Report& report) {
  report.broken = true;
  report.counts.steps = report.progress.steps;
  const int signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
  put_text(report.invariant, signal == SIGABRT   ? "check"
                             : signal == SIGALRM ? "a_run_ends"
                                                 : "a_run_does_not_crash");
  const std::string cause =
      errors.empty() ? "the run's process was ended by signal " + std::to_string(signal) : errors;
  put_text(report.detail, std::string_view{cause}.substr(0, cause.find('\n')));
}

void Runner::print_failure(const DrawnRun& run, std::uint64_t seed, const Report& report) {
  print("broken: {}\n  seed {}, at {:.6f} s, after {} steps\n  {}\n", report.invariant, seed,
        static_cast<double>(report.progress.now.time_since_epoch().count()) / 1e6,
        report.progress.steps, report.detail);
  if (const RunFeatures shown = run.features & source_.counted; !shown.empty()) {
    print("  features:{}\n", names_of(shown));
  }
  print_unwrapped(fmt::format("repeat: {}{} --seed {}{}{}\n", options_.program,
                              flags_of(source_.named), seed,
                              options_.scenario.empty() ? "" : " --scenario ", options_.scenario));
  if (options_.shrink_runs_max > 0) {
    shrink_and_print(run, seed, report);
  }
}

/// Two failures are the same if they break the same invariant. Two failed calls of check() must
/// also be on the same line.
bool same_failure(const Report& one, const Report& other) {
  return other.broken && std::string_view{one.invariant} == other.invariant &&
         (std::string_view{one.invariant} != "check" ||
          std::string_view{one.detail} == other.detail);
}

void Runner::shrink_and_print(const DrawnRun& run, std::uint64_t seed, const Report& report) {
  const Scenario& scenario = run.scenario;
  const Shrunk shrunk = shrink(
      scenario,
      [&](const Scenario& candidate) {
        return same_failure(report, run_one({run.features, candidate}, seed, ""));
      },
      options_.shrink_runs_max);
  const std::string path = options_.failures + "/" + std::string{source_.traits.name} + "-seed-" +
                           std::to_string(seed) + ".scn";
  std::error_code error;
  std::filesystem::create_directories(options_.failures, error);
  std::ofstream file{path};
  file << format_scenario(shrunk.scenario);
  file.close();
  print("shrunk in {} runs from {} faults and {} operations to {} faults and {} operations:\n",
        shrunk.runs, scenario.faults.size(), scenario.load.operations,
        shrunk.scenario.faults.size(), shrunk.scenario.load.operations);
  print_unwrapped(format_scenario(shrunk.scenario));
  if (file) {
    print_unwrapped(fmt::format("repeat: {}{} --seed {} --scenario {}\n", options_.program,
                                flags_of(run.features & features_beside_scenario), seed, path));
  } else {
    print(
        "the shrunk scenario could not be written to {}; copy it from the lines above into a file, "
        "and pass that file to --scenario\n",
        path);
  }
}

void Runner::print_summary(std::uint64_t seeds) const {
  std::string line = fmt::format("{}: {} seed{} from {} hold;", source_.traits.name, seeds,
                                 seeds == 1 ? "" : "s", options_.seed);
  const auto append = [&line](std::string_view name, std::uint64_t count) {
    line += fmt::format(" {}={}", name, count);
  };
  Counts::fields(sum_, append);
  print("{} fingerprint={:016x}\n", line, fingerprint_);
  print("{}{}", pairs_.text(), coverage_.text());
  if (scenario_) {
    print_left_out();
  }
}

/// Prints the parts of the scenario that the runs skipped, which the verdict does not cover.
void Runner::print_left_out() const {
  const auto left_out = [this](std::uint64_t count, std::string_view what) {
    if (count > 0) {
      print("not covered: {}: {}\n", what, count);
    }
  };
  left_out(sum_.faults_skipped,
           "faults skipped, because no node had the role that they strike, they changed "
           "nothing, they met no crash point, or the run ended before their time");
  left_out(sum_.expectations_skipped,
           "`expect` lines not checked, because too few nodes were left to serve, no node led, or "
           "no request came in their time");
  left_out(
      sum_.operations_left_out,
      "operations not played, because too few nodes were left to serve, no node had the role that "
      "they are sent to, or the run ended before their time");
  left_out(sum_.histories_not_judged,
           "histories not judged for linearizability, because too many operations have an unknown "
           "outcome");
}

void Runner::add(const Report& report, RunFeatures features) {
  std::vector<std::uint64_t> counts;
  const auto take = [&counts](std::string_view, std::uint64_t count) { counts.push_back(count); };
  Counts::fields(report.counts, take);
  std::size_t next = 0;
  const auto sum = [&](std::string_view, std::uint64_t& count) { count += counts[next++]; };
  Counts::fields(sum_, sum);
  if (source_.counted.empty() || features.has(RunFeature::operated)) {
    coverage_.add(report.excuse, report.reached);
  } else {
    coverage_.add_branches(report.reached);
  }
  pairs_.add(features);
  fingerprint_ = add_fingerprint(fingerprint_, report.fingerprint);
}

std::string Runner::log_folder(std::uint64_t seed) const {
  const bool many = options_.seeds > 1;
  return options_.log.empty() || !many ? options_.log
                                       : options_.log + "/seed-" + std::to_string(seed);
}

/// Draws a scenario for one fixed protocol. Here the options alone decide the features, not the
/// seed.
Scenario draw_by_options(const ProtocolTraits& traits, const MakeProtocol& make,
                         const RunnerOptions& options, std::uint64_t seed) {
  Scenario scenario = draw_scenario(traits, seed);
  if (options.ailing) {
    const bool has_further_load = traits.members_change || options.restores || make()->guests;
    scenario = has_further_load ? with_audit(scenario) : with_ailments(scenario, traits, seed);
  }
  if (options.volumes) {
    scenario =
        on_volumes(scenario, traits, seed, options.ailing ? VolumeLoad::kept : VolumeLoad::alone);
  }
  return scenario.expect.successes_after && make()->guests ? beside_guests(scenario, traits)
                                                           : scenario;
}

}  // namespace

int run_simulations(const ProtocolTraits& traits, const MakeProtocol& make,
                    const RunnerOptions& options) {
  RunSource source{.traits = options.restores ? traits_of_restores(traits) : traits};
  source.named.set(RunFeature::volumes, options.volumes);
  source.named.set(RunFeature::ailing, options.ailing);
  source.draw = [&](std::uint64_t seed) {
    return DrawnRun{source.named, draw_by_options(source.traits, make, options, seed)};
  };
  source.make = [&](RunFeatures) {
    std::unique_ptr<Protocol> protocol = make();
    if (options.restores) {
      dynamic_cast<OperatedProtocol&>(*protocol).operate_by_restores();
    }
    return protocol;
  };
  return run_simulations(source, options);
}

int run_simulations(const RunSource& source, const RunnerOptions& options) {
  try {
    return Runner{source, options}.run_all();
  } catch (const NoProcess& error) {
    std::fprintf(stderr,
                 "%s: cannot start a run: %s; check the limits on processes and open files (ulimit "
                 "-u, ulimit -n)\n",
                 options.program.c_str(), error.what());
    return exit_wrong_use;
  }
}

}  // namespace kv::sim
