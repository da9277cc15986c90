// The report: one HTML file with all its data, which opens without a network.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/logs/compare/close_up.h"
#include "tools/logs/compare/compare_group.h"
#include "tools/logs/compare/script/script_table.h"
#include "tools/logs/steps/usual_operations.h"

namespace kv::logs {

/// All data that the page shows about one run.
struct ReportedRun {
  const Group* group;
  Row row;
  /// The slowest operations of this run, each with its explanation but without its steps.
  std::vector<CloseUp> slow{};
  /// The demo's `close_ups` and `usual` come from its short extra runs, which log every step.
  std::vector<CloseUp> close_ups{};
  UsualOperations usual{};
  std::vector<std::string> server_text{};  // from read_server_text()
  /// The messages sent around the time of a wrong answer, from read_steps_around_proof().
  std::vector<Step> around_proof{};
};

/// Makes the page a report on one program that `quintet judge` has tested. Other runs appear only
/// in the page's table.
struct ReportSubject {
  std::string folder;  // the folder of the program's run
  std::string command;
  std::string title;    // the page's title, which states the judge's verdict
  std::string details;  // the lines that follow the verdict
  /// The time that the page displays as zero. The times in the page's JSON data count from the
  /// first request instead, so the page must shift them.
  Micros began = 0;

  bool is_about(const Group& run) const;
};

/// The contents of the page besides the comparison.
struct ReportExtras {
  std::vector<std::string> notes;
  std::vector<ReportedRun> lessons;  // runs in which acceptors failed at random
  std::optional<ReportSubject> subject{};
  std::vector<ScriptTable> scripts{};
};

std::string report_html(const std::vector<ReportedRun>& runs, const ReportExtras& extras = {});

}  // namespace kv::logs
