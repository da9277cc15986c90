// The files of this folder, embedded in the program as text. CMake generates the definitions from
// page_text.cc.in.
#pragma once

#include <string_view>

namespace kv::logs {

/// report.html with its styles and scripts. Its charts are drawn on canvases without a library: a
/// library could not draw the bands and marks that we need, and the build would have to download
/// it.
extern const std::string_view report_page;

/// judged.html, the page about a program that `quintet judge` has tested. Besides the placeholders
/// of fill_page(), it contains @TITLE@ twice.
extern const std::string_view judged_page;

/// trace.html with its scripts. fill_page() fills in its placeholders.
extern const std::string_view trace_page;

/// page.css: the colours and basic styles of all pages.
extern const std::string_view page_style;

/// space_time.js: the script that draws the space-time diagram.
extern const std::string_view space_time_script;

/// space_time_legend.html: the text that explains the space-time diagram.
extern const std::string_view space_time_legend;

}  // namespace kv::logs
