// The space-time diagram of the HTML pages: nodes as lines, messages as arrows, and a shape for
// each kind of step. A reader can step through the diagram by keyboard.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <boost/json.hpp>

#include "tools/logs/trace/trace.h"

namespace kv::logs {

/// Fills in the placeholders of a page. @STYLE@ becomes its colours and basic styles, @SPACE_TIME@
/// the script that defines drawSpaceTime(svg, data, tell), @LEGEND@ the words that explain the
/// diagram, and @DATA@ the data, with every `<` escaped so that it is safe inside a script element.
std::string fill_page(std::string_view page, const boost::json::value& data);

/// Returns the JSON data from which drawSpaceTime() in pages/space_time.js draws the diagram.
boost::json::object space_time_data(const std::string& op, const std::string& words,
                                    const std::vector<Step>& steps, std::uint32_t nodes);

}  // namespace kv::logs
