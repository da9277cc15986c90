#include "tools/logs/compare/compare_command.h"

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <filesystem>
#include <iterator>
#include <memory>
#include <thread>

#include "common/core/transformed.h"
#include "common/os/flags.h"
#include "common/os/process/limits/processors.h"
#include "tools/logs/compare/compare_table.h"
#include "tools/logs/compare/report.h"
#include "tools/logs/compare/run_finder.h"
#include "tools/logs/files/log_files.h"
#include "tools/logs/files/private_file.h"
#include "tools/logs/steps/usual_operations.h"
#include "tools/logs/steps/wrapping.h"

namespace kv::tools {
namespace {

namespace fs = std::filesystem;

constexpr int exit_nothing = 1;
/// How many runs are read at once. This limits memory, because each run may hold up to
/// logs::Group::judged_max operations.
constexpr std::size_t readers_max = 4;

/// Reads one run's files, and checks whether the run is linearizable. For each file that can't be
/// read, the run gets a note.
void read_one(logs::Group& run) {
  const logs::Files files = run.files();
  for (const std::string& file : files.readable) {
    if (const Result<> read = run.read(file); !read) {
      run.miss({file, read.error().message});
    } else if (!run.odd_line().empty() && logs::has_history_name(file)) {
      run.miss({file, run.odd_line()});
    }
  }
  for (const logs::MissedFile& file : files.missed) {
    run.miss(file);
  }
  run.finish();
}

/// Reads the runs on several threads. Each run is read by a single thread.
void read_all(std::vector<logs::Group>& runs) {
  std::atomic<std::size_t> next = 0;
  const auto work = [&runs, &next] {
    for (std::size_t mine = next++; mine < runs.size(); mine = next++) {
      read_one(runs[mine]);
    }
  };
  const std::size_t cores = host::usable_processors();
  std::vector<std::jthread> others;
  for (std::size_t i = 1; i < std::min({runs.size(), cores, readers_max}); ++i) {
    others.emplace_back(work);
  }
  work();
}

std::vector<logs::Group> groups_of(std::vector<logs::FoundRun> runs) {
  std::vector<logs::Group> groups;
  groups.reserve(runs.size());
  for (logs::FoundRun& run : runs) {
    groups.emplace_back(std::move(run.name), std::move(run.folder))
        .restrict_to(std::make_shared<const logs::RunShare>(std::move(run.share)));
  }
  return groups;
}

/// Returns the folder of the extra run that `make demo` records for a phase to show single
/// operations step by step: for example, close_up/phase3_2pc for phase3_2pc.
fs::path close_up_of(const logs::Group& group, std::string_view ending = "") {
  const fs::path run = (fs::path{group.folder()} / "").lexically_normal().parent_path();
  const fs::path above = run.parent_path();
  return (above.filename() == logs::before_folder ? above.parent_path() : above) / "close_up" /
         run.filename().concat(ending);
}

/// Reads the extra runs of `make demo` in which Paxos acceptors fail at random. These runs get no
/// row in the table, because the other phases did not have such faults. If a user has since run the
/// phase by hand, its extra run is left over from an earlier demo, and is skipped.
std::vector<logs::Group> read_lessons(const std::vector<logs::Group>& groups,
                                      const std::vector<logs::Row>& rows) {
  std::vector<logs::Group> lessons;
  for (std::size_t i = 0; i < groups.size(); ++i) {
    const fs::path folder = close_up_of(groups[i], "_acceptors");
    if (std::error_code unknown; !rows[i].is_by_hand && fs::is_directory(folder, unknown)) {
      std::ranges::move(groups_of(logs::find_runs({folder}).runs), std::back_inserter(lessons));
    }
  }
  read_all(lessons);
  return lessons;
}

/// Finds a typical write and a typical read of a run, with their protocol steps. The main run of
/// `make demo` (which has a history file) logs no steps. So the demo also plays a short script in a
/// separate run, and the operations are taken from that run.
Result<logs::UsualOperations> usual_operations_of(const logs::Group& group) {
  if (group.phase() == 0 || group.is_foreign()) {
    return logs::UsualOperations{};
  }
  logs::Group script{group.name(), close_up_of(group, "_steps")};
  const bool is_demo = group.has_history() && !logs::logs_in(script.folder()).empty();
  if (const Result<> read = is_demo ? script.read_files() : Result<>{}; !read) {
    return read.error();
  }
  const logs::Group& run = is_demo ? script : group;
  return logs::usual_operations_in(logs::logs_among(run.files().readable), run.log());
}

/// Finds a typical write and read of each run. Each file that can't be read adds a note to `notes`.
std::vector<logs::UsualOperations> read_usual(const std::vector<logs::Group>& groups,
                                              std::vector<std::string>& notes) {
  std::vector<logs::UsualOperations> all;
  for (const logs::Group& group : groups) {
    Result<logs::UsualOperations> usual = usual_operations_of(group);
    if (!usual) {
      notes.push_back(usual.error().message);
    }
    all.push_back(usual ? std::move(*usual) : logs::UsualOperations{});
  }
  return all;
}

Result<> write_page(const std::string& path, const std::vector<logs::Group>& groups,
                    const std::vector<logs::Row>& rows, logs::ReportExtras extras) {
  std::vector<logs::ReportedRun> runs;
  for (std::size_t i = 0; i < groups.size(); ++i) {
    const bool is_subject = extras.subject && extras.subject->is_about(groups[i]);
    auto slow = look_closely(groups[i], groups[i].slow().all(),
                             is_subject ? std::optional{extras.subject->began} : std::nullopt);
    if (!slow) {
      return slow.error();
    }
    for (logs::CloseUp& each : *slow) {
      each.steps = {};  // the report shows only the description of a slow operation
    }
    auto close_ups = logs::read_close_ups(close_up_of(groups[i]));
    if (!close_ups) {
      return close_ups.error();
    }
    auto around_proof = logs::read_steps_around_proof(groups[i]);
    if (!around_proof) {
      return around_proof.error();
    }
    runs.push_back({.group = &groups[i],
                    .row = rows[i],
                    .slow = std::move(*slow),
                    .close_ups = std::move(*close_ups),
                    .around_proof = std::move(*around_proof)});
    if (rows[i].acceptors_failed > 0) {
      extras.lessons.push_back({.group = &groups[i], .row = rows[i], .slow = {}, .close_ups = {}});
    }
  }
  return logs::write_private_file(path, report_html(runs, extras));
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
  std::fprintf(stderr, "%s", logs::fitted("quintet compare: " + why + "\n").c_str());
  return exit_nothing;
}

}  // namespace

std::vector<logs::Group> runs_in(const std::vector<std::string>& folders) {
  return groups_of(logs::find_runs(folders).runs);
}

Result<JudgedRuns> read_groups(const std::vector<std::string>& folders) {
  for (const std::string& folder : folders) {
    std::error_code failure;
    if (!fs::is_directory(folder, failure)) {
      return Error{folder + " is not a folder: name a folder of logs"};
    }
  }
  logs::FoundRuns found = logs::find_runs(folders);
  std::vector<logs::Group> runs = groups_of(std::move(found.runs));
  read_all(runs);
  std::vector<logs::Group> groups;
  for (logs::Group& run : runs) {
    if (run.operations().asked() > 0 || !run.notes().empty()) {
      groups.push_back(std::move(run));
    }
  }
  if (groups.empty()) {
    return no_operations_in(folders, found.notes);
  }
  return JudgedRuns{.groups = std::move(groups), .notes = std::move(found.notes)};
}

Result<> write_report(const std::string& path, const JudgedRuns& runs,
                      std::optional<logs::ReportSubject> subject) {
  return write_page(path, runs.groups, transformed(runs.groups, logs::row_of),
                    {.notes = runs.notes, .lessons = {}, .subject = std::move(subject)});
}

int compare_command(int argc, const char* const* argv) {
  std::vector<std::string> folders;
  host::Flags flags{
      "quintet compare",
      "Compares the runs whose logs are in these folders (default: logs/) in a table: a "
      "row for each sub-folder called phase…, judge… or etcd, or for the folder itself. A client's "
      "operations count for the run whose servers logged them."};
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
  const std::vector<logs::Group>& groups = judged->groups;
  logs::ReportExtras extras;
  extras.notes = judged->notes;
  extras.usual = read_usual(groups, extras.notes);
  std::printf("%s", usual_operations_text(extras.usual).c_str());
  const std::vector<logs::Row> rows = transformed(groups, logs::row_of);
  const auto details = html.empty() ? logs::Details::here : logs::Details::in_report;
  std::printf("%s", to_text(rows, details).c_str());
  for (const std::string& note : extras.notes) {
    std::printf("%s", logs::paragraph("note: " + note).c_str());
  }
  const std::vector<logs::Group> lessons = read_lessons(groups, rows);
  for (const logs::Group& lesson : lessons) {
    extras.lessons.push_back(
        {.group = &lesson, .row = row_of(lesson), .slow = {}, .close_ups = {}});
    std::printf("%s", lesson_text(extras.lessons.back().row, details).c_str());
  }
  if (!html.empty()) {
    if (const Result<> written = write_page(html, groups, rows, std::move(extras)); !written) {
      return fail(written.error().message);
    }
    std::printf("the report: %s\n", html.c_str());
  }
  return 0;
}

}  // namespace kv::tools
