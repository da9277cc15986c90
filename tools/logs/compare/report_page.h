// The report's page without its data: pages/report.html with its styles and scripts.
//
// The charts are drawn on canvases without a library. A run has at most 1,200 points, and a library
// could not draw the bands and marks that we need. So a build needs no download. All charts show
// the same part of the time.
#pragma once

#include <string_view>

namespace kv::logs {

/// See fill_page().
extern const std::string_view report_page;
/// For a ReportSubject: pages/judged.html. It also has the mark @TITLE@, twice.
extern const std::string_view judged_page;

}  // namespace kv::logs
