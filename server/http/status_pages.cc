#include "server/http/status_pages.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <functional>
#include <iterator>

#include "common/wire/json_object.h"

namespace kv::server {
namespace {

void append_number(std::string& text, double value) {
  char digits[32];
  text.append(digits, std::to_chars(digits, digits + sizeof digits, value).ptr);
}

/// Turns the label `verb="get"` into the JSON name `get`. Dots join the values of several labels.
std::string label_value(std::string_view label) {
  std::string values;
  for (std::size_t open = label.find('"'); open != std::string_view::npos;
       open = label.find('"', open)) {
    const std::size_t close = label.find('"', open + 1);
    values.append(values.empty() ? "" : ".").append(label.substr(open + 1, close - open - 1));
    open = close + 1;
  }
  return values;
}

/// Returns the name without the suffix of a histogram's part.
std::string_view family_of(const Metric& metric) {
  const std::string_view name = metric.name;
  return metric.kind == Metric::Kind::histogram ? name.substr(0, name.rfind('_')) : name;
}

std::string_view name_of(Metric::Kind kind) {
  switch (kind) {
    case Metric::Kind::counter:
      return "counter";
    case Metric::Kind::gauge:
      return "gauge";
    case Metric::Kind::histogram:
      return "histogram";
  }
  return "untyped";
}

}  // namespace

std::vector<Metric> sum_up(const std::vector<const sockets::LoopCounters*>& contexts) {
  std::vector<Metric> metrics;
  // `of` is a member or a function.
  const auto add = [&](Metric::Kind kind, const char* name, const char* help, const auto& of,
                       std::string label = {}) {
    double sum = 0;
    for (const sockets::LoopCounters* context : contexts) {
      sum += static_cast<double>(std::invoke(of, *context).read());
    }
    metrics.push_back({kind, name, help, std::move(label), sum});
  };
  add(Metric::Kind::gauge, "connections", "TCP connections now",
      &sockets::LoopCounters::connections);
  // OpenMetrics removes _total from a counter's name. So the gauge has another name than the next
  // counter.
  add(Metric::Kind::gauge, "connections_open", "TCP connections now",
      &sockets::LoopCounters::connections);
  add(Metric::Kind::counter, "connections_total", "TCP connections taken up",
      &sockets::LoopCounters::connections_total);
  add(Metric::Kind::counter, "connections_refused_total",
      "TCP connections refused: the limit, or no descriptor",
      &sockets::LoopCounters::connections_refused);
  for (std::size_t i = 0; i < verb_table.size(); ++i) {
    if (verb_table[i].method.id != 0) {  // clients can ask for it
      add(
          Metric::Kind::counter, "requests_total", "Requests submitted",
          [i](const sockets::LoopCounters& of) -> const host::Counter& { return of.requests[i]; },
          fmt::format("verb=\"{}\"", verb_table[i].name));
    }
  }
  add(Metric::Kind::counter, "commands_total", "Commands of Redis's and memcached's clients",
      &sockets::LoopCounters::commands);
  add(Metric::Kind::counter, "malformed_total", "Invalid requests",
      &sockets::LoopCounters::malformed);
  add(Metric::Kind::counter, "received_bytes_total", "Bytes from clients",
      &sockets::LoopCounters::bytes_in);
  add(Metric::Kind::counter, "sent_bytes_total", "Bytes to clients",
      &sockets::LoopCounters::bytes_out);
  add(Metric::Kind::counter, "datagrams_received_total", "UDP datagrams from clients",
      &sockets::LoopCounters::datagrams_in);
  add(Metric::Kind::counter, "datagrams_sent_total", "UDP datagrams to clients",
      &sockets::LoopCounters::datagrams_out);
  add(Metric::Kind::counter, "answers_unsendable_total", "UDP answers the kernel did not take",
      &sockets::LoopCounters::answers_unsendable);
  add(Metric::Kind::gauge, "answer_bytes_held",
      "Bytes of answers that wait for their turn or for their TCP client",
      &sockets::LoopCounters::answer_bytes_held);
  add(Metric::Kind::counter, "reads_put_off_total",
      "Late answers to gets that were dropped for lack of room, and requested again",
      &sockets::LoopCounters::reads_put_off);
  for (std::size_t i = 0; i < static_cast<std::size_t>(host::Wait::dialect); ++i) {
    add(
        Metric::Kind::counter, "timeouts_total", "Connections ended by a deadline",
        [i](const sockets::LoopCounters& of) -> const host::Counter& { return of.timeouts[i]; },
        fmt::format("wait=\"{}\"", name_of(static_cast<host::Wait>(i))));
  }
  return metrics;
}

std::string to_prometheus(const std::vector<Metric>& metrics) {
  std::string text;
  std::string_view last;
  for (const Metric& metric : metrics) {
    const std::string name = "quintet_" + metric.name;
    if (const std::string_view family = family_of(metric); family != last) {
      const std::string full = "quintet_" + std::string{family};
      text.append("# HELP ").append(full).append(" ").append(metric.help);
      text.append("\n# TYPE ").append(full).append(" ").append(name_of(metric.kind)).append("\n");
      last = family;
    }
    text += name;
    if (!metric.label.empty()) {
      text += "{" + metric.label + "}";
    }
    text += ' ';
    append_number(text, metric.value);
    text += '\n';
  }
  return text;
}

std::string to_json(const std::vector<Metric>& all) {
  std::vector<Metric> metrics;
  std::ranges::copy_if(all, std::back_inserter(metrics),
                       [](const Metric& metric) { return metric.kind != Metric::Kind::histogram; });
  wire::JsonObject page;
  for (auto next = metrics.begin(); next != metrics.end();) {
    const std::string& name = next->name;
    if (next->label.empty()) {
      page.add_shortest(name, next->value);
      ++next;
      continue;
    }
    wire::JsonObject by_label;
    for (; next != metrics.end() && next->name == name; ++next) {
      by_label.add_shortest(label_value(next->label), next->value);
    }
    page.add(name, by_label);
  }
  return page.text() + "\n";
}

}  // namespace kv::server
