#include "tools/logs/trace_command.h"

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/host/flags.h"
#include "tools/logs/close_up.h"
#include "tools/logs/compare_command.h"
#include "tools/logs/log_files.h"
#include "tools/logs/slow_operations.h"
#include "tools/logs/trace.h"
#include "tools/logs/trace_arrows.h"
#include "tools/logs/trace_page.h"

namespace kv::tools {
namespace {

constexpr int exit_not_found = 1;
constexpr std::size_t slowest_usual = 10;

int fail(const std::string& why) {
  std::fprintf(stderr, "quintet trace: %s\n", why.c_str());
  return exit_not_found;
}

void name_missed(const logs::Group& run) {
  for (const std::string& why : run.files().missed) {
    std::fprintf(stderr, "quintet trace: %s\n", why.c_str());
  }
}

bool read_files(logs::Group& run, std::string& why) {
  const std::vector<std::string> files = run.files().readable;
  if (files.empty()) {
    why = "no logs in " + run.folder();
    return false;
  }
  const bool read =
      std::ranges::all_of(files, [&](const auto& file) { return run.read(file, why); });
  run.end_reading();
  return read;
}

// --- by its ID -----------------------------------------------------------------------------------

/// Looks for the operation in one run after the other. False, and a reason in `why`, if it is in
/// none, or a file cannot be read.
bool find(const std::vector<std::string>& folders, const std::string& op, logs::CloseUp& found,
          std::string& why) {
  why = "no line tells of " + op;
  for (const std::string& folder : folders) {
    for (logs::Group& run : tools::runs_in(folder)) {
      name_missed(run);
      run.look_for({INT64_MIN, INT64_MAX}, op);
      std::string failure;
      std::vector<logs::CloseUp> close_ups;
      const bool read = read_files(run, failure);
      std::vector<logs::Notable> seen = run.slow().slowest_first(1);
      if (seen.empty()) {
        seen.push_back({.what = {}, .op = op});
      }
      if (!read || !look_closely(run, seen, close_ups, failure)) {
        why = failure;
        return false;
      }
      if (!close_ups.front().steps.empty()) {
        found = std::move(close_ups.front());
        return true;
      }
    }
  }
  return false;
}

int trace_one(const std::vector<std::string>& folders, const std::string& op,
              const std::string& html) {
  logs::CloseUp found;
  std::string why;
  if (!find(folders, op, found, why)) {
    return fail(why);
  }
  const std::uint32_t nodes = logs::nodes_in(found.steps);
  std::printf("%s\n%s\n%s\n", op.c_str(), to_text(found.steps, nodes).c_str(), found.words.c_str());
  if (!html.empty()) {
    std::ofstream file{html, std::ios::binary};
    file << logs::trace_html(op, found.words, found.steps, nodes) << std::flush;
    if (!file) {
      return fail(html + ": cannot be written");
    }
    std::printf("the diagram: %s\n", html.c_str());
  }
  return 0;
}

// --- without an ID -------------------------------------------------------------------------------

/// The settings of --slowest and --between.
struct Search {
  std::uint64_t slowest = 0;             // 0: not given
  std::optional<logs::Interval> within;  // from the start of the load
};

/// "2s 3s": times from the start of the load.
std::string read_interval(std::string_view text, std::optional<logs::Interval>& interval) {
  const std::size_t blank = text.find(' ');
  if (blank == std::string_view::npos) {
    return "give two times, say --between 2s 3s";
  }
  Duration begin{};
  Duration end{};
  std::string why = host::read_duration(text.substr(0, blank), begin);
  why = why.empty() ? host::read_duration(text.substr(blank + 1), end) : why;
  if (why.empty() && end < begin) {
    why = "its second time is before its first";
  }
  interval = {begin.count(), end.count()};
  return why;
}

/// A flag has one value: `--between 2s 3s` becomes `--between "2s 3s"`.
std::vector<std::string> with_intervals_joined(int argc, const char* const* argv) {
  std::vector<std::string> arguments(argv, argv + argc);
  for (std::size_t i = 0; i + 2 < arguments.size(); ++i) {
    const bool is_pair =
        arguments[i + 1].find(' ') == std::string::npos && !arguments[i + 2].starts_with('-');
    if (arguments[i] == "--between" && is_pair) {
      arguments[i + 1] += " " + arguments[i + 2];
      arguments.erase(arguments.begin() + static_cast<std::ptrdiff_t>(i) + 2);
    }
  }
  return arguments;
}

bool print_slowest(const logs::Group& run, const std::vector<logs::Notable>& slowest,
                   std::string& why) {
  std::vector<logs::CloseUp> close_ups;
  if (!look_closely(run, slowest, close_ups, why)) {
    return false;
  }
  std::printf("%s: %zu operations, the slowest first\n", run.name().c_str(), slowest.size());
  for (const logs::CloseUp& each : close_ups) {
    std::printf("\n%s\n", each.words.c_str());
    if (!each.command.empty()) {
      std::printf("  %s\n", each.command.c_str());
    }
  }
  return true;
}

int list_slowest(const std::vector<std::string>& folders, const Search& search) {
  std::string why;
  bool any = false;
  for (const std::string& folder : folders) {
    for (logs::Group& run : runs_in(folder)) {
      name_missed(run);
      if (!read_files(run, why)) {
        return fail(why);
      }
      // The beginning of the load is only known now. So read the part that counts again.
      logs::Group part{run.name(), run.folder()};
      part.restrict_to(run.share());
      if (search.within) {
        const logs::Micros zero = run.load_span().begin;
        part.look_for({zero + search.within->begin, zero + search.within->end}, {});
        if (!read_files(part, why)) {
          return fail(why);
        }
      }
      const auto slowest = (search.within ? part : run)
                               .slow()
                               .slowest_first(search.slowest == 0 ? slowest_usual : search.slowest);
      if (slowest.empty()) {
        continue;
      }
      std::printf("%s", any ? "\n" : "");
      any = true;
      if (!print_slowest(run, slowest, why)) {
        return fail(why);
      }
    }
  }
  return any ? 0 : fail("no client's log or history has an operation there");
}

}  // namespace

int trace_command(int argc, const char* const* argv) {
  std::vector<std::string> folders;
  std::string op;
  std::string html;
  host::Flags flags{"quintet trace",
                    "Shows one operation's path through all replicas, from the logs of its run. "
                    "Servers log every step with --log-level debug."};
  flags.add("--op", op, "the operation's ID, as in op=ID of the logs and @ID of a request", "ID");
  Search search;
  flags.add("--slowest", search.slowest, {.most = logs::SlowOperations::slowest_max},
            "instead of --op: list so many operations, the slowest first, and why they were slow");
  flags.add_value(
      "--between", "FROM TO", "",
      [&search](std::string_view text) { return read_interval(text, search.within); },
      "only operations that were unfinished between these times after the load's start: 2s 3s");
  flags.add("--html", html, "draw it as a space-time diagram, to be opened in a browser", "FILE");
  flags.add_rest("DIR", folders, "folders of logs");
  flags.finally([&] {
    const bool lists = search.slowest > 0 || search.within.has_value();
    return std::string{op.empty() && !lists ? "name an operation with --op ID, or use --slowest 10"
                       : !op.empty() && lists   ? "--op names one operation: leave the others out"
                       : lists && !html.empty() ? "--html draws one operation: name it by --op"
                       : folders.empty()        ? "say in which folder the logs are"
                                                : ""};
  });
  const std::vector<std::string> arguments = with_intervals_joined(argc, argv);
  std::vector<const char*> pointers;
  std::ranges::transform(arguments, std::back_inserter(pointers), &std::string::c_str);
  if (const auto exit_code = flags.parse(static_cast<int>(pointers.size()), pointers.data())) {
    return *exit_code;
  }
  if (op.empty()) {
    return list_slowest(folders, search);
  }
  return trace_one(folders, op, html);
}

}  // namespace kv::tools
