#include "tools/logs/compare/compare_command.h"

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <filesystem>
#include <iterator>
#include <thread>

#include "common/core/text/shell_word.h"
#include "common/core/transformed.h"
#include "common/os/disk/private_file.h"
#include "common/os/flags.h"
#include "common/os/process/limits/processors.h"
#include "common/os/process/standard_output.h"
#include "tools/logs/compare/compare_table.h"
#include "tools/logs/compare/report.h"
#include "tools/logs/compare/run_finder.h"
#include "tools/logs/files/log_files.h"
#include "tools/logs/steps/usual_operations.h"

namespace kv::tools {
namespace {

namespace fs = std::filesystem;

constexpr int exit_nothing = 1;
/// How many runs are read at once. This limits memory, because each run may hold up to
/// logs::Group::judged_max operations.
constexpr std::size_t readers_max = 4;

/// Reads the runs on several threads. Each run is read by a single thread.
void read_all(std::vector<logs::Group>& runs) {
  std::atomic<std::size_t> next = 0;
  const auto work = [&runs, &next] {
    for (std::size_t mine = next++; mine < runs.size(); mine = next++) {
      runs[mine].read_and_judge();
    }
  };
  const std::size_t cores = host::usable_processors();
  std::vector<std::jthread> others;
  for (std::size_t i = 1; i < std::min({runs.size(), cores, readers_max}); ++i) {
    others.emplace_back(work);
  }
  work();
}

std::vector<logs::Group> groups_of(std::vector<logs::RunShare> runs) {
  return transformed(runs, [](logs::RunShare& run) { return logs::Group{std::move(run)}; });
}

/// Returns the folder of the extra run that `make demo` records for a phase to show single
/// operations step by step: for example, close_up/phase3_2pc for phase3_2pc.
fs::path close_up_of(const logs::Group& group, std::string_view ending = "") {
  const fs::path run = (fs::path{group.folder()} / "").lexically_normal().parent_path();
  return run.parent_path() / "close_up" / run.filename().concat(ending);
}

/// Reads the extra runs of `make demo` whose folders have this ending. They get no row among the
/// runs under load.
std::vector<logs::Group> read_extra_runs(const std::vector<logs::ReportedRun>& runs,
                                         std::string_view ending) {
  std::vector<logs::Group> extra;
  for (const logs::ReportedRun& run : runs) {
    const fs::path folder = close_up_of(*run.group, ending);
    if (std::error_code unknown; !run.row.is_by_hand && fs::is_directory(folder, unknown)) {
      std::ranges::move(groups_of(logs::find_runs({folder}).runs), std::back_inserter(extra));
    }
  }
  read_all(extra);
  return extra;
}

logs::ReportedRun summary_of(const logs::Group& group) {
  return {.group = &group, .row = row_of(group)};
}

/// Finds a typical write and a typical read of a run, with their protocol steps, and if `draws` is
/// true also their diagrams and their lines of server.txt. The main run of `make demo` (which has a
/// history file) logs no steps. So the demo also plays a short script in one of `scripts`, which
/// has the operations.
Result<> add_usual_operations(logs::ReportedRun& reported, const std::vector<logs::Group>& scripts,
                              bool draws) {
  const logs::Group& group = *reported.group;
  if (group.phase() == 0 || group.is_foreign()) {
    return {};
  }
  const auto script =
      std::ranges::find(scripts, close_up_of(group, "_steps").string(), &logs::Group::folder);
  const logs::Group& run = script != scripts.end() ? *script : group;
  auto usual = logs::usual_operations_in(logs::logs_among(run.files().readable), run.log());
  if (!usual) {
    return usual.error();
  }
  reported.usual = std::move(*usual);
  reported.usual.folder = run.folder();
  if (!draws) {
    return {};
  }
  std::vector<logs::Notable> drawn;
  for (const auto* const each : {&reported.usual.write, &reported.usual.read}) {
    if (run.has_replicas() && *each && (*each)->fault.empty()) {
      drawn.push_back({.op = (*each)->scene.op});
    }
  }
  auto close_ups = look_closely(run, drawn);
  auto text = read_server_text(run, reported.usual);
  if (!close_ups || !text) {
    return !close_ups ? close_ups.error() : text.error();
  }
  reported.server_text = std::move(*text);
  reported.close_ups = std::move(*close_ups);
  std::ranges::for_each(reported.close_ups, [](logs::CloseUp& each) { each.is_usual = true; });
  return {};
}

Result<> write_page(const std::string& path, std::vector<logs::ReportedRun> runs,
                    logs::ReportExtras extras) {
  for (logs::ReportedRun& run : runs) {
    const logs::Group& group = *run.group;
    if (run.row.acceptors_failed > 0) {
      extras.lessons.push_back(run);
    }
    const bool is_subject = extras.subject && extras.subject->is_about(group);
    auto slow = look_closely(group, group.slow().all(),
                             is_subject ? std::optional{extras.subject->began} : std::nullopt);
    auto unusual = logs::read_close_ups(close_up_of(group));
    auto around_proof = logs::read_steps_around_proof(group);
    if (!slow || !unusual || !around_proof) {
      return !slow ? slow.error() : !unusual ? unusual.error() : around_proof.error();
    }
    run.slow = std::move(*slow);
    for (logs::CloseUp& each : run.slow) {
      each.steps = {};  // the report shows only the description of a slow operation
    }
    run.close_ups.insert(run.close_ups.begin(), unusual->begin(), unusual->end());
    run.around_proof = std::move(*around_proof);
  }
  return host::write_private_file(path, report_html(runs, extras));
}

Error no_operations_in(const std::vector<std::string>& folders,
                       const std::vector<std::string>& notes) {
  std::string message =
      "there are no operations in the logs of " + folders.front() +
      (folders.size() > 1 ? " and the other folders" : "") +
      ": run `make demo` first, or start `make run` and send requests with a client";
  for (const std::string& note : notes) {
    message += "\n" + note;
  }
  return {message};
}

int fail(const std::string& why) {
  host::print_message("quintet compare", why);
  return exit_nothing;
}

}  // namespace

std::vector<logs::Group> runs_in(const std::vector<std::string>& folders) {
  logs::FoundRuns found = logs::find_runs(folders);
  const auto has_files = [](const logs::RunShare& run) { return !run.files.readable.empty(); };
  return found.passed_over.empty() || std::ranges::any_of(found.runs, has_files)
             ? groups_of(std::move(found.runs))
             : runs_in({found.passed_over.front()});
}

Result<JudgedRuns> read_groups(const std::vector<std::string>& folders) {
  for (const std::string& folder : folders) {
    std::error_code failure;
    if (!fs::is_directory(folder, failure)) {
      return Error{folder + " is not a folder: name a folder of logs"};
    }
  }
  logs::FoundRuns found = logs::find_runs(folders);
  Result<JudgedRuns> judged = JudgedRuns{groups_of(std::move(found.runs)), std::move(found.notes)};
  read_all(judged->groups);
  std::erase_if(judged->groups, [](const logs::Group& run) {
    return run.operations().asked() == 0 && run.notes().empty();
  });
  if (judged->groups.empty() && found.passed_over.empty()) {
    return no_operations_in(folders, judged->notes);
  }
  for (const std::string& other : found.passed_over) {
    if (!judged->groups.empty()) {
      judged->notes.push_back("for the runs in " + other + ", type `quintet compare " +
                              shell_word(other) + "`");
    } else if (judged = read_groups({other}); judged) {
      judged->notes.push_back("no run of yours has an operation, so these are the runs in " +
                              other);
    } else {
      break;
    }
  }
  return judged;
}

Result<> write_report(const std::string& path, const JudgedRuns& runs,
                      std::optional<logs::ReportSubject> subject) {
  return write_page(path, transformed(runs.groups, summary_of),
                    {.notes = runs.notes, .lessons = {}, .subject = std::move(subject)});
}

int compare_command(int argc, const char* const* argv) {
  std::vector<std::string> folders;
  host::Flags flags{
      "quintet compare",
      "Compares the runs whose logs are in these folders (default: logs/) in a table: a "
      "row for each sub-folder called phase…, judge… or etcd, or for the folder itself. A client's "
      "operations count for the run whose servers logged them. If no such run has an operation, it "
      "compares those in the sub-folder script/, or else demo/."};
  std::string html;
  flags.add("--html", html, "also write the report to FILE, as one HTML page to open in a browser",
            "FILE");
  flags.add_rest("DIR", folders, "folders of logs");
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  if (folders.empty()) {
    folders.emplace_back("logs");
  }
  const Result<JudgedRuns> judged = read_groups(folders);
  if (!judged) {
    return fail(judged.error().message);
  }
  std::vector<logs::ReportedRun> runs = transformed(judged->groups, summary_of);
  logs::ReportExtras extras{.notes = judged->notes, .lessons = {}};
  const std::vector<logs::Group> scripts = read_extra_runs(runs, "_steps");
  for (logs::ReportedRun& run : runs) {
    if (const Result<> added = add_usual_operations(run, scripts, !html.empty()); !added) {
      extras.notes.push_back(added.error().message);
    }
  }
  const std::vector<logs::Row> rows = transformed(runs, &logs::ReportedRun::row);
  extras.scripts = script_tables_of(rows);
  extras.scripts.append_range(script_tables_of(transformed(scripts, logs::row_of)));
  const auto details = html.empty() ? logs::Details::here : logs::Details::in_report;
  const std::string others = to_text(rows, details);
  std::printf("%s%s%s%s",
              usual_operations_text(transformed(runs, &logs::ReportedRun::usual)).c_str(),
              scripts_text(extras.scripts).c_str(),
              extras.scripts.empty() || others.starts_with('\n') ? "" : "\n", others.c_str());
  for (const std::string& note : extras.notes) {
    std::printf("%s", logs::paragraph("note: " + note).c_str());
  }
  // Only Paxos has acceptors that fail at random, so this run is compared with no other.
  const std::vector<logs::Group> lessons = read_extra_runs(runs, "_acceptors");
  for (const logs::Group& lesson : lessons) {
    extras.lessons.push_back(summary_of(lesson));
    std::printf("%s", lesson_text(extras.lessons.back().row).c_str());
  }
  if (!html.empty()) {
    if (const Result<> written = write_page(html, std::move(runs), std::move(extras)); !written) {
      return fail(written.error().message);
    }
    std::printf("the report: %s\n", html.c_str());
  }
  return 0;
}

}  // namespace kv::tools
