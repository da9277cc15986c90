#include "tools/logs/compare/check_command.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <limits>
#include <system_error>

#include "common/core/result.h"
#include "common/os/flags.h"
#include "common/os/process/standard_output.h"
#include "tools/logs/compare/compare_group.h"

namespace kv::tools {
namespace {

constexpr int exit_linearizable = 0;
constexpr int exit_not_linearizable = 1;
constexpr int exit_cannot_tell = 2;

/// Reads one more file into `group`. The files must be all histories or all logs, because the two
/// kinds have different clocks.
Result<> read_one(const std::string& path, logs::Group& group) {
  std::error_code unknown;
  if (std::filesystem::is_directory(path, unknown)) {
    return Error{
        path +
        " is a folder, but a file is needed: name a history or a client's log in that folder"};
  }
  if (Result<> read = group.read(path); !read) {
    return read;
  }
  if (const auto odd = group.odd_line()) {
    return Error{*odd};
  }
  if (group.from_logs() > 0 && group.from_histories() > 0) {
    return Error{path +
                 ": histories and clients' logs cannot be checked together, because they have "
                 "different clocks: pass only histories, or only logs"};
  }
  return {};
}

std::string summary(const checker::CheckResult& result) {
  return std::to_string(result.operations) +
         (result.operations == 1 ? " operation on " : " operations on ") +
         std::to_string(result.keys) + (result.keys == 1 ? " key" : " keys");
}

std::string verdict_text(const logs::Group& group) {
  const logs::Judgement& judgement = group.judgement();
  switch (judgement.verdict) {
    case logs::Verdict::yes:
      return "linearizable: " + summary(judgement.result) + "\n";
    case logs::Verdict::no:
      return "not linearizable: of " + summary(judgement.result) + ", nothing explains " +
             (judgement.result.counterexample.size() == 1
                  ? "this one"
                  : "these " + std::to_string(judgement.result.counterexample.size())) +
             ":\n" + judgement.why;
    case logs::Verdict::nothing_to_judge:
      return "cannot tell: there are no operations in the input: pass a history or a client's "
             "log\n";
    case logs::Verdict::cannot_tell:
      break;
  }
  if (judgement.result.verdict == checker::Verdict::cannot_tell) {
    return "cannot tell: " + summary(judgement.result) + "; " + judgement.why +
           (judgement.result.lacks_steps ? "; a higher --steps allows a longer search\n" : "\n");
  }
  const bool is_a_note = std::ranges::contains(group.notes(), judgement.why);
  return is_a_note ? "" : "cannot tell: " + judgement.why + "\n";
}

}  // namespace

CheckReport check_files(const std::vector<std::string>& files, const checker::CheckLimits& limits) {
  CheckReport report{.exit_code = exit_cannot_tell, .output = {}, .error = {}};
  logs::Group group{"all", {}, std::numeric_limits<std::size_t>::max()};
  for (const std::string& path : files) {
    if (const Result<> read = read_one(path, group); !read) {
      report.error.append("quintet check: ").append(read.error().message).append("\n");
    }
  }
  if (!report.error.empty()) {
    return report;
  }
  const bool from_logs = group.from_logs() > 0;
  group.finish(limits);
  for (const std::string& note : group.notes()) {
    report.error.append("quintet check: ").append(note).append("\n");
  }
  report.output = verdict_text(group);
  if (group.judgement().verdict == logs::Verdict::yes) {
    report.exit_code = exit_linearizable;
  } else if (group.judgement().verdict == logs::Verdict::no) {
    report.exit_code = exit_not_linearizable;
    if (from_logs) {
      report.error +=
          "quintet check: the verdict is certain only if the given files include the logs of all "
          "clients\n";
    }
  }
  return report;
}

int check_command(int argc, const char* const* argv) {
  checker::CheckLimits limits;
  std::string first;
  std::vector<std::string> files;
  host::Flags flags{"quintet check",
                    "Checks whether histories (a JSON object for each operation, or the files of "
                    "Jepsen and Porcupine) or clients' logs are linearizable: "
                    "exits with 0 if they are, 1 if not (and says which answer is wrong, "
                    "and why), 2 if it can't decide."};
  flags.add(
      "--steps", limits.steps_max, {.least = 1},
      "the most steps that the search for a valid order may take; a million take about 0.1 s");
  flags.add_positional("FILE", first, "a history, or a client's log; - is standard input");
  flags.add_rest("MORE", files,
                 "more files of the same history; their times must come from the same clock");
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  files.insert(files.begin(), first);
  std::ranges::replace(files, std::string{"-"}, std::string{"/dev/stdin"});
  const CheckReport report = check_files(files, limits);
  std::fputs(report.output.c_str(), stdout);
  std::fputs(report.error.c_str(), stderr);
  // If printing fails, exit with "cannot tell", because exit code 1 means "not linearizable".
  return host::exit_when_printed("quintet check", report.exit_code, exit_cannot_tell);
}

}  // namespace kv::tools
