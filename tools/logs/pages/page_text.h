// The files of this folder as text in the program. CMake writes the definitions from
// page_text.cc.in. The report itself is declared in report_page.h.
#pragma once

#include <string_view>

namespace kv::logs {

/// trace.html with its scripts. See fill_page().
extern const std::string_view trace_page;

/// page.css
extern const std::string_view page_style;

/// space_time.js
extern const std::string_view space_time_script;

/// space_time_legend.html
extern const std::string_view space_time_legend;

}  // namespace kv::logs
