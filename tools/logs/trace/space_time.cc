#include "tools/logs/trace/space_time.h"

#include <algorithm>
#include <array>
#include <optional>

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

json::value index_json(const std::optional<std::size_t>& index) {
  return index ? json::value(*index) : json::value();
}

}  // namespace

std::string fill_page(std::string_view page, const std::string& data) {
  std::string text{page};
  const auto put = [&text](std::string_view mark, std::string_view content) {
    if (const std::size_t at = text.find(mark); at != std::string::npos) {
      text.replace(at, mark.size(), content);
    }
  };
  put("@STYLE@", page_style);
  put("@SPACE_TIME@", space_time_script);
  put("@LEGEND@", space_time_legend);
  put("@DATA@", data);
  return text;
}

json::object space_time_data(const std::string& op, const std::string& words,
                             const std::vector<Step>& steps, std::uint32_t nodes) {
  json::array list;
  for (const Step& step : steps) {
    const EventType& type = type_of(step);
    list.push_back(json::object{{"at", step.at},
                                {"node", step.node},
                                {"who", escaped(step.who)},
                                {"event", escaped(step.event)},
                                {"rest", escaped(step.rest)},
                                {"from", step.from},
                                {"kind", kind_names.at(static_cast<std::size_t>(type.kind))},
                                {"label", escaped(label_of(step))},
                                {"fault", type.duty == Duty::fault},
                                {"election", concerns_all(type.duty) && type.duty != Duty::fault}});
  }
  json::array arrows;
  for (const Arrow& arrow : arrows_of(steps)) {
    arrows.push_back(json::object{{"from", arrow.from},
                                  {"to", arrow.to},
                                  {"sent", index_json(arrow.sent)},
                                  {"arrived", index_json(arrow.arrived)},
                                  {"unseen", arrow.unseen}});
  }
  return {{"op", escaped(op)},
          {"words", words},
          {"nodes", std::max(nodes, nodes_in(steps))},
          {"steps", std::move(list)},
          {"arrows", std::move(arrows)}};
}

std::string script_json(const json::value& value) {
  std::string safe;
  for (const char byte : json::serialize(value)) {
    safe += byte == '<' ? std::string{"\\u003c"} : std::string{byte};
  }
  return safe;
}

std::string trace_html(const std::string& op, const std::string& words,
                       const std::vector<Step>& steps, std::uint32_t nodes) {
  return fill_page(trace_page, script_json(space_time_data(op, words, steps, nodes)));
}

}  // namespace kv::logs
