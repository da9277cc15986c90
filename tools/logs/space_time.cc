#include "tools/logs/space_time.h"

#include <algorithm>
#include <optional>

#include "tools/logs/trace_arrows.h"

namespace kv::logs {

namespace json = boost::json;

constexpr std::string_view space_time_script = R"script(
/// Time runs down, with a line for each step, and more room where nothing happened for long.
function drawSpaceTime(svg, data, tell) {
  const left = 58, apart = 30, row = 19, steps = data.steps, first = steps[0].at;
  const whole = Math.max(1, steps[steps.length - 1].at - first);
  const xOf = node => left + 16 + node * apart, labels = xOf(data.nodes) + 14;
  const text = us => (us / 1000).toFixed(us < 10000 ? 2 : 0) + " ms";
  const add = (tag, fields, content) => {
    const element = document.createElementNS(svg.namespaceURI, tag);
    for (const name in fields) element.setAttribute(name, fields[name]);
    if (content !== undefined) element.textContent = content;
    svg.append(element);
    return element;
  };
  const arrow = (x, y, toX, toY, look) => {
    const angle = Math.atan2(toY - y, toX - x), back = (length, turn) =>
      (toX - 6 * Math.cos(angle) - length * Math.cos(angle + turn)) + " " +
      (toY - 6 * Math.sin(angle) - length * Math.sin(angle + turn));
    add("path", { class: "arrow " + look, d: "M" + x + " " + y + " L" + back(4, 0) });
    add("path", { class: "tip " + look,
                  d: "M" + back(0, 0) + " L" + back(7, 0.4) + " L" + back(7, -0.4) + " Z" });
  };
  svg.replaceChildren();
  const mark = add("rect", { class: "mark", width: 0, height: row });
  let y = 18, chosen = -1;
  const spots = steps.map((step, i) => {
    const waited = i ? step.at - steps[i - 1].at : 0, long = waited > 0.1 * whole;
    y += long ? 3 * row : row;
    if (long) add("text", { class: "wait", x: labels, y: y - 1.3 * row }, text(waited));
    return { step, x: xOf(step.node), y };
  });
  for (let node = 0; node <= data.nodes; ++node) {
    add("text", { x: xOf(node), y: 12, "text-anchor": "middle" }, node || "client");
    add("path", { class: "node", d: "M" + xOf(node) + " 18 V" + (y + 12) });
  }
  for (const { from, to, sent, arrived, unseen } of data.arrows) {
    const begin = spots[sent], end = spots[arrived];  // the page may leave out late steps
    if (arrived === null ? begin : end) {
      const look = ((end || begin).step.election ? "election" : "") + (unseen ? " unseen" : "");
      arrow(xOf(from), begin ? begin.y : end.y - row / 2,
            xOf(to), end ? end.y : begin.y + row / 2, look);
    }
  }
  spots.forEach(({ step, x, y }, i) => {
    const look = "step " + step.kind + (step.election ? " election" : "");
    if (step.fault) {
      const [begin, end] = step.node ? [x - 9, x + 9] : [xOf(0), xOf(data.nodes)];
      add("path", { class: "fault", d: "M" + begin + " " + y + " H" + end });
    } else if (step.kind === "timer") {
      add("path", { class: look, d: "M" + x + " " + (y - 6) + " l6 6 l-6 6 l-6 -6 Z" });
    } else {
      add("rect", { class: look, x: x - 4.5, y: y - 4.5, width: 9, height: 9,
                    rx: step.kind === "sync" ? 0 : 5 });
    }
    add("text", { x: left, y: y + 4, "text-anchor": "end" }, text(step.at - first));
    add("text", { class: step.fault ? "fault" : "", x: labels, y: y + 4 }, step.label);
    add("rect", { class: "line", y: y - row / 2, width: "100%", height: row }).onclick =
        () => choose(i);
  });
  const choose = i => {
    chosen = Math.max(0, Math.min(steps.length - 1, i));
    const { step, y } = spots[chosen];
    mark.setAttribute("width", "100%");
    mark.setAttribute("y", y - row / 2);
    tell("+" + text(step.at - first) + ", " + step.who + ": " + step.event + " " + step.rest);
  };
  svg.onkeydown = event => {
    const way = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (way) { event.preventDefault(); choose(chosen + way); }
  };
  svg.setAttribute("class", "steps");
  svg.setAttribute("tabindex", 0);
  svg.setAttribute("role", "img");
  svg.setAttribute("aria-label", data.words + " The arrow keys read each step.");
  svg.setAttribute("width", labels + 150);
  svg.setAttribute("height", y + row);
}
)script";

/// Paper is white, whatever the screen is.
constexpr std::string_view page_style = R"style(
:root { --ink: #1c2430; --soft: #5b6675; --line: #d8dee6; --paper: #fff; --band: #f4f6f9;
  --bad: #c0302b; --hue0: #0072b2; --hue1: #b87a00; --hue2: #00805c; --hue3: #b0558c;
  --hue4: #d55e00; --hue5: #2a86b8; --hue6: #8c6d31; color-scheme: light; }
@media screen and (prefers-color-scheme: dark) {
  :root:not(.paper) { --ink: #e6eaf0; --soft: #9aa6b5; --line: #333d4a; --paper: #14181e;
    --band: #1c222b; --bad: #f07068; --hue0: #56a8e0; --hue1: #e69f00; --hue2: #2fc39a;
    --hue3: #e093bf; --hue4: #f07f3c; --hue5: #8fd0f5; --hue6: #c4a35a; color-scheme: dark; }
}
* { print-color-adjust: exact; -webkit-print-color-adjust: exact; }
body { font: 15px/1.45 system-ui, sans-serif; color: var(--ink); background: var(--paper);
  max-width: 1160px; margin: 0 auto; padding: 24px; }
.soft { color: var(--soft); }
.words { background: var(--band); padding: 10px 14px; border-radius: 4px; min-height: 44px; }
:focus-visible { outline: 2px solid var(--hue0); outline-offset: 2px; }
@media (max-width: 600px) { body { padding: 12px; } }
@media print { body { max-width: none; padding: 0; } }
.steps { font-size: 12px; max-width: 100%; display: block; }
.steps text { fill: var(--ink); } .steps .wait { fill: var(--soft); font-style: italic; }
.steps .node { stroke: var(--line); stroke-width: 2; }
.steps .step { color: var(--hue2); fill: currentColor; stroke: currentColor; stroke-width: 1.5; }
.steps .local { fill: var(--paper); }
.steps .arrow { color: var(--hue0); stroke: currentColor; }
.steps .tip { color: var(--hue0); fill: currentColor; }
.steps .election { color: var(--hue1); } .steps .arrow.unseen { stroke-dasharray: 3 3; }
.steps .fault { stroke: var(--bad); stroke-dasharray: 4 3; }
.steps text.fault { fill: var(--bad); stroke: none; font-weight: bold; }
.steps .line { fill: transparent; cursor: pointer; } .steps .mark { fill: var(--band); }
)style";

constexpr std::string_view space_time_legend =
    "Each column is a node, and time runs down. An arrow is a message, from the step that caused "
    "it; it is dashed if no line shows that it arrived. A dot sends or takes a message, a square "
    "writes a record that must reach the disk, a diamond is a timer, and a ring is a local step. "
    "Elections are orange, and faults are red. Click a step to read its log line, or use the arrow "
    "keys.";

namespace {

/// The event, and what tells it from others of its name.
std::string label_of(const Step& step) {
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
    text.replace(text.find(mark), mark.size(), content);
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
                                {"who", step.who},
                                {"event", step.event},
                                {"rest", step.rest},
                                {"from", step.from},
                                {"kind", kind_name(type.kind)},
                                {"label", label_of(step)},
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
  return {{"op", op},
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

}  // namespace kv::logs
