// The files of this folder, embedded in the program as text. CMake generates the definitions from
// page_text.cc.in.
#pragma once

#include <string_view>

namespace kv::logs {

/// report.html with its styles and scripts. Its charts are drawn on canvases without a library: a
/// library could not draw the bands and marks that we need, and the build would have to download
/// it.
extern const std::string_view report_page;

/// judged.html, for a ReportSubject. It also contains the placeholder @TITLE@, twice.
extern const std::string_view judged_page;

/// trace.html with its scripts. See fill_page().
extern const std::string_view trace_page;

/// page.css
extern const std::string_view page_style;

/// space_time.js
extern const std::string_view space_time_script;

/// space_time_legend.html
extern const std::string_view space_time_legend;

}  // namespace kv::logs
