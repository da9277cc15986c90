#include "tools/logs/compare/report.h"

#include <algorithm>
#include <map>

#include <boost/json.hpp>

#include "tools/logs/compare/report_page.h"
#include "tools/logs/compare/run_words.h"
#include "tools/logs/trace/space_time.h"

namespace kv::logs {
namespace {

namespace json = boost::json;

double milliseconds_from(Micros at, Micros zero) {
  return static_cast<double>(at - zero) * 1e-3;
}

json::value optional_number(const std::optional<double>& number) {
  return number ? json::value(*number) : json::value();
}

void add_speed(json::object& object, const std::string& kind, const Speed& speed) {
  const auto milliseconds = [&speed](double us) {
    return speed.answered > 0 ? json::value(us * 1e-3) : json::value();
  };
  object[kind + "s"] = speed.answered;
  object[kind + "s_per_second"] = speed.per_second;
  object[kind + "_p50_ms"] = milliseconds(speed.p50_us);
  object[kind + "_p99_ms"] = milliseconds(speed.p99_us);
}

json::object json_of(const Row& row) {
  json::object object;
  object["name"] = row.name;
  object["clients"] = row.seen_by_clients;
  object["operations"] = row.operations;
  object["per_second"] = row.per_second;
  object["p50_ms"] = row.p50_us * 1e-3;
  object["p99_ms"] = row.p99_us * 1e-3;
  object["p999_ms"] = row.p999_us * 1e-3;
  add_speed(object, "write", row.writes);
  add_speed(object, "read", row.reads);
  object["retried"] = row.retried;
  object["messages"] = optional_number(row.messages_per_write);
  object["bytes"] = optional_number(row.bytes_per_write);
  object["syncs"] = optional_number(row.syncs_per_write);
  object["aborted"] = row.aborted;
  object["unavailable"] = row.unavailable;
  object["unknown"] = row.unknown;
  object["elections"] = row.elections ? json::value(*row.elections) : json::value();
  object["stall_s"] = row.longest_stall_s;
  object["no_writes_s"] = optional_number(row.without_writes_s);
  object["no_reads_s"] = optional_number(row.without_reads_s);
  object["verdict"] = static_cast<int>(row.linearizable.verdict);
  object["why"] = row.linearizable.why;
  const Advice advice = advice_of(row);
  object["trust"] = advice.trust;
  object["because"] = advice.because;
  object["figures"] = figures_of(row);
  return object;
}

json::array json_of(const Series& series, const Interval& span) {
  json::array points;
  for (const auto& [number, bucket] : series.buckets()) {
    const Micros at = number * series.width();
    if (at + series.width() < span.begin || at > span.end) {
      continue;
    }
    points.push_back(json::array{milliseconds_from(at, span.begin), bucket.reads, bucket.writes,
                                 bucket.refused, Series::quantile_us(bucket, 0.5) * 1e-3,
                                 Series::quantile_us(bucket, 0.99) * 1e-3,
                                 static_cast<double>(bucket.latency_max_ns) * 1e-6});
  }
  return points;
}

json::array json_of(const std::vector<Trouble>& troubles, const Interval& span) {
  json::array list;
  for (const Trouble& trouble : troubles) {
    if (trouble.when.end > span.begin && trouble.when.begin < span.end) {
      list.push_back(json::array{milliseconds_from(trouble.when.begin, span.begin),
                                 milliseconds_from(trouble.when.end, span.begin), trouble.node,
                                 trouble.what});
    }
  }
  return list;
}

json::array json_of(const Standstills& requests, const Interval& span) {
  json::array asked;
  for (const Interval& time : requests.asked_within(span)) {
    asked.push_back(json::array{milliseconds_from(time.begin, span.begin),
                                milliseconds_from(time.end, span.begin)});
  }
  return asked;
}

json::object json_of(const ReportedRun& run) {
  const Group& group = *run.group;
  const Interval span = group.load_span();
  json::object object = json_of(run.row);
  object["width_ms"] = static_cast<double>(group.operations().series().width()) * 1e-3;
  object["length_ms"] = milliseconds_from(span.end, span.begin);
  object["nodes"] = group.nodes();
  object["series"] = json_of(group.operations().series(), span);
  object["troubles"] = json_of(troubles_of(group.marks(), span.end), span);
  object["reads_asked"] = json_of(group.operations().reads(), span);
  object["writes_asked"] = json_of(group.operations().writes(), span);
  json::array leaders;
  for (const Mark& mark : group.marks()) {
    if (mark.kind == Mark::Kind::leader && mark.at >= span.begin && mark.at <= span.end) {
      leaders.push_back(json::array{milliseconds_from(mark.at, span.begin), mark.node});
    }
  }
  object["leaders"] = std::move(leaders);
  json::array slow;
  for (const CloseUp& each : run.slow) {
    const Notable& operation = each.operation;
    if (operation.call >= span.begin && operation.call <= span.end) {
      slow.push_back(json::array{milliseconds_from(operation.call, span.begin),
                                 static_cast<double>(operation.latency_ns) * 1e-6,
                                 name_of(operation.status), each.words, each.command});
    }
  }
  object["slow"] = std::move(slow);
  return object;
}

/// When each node's acceptor was dead.
std::vector<Trouble> dead_acceptors_of(const std::vector<Mark>& marks, Micros end) {
  std::vector<Trouble> dead;
  std::map<std::uint32_t, std::size_t> open;  // by node
  for (const Mark& mark : marks) {
    const bool is_acceptor = mark.what == "acceptor";
    if (mark.kind == Mark::Kind::role_died && is_acceptor) {
      open[mark.node] = dead.size();
      dead.push_back({.when = {mark.at, end}, .node = mark.node, .what = mark.what});
    } else if ((mark.kind == Mark::Kind::role_born && is_acceptor) || mark.kind == Mark::Kind::up) {
      if (const auto found = open.extract(mark.node)) {
        dead[found.mapped()].when.end = mark.at;
      }
    }
  }
  return dead;
}

json::object lesson_json(const ReportedRun& run) {
  const Interval span = run.group->load_span();
  json::object object = json_of(run);
  object["folder"] = run.group->folder();
  object["words"] = lesson_of(run.row);
  object["dead"] = json_of(dead_acceptors_of(run.group->marks(), span.end), span);
  return object;
}

/// The columns have the names that the judged program knows.
json::object proof_json(const ReportedRun& run) {
  std::vector<Step> steps = run.around_proof;
  const auto name_of_node = [](std::uint32_t node) { return "n" + std::to_string(node - 1); };
  for (Step& step : steps) {
    step.who = step.node == 0 ? step.who : name_of_node(step.node);
  }
  json::object data =
      space_time_data("", "The messages around the proof.", steps, run.group->nodes());
  json::array names{"client"};
  for (std::uint32_t node = 1; node <= run.group->nodes(); ++node) {
    names.emplace_back(name_of_node(node));
  }
  data["names"] = std::move(names);
  return data;
}

}  // namespace

std::string report_json(const std::vector<ReportedRun>& runs, const ReportExtras& extras) {
  json::array list;
  for (const ReportedRun& run : runs) {
    json::object object = json_of(run);
    json::array near;
    for (const CloseUp& each : run.close_ups) {
      near.push_back(space_time_data(each.operation.op, each.words, each.steps, each.nodes));
      near.back().as_object()["command"] = each.command;
    }
    object["near"] = std::move(near);
    object["proof"] = run.around_proof.empty() ? json::value() : proof_json(run);
    list.push_back(std::move(object));
  }
  json::array lessons;
  for (const ReportedRun& lesson : extras.lessons) {
    lessons.push_back(lesson_json(lesson));
  }
  return script_json(
      json::object{{"runs", std::move(list)},
                   {"lessons", std::move(lessons)},
                   {"notes", json::array(extras.notes.begin(), extras.notes.end())}});
}

std::string report_html(const std::vector<ReportedRun>& runs, const ReportExtras& extras) {
  return fill_page(report_page, report_json(runs, extras));
}

}  // namespace kv::logs
