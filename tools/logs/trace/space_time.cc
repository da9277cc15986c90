#include "tools/logs/trace/space_time.h"

#include <algorithm>
#include <array>
#include <utility>

#include <boost/algorithm/string/replace.hpp>

#include "common/core/utf8.h"
#include "tools/logs/pages/page_text.h"
#include "tools/logs/trace/trace_arrows.h"

namespace kv::logs {

namespace json = boost::json;

namespace {

constexpr std::array kind_names{"local", "message", "timer", "sync"};  // in the order of EventKind

/// Returns a step's label: its event, and the fields that distinguish it from similar steps.
std::string label_of(const Step& step) {
  if (const auto given = find_field(step.rest, "label")) {
    return unquoted(*given);
  }
  const EventType& type = type_of(step);
  std::string label = step.event;
  std::ranges::replace(label, '_', ' ');
  const auto add = [&](std::string_view words, std::string_view name) {
    if (const auto value = find_field(step.rest, name)) {
      label.append(words).append(unquoted(*value));
    }
  };
  if (type.duty == Duty::fault) {
    add(" ", step.node == 0 ? "on" : "role");
  } else if (concerns_all(type.duty)) {
    add(", term ", "term");
    add(", ballot ", "ballot");
  } else {
    add(" ", "decision");
    add(" ", "says");
    add(" \u00d7", "times");
  }
  return label;
}

}  // namespace

std::string fill_page(std::string_view page, const json::value& data) {
  std::string text{page};
  boost::replace_first(text, "@STYLE@", page_style);
  boost::replace_first(text, "@SPACE_TIME@", space_time_script);
  boost::replace_first(text, "@LEGEND@", space_time_legend);
  boost::replace_first(text, "@DATA@",
                       boost::replace_all_copy(json::serialize(data), "<", "\\u003c"));
  return text;
}

json::object space_time_data(const std::string& op, const std::string& words,
                             const std::vector<Step>& steps, std::uint32_t nodes) {
  json::array list;
  for (const Step& step : steps) {
    const EventType& type = type_of(step);
    // The coordinator syncs only a decision to commit.
    const bool aborts = type.duty == Duty::decides && field_of(step, "decision") == "abort";
    const EventKind kind = aborts ? EventKind::local : type.kind;
    list.push_back(json::object{{"at", step.at},
                                {"node", step.node},
                                {"who", escaped(step.who)},
                                {"event", escaped(step.event)},
                                {"rest", escaped(step.rest)},
                                {"from", step.from},
                                {"kind", kind_names.at(std::to_underlying(kind))},
                                {"label", escaped(label_of(step))},
                                {"fault", type.duty == Duty::fault},
                                {"election", concerns_all(type.duty) && type.duty != Duty::fault}});
  }
  json::array arrows;
  for (const Arrow& arrow : arrows_of(steps)) {
    arrows.push_back(json::object{{"from", arrow.from},
                                  {"to", arrow.to},
                                  {"sent", json::value_from(arrow.sent)},
                                  {"arrived", json::value_from(arrow.arrived)},
                                  {"unseen", arrow.unseen}});
  }
  return {{"op", escaped(op)},
          {"words", words},
          {"nodes", std::max(nodes, nodes_in(steps))},
          {"steps", std::move(list)},
          {"arrows", std::move(arrows)}};
}

}  // namespace kv::logs
