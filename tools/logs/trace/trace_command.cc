#include "tools/logs/trace/trace_command.h"

#include <fmt/chrono.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/core/result.h"
#include "common/core/transformed.h"
#include "common/core/utf8.h"
#include "common/os/disk/private_file.h"
#include "common/os/flags.h"
#include "common/os/process/standard_output.h"
#include "tools/logs/compare/close_up.h"
#include "tools/logs/compare/compare_command.h"
#include "tools/logs/compare/run_finder.h"
#include "tools/logs/files/log_files.h"
#include "tools/logs/pages/page_text.h"
#include "tools/logs/slow_operations.h"
#include "tools/logs/steps/scene_text.h"
#include "tools/logs/steps/server_text.h"
#include "tools/logs/trace/space_time.h"
#include "tools/logs/trace/trace.h"
#include "tools/logs/trace/trace_arrows.h"

namespace kv::tools {
namespace {

constexpr int exit_not_found = 1;
constexpr std::size_t slowest_usual = 10;

void name_missed(const logs::Group& run) {
  for (const logs::MissedFile& file : run.files().missed) {
    std::fprintf(stderr, "quintet trace: %s\n", file.why.c_str());
  }
}

std::string clock_warning(const logs::Interval& twice) {
  return "Warning: " + logs::set_back_text(twice) + ", so steps may be out of order or missing.\n";
}

/// Returns a sentence that says which local time "0 s" stands for in the explanations, with a
/// warning if the clock was set back. Returns nothing if the start of the run's load is not known.
std::string zero_text(const logs::Group& run) {
  constexpr logs::Micros second = 1'000'000;
  const logs::Micros zero = run.load_span().begin;
  const auto whole = static_cast<std::time_t>(zero / second);
  std::tm local{};
  if (zero <= 0 || ::localtime_r(&whole, &local) == nullptr) {
    return {};
  }
  const std::vector<logs::Interval> twice = run.clock_steps().times_of_servers();
  return fmt::format("0 s is {0:%F %T}.{1:03} {0:%Z}.\n", local, zero % second / 1000) +
         (twice.empty() ? "" : clock_warning(twice.front()));
}

// --- one operation, by its ID --------------------------------------------------------------------

struct Found {
  logs::CloseUp close_up;
  std::string run;   // the run's name; empty if the operation belongs to no run
  std::string zero;  // the sentence that says which local time "0 s" stands for
};

bool has_servers(const Found& found) {
  return std::ranges::any_of(found.close_up.steps, [](const logs::Step& step) {
    return step.node > 0 && !concerns_all(type_of(step).duty);
  });
}

/// Adds the operation to `all` if the run's servers or clients logged it.
Result<> look_in(logs::Group& run, const std::string& op, std::vector<Found>& all) {
  name_missed(run);
  run.look_for(logs::all_time, op);
  if (Result<> read = run.read_files(); !read) {
    return read;
  }
  const std::vector<logs::Notable> seen = run.slow().slowest_first(1);
  const std::vector<logs::Notable> by_name{{.op = op}};
  auto close_ups = look_closely(run, seen.empty() ? by_name : seen);
  if (!close_ups) {
    return close_ups.error();
  }
  Found found{std::move(close_ups->front()), run.name(), zero_text(run)};
  const bool has_gaps = !run.log().gaps(Level::info).empty();
  if (has_servers(found) || (!seen.empty() && (has_gaps || !found.close_up.steps.empty()))) {
    all.push_back(std::move(found));
  }
  return {};
}

/// Searches all logs for an operation that belongs to no run. That happens if the client reached no
/// server, or if the server's log is missing.
Result<Found> look_everywhere(const std::vector<std::string>& folders, const std::string& op,
                              bool has_gaps) {
  std::vector<std::string> files;
  for (const std::string& folder : folders) {
    const std::string examples = std::filesystem::path{folder} / logs::examples_folder / "";
    std::ranges::copy_if(
        logs::logs_in(folder), std::back_inserter(files),
        [&examples](const std::string& file) { return !file.starts_with(examples); });
  }
  logs::Traces traces{{op}};
  if (const Result<> read = traces.read(files); !read) {
    return read.error();
  }
  Found found{.close_up = {.words = "The operation belongs to no run in these folders: name the "
                                    "folder with its servers' logs.",
                           .steps = traces.steps_of(op)}};
  if (!has_servers(found)) {
    std::erase_if(found.close_up.steps,
                  [](const logs::Step& step) { return step.author != logs::Author::client; });
  }
  if (found.close_up.steps.empty()) {
    return Error{
        files.empty()
            ? "there are no logs in " + folders.front() + ": name a folder with *.log files"
            : "no log line has the operation ID " + escaped(op) +
                  (has_gaps ? ". Requests in the gaps of the servers' logs are not logged" : "") +
                  ": use --slowest 10 instead of --op to list some IDs"};
  }
  return found;
}

/// Prints the trace of one operation. An ID that was typed by hand can occur in several runs; then
/// each run gets its own trace.
Result<> trace_one(const std::vector<std::string>& folders, const std::string& op,
                   const std::string& html) {
  std::vector<Found> all;
  bool has_gaps = false;
  for (logs::Group& run : runs_in(folders)) {
    if (const Result<> looked = look_in(run, op, all); !looked) {
      return looked.error();
    }
    has_gaps = has_gaps || !run.log().gaps(Level::info).empty();
  }
  if (all.empty()) {
    Result<Found> found = look_everywhere(folders, op, has_gaps);
    if (!found) {
      return found.error();
    }
    all.push_back(std::move(*found));
  }
  for (const Found& found : all) {
    const std::vector<logs::Step>& steps = found.close_up.steps;
    std::printf("%s%s\n%s\n%s\n%s%s", &found == all.data() ? "" : "\n", escaped(op).c_str(),
                to_text(steps, logs::nodes_in(steps)).c_str(), found.close_up.words.c_str(),
                found.run.empty() ? "" : ("The run is " + found.run + ". ").c_str(),
                found.zero.empty() ? "\n" : found.zero.c_str());
  }
  if (!html.empty()) {
    const Found& first = all.front();
    const std::string page = logs::fill_page(
        logs::trace_page,
        space_time_data(op, first.close_up.words + " " + first.zero, first.close_up.steps, 1));
    if (const Result<> written = host::write_private_file(html, page); !written) {
      return written.error();
    }
    std::printf("the diagram: %s\n", html.c_str());
  }
  return {};
}

// --- without an ID -------------------------------------------------------------------------------

/// The settings of --slowest and --between.
struct Search {
  std::uint64_t slowest = 0;  // how many operations to list; 0 if --slowest is not given
  // The times of --between, measured from the start of the load.
  std::optional<logs::Interval> within;
};

/// Parses the value of --between, such as "2s 3s". The times count from the start of the load.
Result<> read_interval(std::string_view text, logs::Interval& interval) {
  const std::size_t blank = text.find(' ');
  if (blank == std::string_view::npos) {
    return Error{"give two times, such as --between 2s 3s"};
  }
  const auto begin = host::read_duration(text.substr(0, blank));
  const auto end = host::read_duration(text.substr(blank + 1));
  if (!begin || !end) {
    return begin ? end.error() : begin.error();
  }
  interval = {begin->count(), end->count()};
  return *end < *begin ? Error{"the second time is before the first: give the earlier time first"}
                       : Result<>{};
}

/// The flag parser takes one value for each flag, so `--between 2s 3s` becomes `--between "2s 3s"`.
std::vector<std::string> with_intervals_joined(int argc, const char* const* argv) {
  std::vector<std::string> arguments(argv, argv + argc);
  for (std::size_t i = 0; i + 2 < arguments.size(); ++i) {
    const bool is_pair = !arguments[i + 1].contains(' ') && !arguments[i + 2].starts_with('-');
    if (arguments[i] == "--between" && is_pair) {
      arguments[i + 1] += " " + arguments[i + 2];
      arguments.erase(arguments.begin() + static_cast<std::ptrdiff_t>(i) + 2);
    }
  }
  return arguments;
}

Result<> print_slowest(const logs::Group& run, const std::vector<logs::Notable>& slowest) {
  const auto close_ups = look_closely(run, slowest);
  if (!close_ups) {
    return close_ups.error();
  }
  std::printf("%s: %zu operations, the slowest first\n%s", run.name().c_str(), slowest.size(),
              zero_text(run).c_str());
  for (const logs::CloseUp& each : *close_ups) {
    std::printf("\n%s\n", each.words.c_str());
    if (!each.command.empty()) {
      std::printf("  %s\n", each.command.c_str());
    }
  }
  return {};
}

Result<> list_slowest(const std::vector<std::string>& folders, const Search& search) {
  bool any = false;
  for (logs::Group& run : runs_in(folders)) {
    name_missed(run);
    if (const Result<> read = run.read_files(); !read) {
      return read.error();
    }
    // The times of --between count from the start of the load, which is known only after the files
    // have been read once. So --between needs a second pass over the files.
    logs::Group part{run.share()};
    if (search.within) {
      const logs::Micros zero = run.load_span().begin;
      part.look_for({zero + search.within->begin, zero + search.within->end}, {});
      if (const Result<> read = part.read_files(); !read) {
        return read.error();
      }
    }
    const auto slowest = (search.within ? part : run)
                             .slow()
                             .slowest_first(search.slowest == 0 ? slowest_usual : search.slowest);
    if (slowest.empty()) {
      continue;
    }
    std::printf("%s", std::exchange(any, true) ? "\n" : "");
    if (const Result<> printed = print_slowest(run, slowest); !printed) {
      return printed.error();
    }
  }
  return any ? Result<>{}
             : Error{
                   "no client's log or history in these folders has a matching operation: name the "
                   "log folder of a run that clients used" +
                   std::string{search.within ? ", or widen --between" : ""}};
}

// --- all of a run --------------------------------------------------------------------------------

/// Prints each run as in steps.txt, or as in server.txt.
Result<> print_runs(const std::vector<std::string>& folders, bool steps) {
  bool any = false;
  const char* gap = "";
  const auto print = [&](const std::string& text) {
    std::printf("%s%s", text.empty() ? "" : std::exchange(gap, ""), text.c_str());
    any = any || !text.empty();
  };
  for (const logs::Group& run : runs_in(folders)) {
    name_missed(run);
    const auto lines = logs::lines_in(logs::logs_among(run.files().readable));
    if (!lines) {
      return lines.error();
    }
    gap = any ? "\n" : "";
    if (!steps) {
      make_server_text(*lines, print);
      continue;
    }
    for (const logs::RunLines& each : split_into_runs(*lines)) {
      for (const logs::TimedLine& line : each.lines) {
        print(line.set_back > 0 ? clock_warning({0, line.set_back}) : "");
      }
      logs::StepsText text;
      read_scenes(each.lines, logs::SceneReader{}, [&](const logs::Scene& scene) {
        print(host::fitted_for(STDOUT_FILENO, text.of(scene)));
      });
      gap = any ? "\n" : "";
    }
  }
  return any ? Result<>{}
             : Error{
                   "no server's log in these folders has an operation: name the log folder of a "
                   "run that clients used"};
}

}  // namespace

int trace_command(int argc, const char* const* argv) {
  std::vector<std::string> folders;
  std::string op;
  std::string html;
  host::Flags flags{"quintet trace",
                    "Prints what the servers of a run did, as in server.txt. With --op, it shows "
                    "one operation's path. Servers log every step with --log-steps."};
  flags.add("--op", op, "the operation's ID, as in op=ID of the logs and @ID of a request", "ID");
  Search search;
  flags.add("--slowest", search.slowest, {.most = logs::SlowOperations::slowest_max},
            "instead of --op: list this many of the slowest operations, and why they were slow");
  flags.add_value(
      "--between", "FROM TO", "",
      [&search](std::string_view text) { return read_interval(text, search.within.emplace()); },
      "list only operations in progress between these times after the first request, e.g. 2s 3s");
  bool steps = false;
  flags.add_switch(
      "--steps", steps,
      "instead of --op: print the run's steps as in steps.txt; under load, only a sample");
  flags.add("--html", html, "write the operation's space-time diagram to this HTML file", "FILE");
  flags.add_rest("DIR", folders, "folders of logs");
  flags.finally([&]() -> Result<> {
    const bool lists = search.slowest > 0 || search.within.has_value();
    if (steps && (lists || !op.empty() || !html.empty())) {
      return Error{
          "--steps prints the whole run, so it cannot be combined with --op, --slowest, --between "
          "or --html"};
    }
    return !op.empty() && lists ? Error{"--op cannot be combined with --slowest or --between"}
           : op.empty() && !html.empty() ? Error{"--html draws one operation: name it with --op ID"}
           : folders.empty()             ? Error{"name the folder that has the logs, such as logs/"}
                                         : Result<>{};
  });
  const std::vector<std::string> arguments = with_intervals_joined(argc, argv);
  const std::vector<const char*> pointers = transformed(arguments, &std::string::c_str);
  if (const auto exit_code = flags.parse(static_cast<int>(pointers.size()), pointers.data())) {
    return *exit_code;
  }
  const Result<> shown = !op.empty()                           ? trace_one(folders, op, html)
                         : search.slowest > 0 || search.within ? list_slowest(folders, search)
                                                               : print_runs(folders, steps);
  if (!shown) {
    std::fprintf(stderr, "quintet trace: %s\n", shown.error().message.c_str());
  }
  return shown ? 0 : exit_not_found;
}

}  // namespace kv::tools
