#include "tools/logs/compare/report.h"

#include <fmt/chrono.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <ranges>

#include <boost/algorithm/string/replace.hpp>
#include <boost/json.hpp>

#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "common/core/utf8.h"
#include "tools/logs/compare/run_words.h"
#include "tools/logs/model/intervals.h"
#include "tools/logs/pages/page_text.h"
#include "tools/logs/steps/scene_text.h"
#include "tools/logs/trace/space_time.h"

namespace kv::logs {
namespace {

namespace json = boost::json;

/// The most time buckets that the page draws for one run, counting the empty ones.
constexpr std::int64_t page_buckets_max = 6000;
// Limits for the chart that draws the operations of a linearizability violation as bars:
constexpr std::size_t bar_value_bytes_max = 24;
constexpr std::size_t bar_faults_max = 4;
/// Under load, many lines of server.txt fall into the time of one operation.
constexpr std::size_t quoted_lines_max = 40;

double milliseconds_from(Micros at, Micros zero) {
  return static_cast<double>(at - zero) * 1e-3;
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
  object["per_second"] = row.all.per_second;
  object["p50_ms"] = row.all.p50_us * 1e-3;
  object["p99_ms"] = row.all.p99_us * 1e-3;
  object["p999_ms"] = row.all.p999_us * 1e-3;
  add_speed(object, "write", row.writes);
  add_speed(object, "read", row.reads);
  object["retried"] = row.retried;
  object["messages"] = json::value_from(row.messages_per_write);
  object["bytes"] = json::value_from(row.bytes_per_write);
  object["syncs"] = json::value_from(row.syncs_per_write);
  object["aborted"] = row.aborted;
  object["unavailable"] = row.unavailable;
  object["unknown"] = row.unknown;
  object["elections"] = json::value_from(row.elections);
  object["stall_s"] = row.longest_stall_s;
  object["no_writes_s"] = json::value_from(row.without_writes_s);
  object["no_reads_s"] = json::value_from(row.without_reads_s);
  object["verdict"] = static_cast<int>(row.linearizable.verdict);
  object["why"] = row.linearizable.why;
  const Advice advice = advice_of(row);
  object["trust"] = advice.trust;
  object["because"] = advice.because;
  object["figures"] = figures_of(row);
  object["forgot"] = forgot_as_expected(row);
  object["costs_are_bounds"] = row.costs_are_bounds;
  object["other_messages_per_second"] = json::value_from(row.other_messages_per_second);
  object["notes"] = json::array(row.notes.begin(), row.notes.end());
  object["by_hand"] = row.is_by_hand;
  object["by_script"] = !row.experiment.script.lines.empty();
  object["write_while_down"] = joined(words_of(row.experiment.writes), ", ");
  object["read_while_down"] = joined(words_of(row.experiment.reads), ", ");
  object["earlier_write"] = joined(words_of(row.experiment.earlier_writes), ", ");
  object["sample"] = row.is_sample;
  if (row.is_sample) {
    object["per_second"] = object["writes_per_second"] = object["reads_per_second"] = nullptr;
  }
  // Between two requests by hand, nobody knows for how long the failures lasted.
  if (row.is_sample || (row.is_by_hand && row.aborted + row.unavailable + row.unknown > 0)) {
    object["stall_s"] = object["no_writes_s"] = object["no_reads_s"] = nullptr;
  }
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
      list.push_back(
          json::array{milliseconds_from(trouble.when.begin, span.begin),
                      milliseconds_from(std::min(trouble.when.end, span.end), span.begin),
                      trouble.node, trouble.what});
    }
  }
  return list;
}

json::array json_of(const std::vector<Interval>& times, const Interval& span) {
  json::array list;
  for (const Interval& time : times) {
    list.push_back(json::array{milliseconds_from(time.begin, span.begin),
                               milliseconds_from(time.end, span.begin)});
  }
  return list;
}

/// Adds to `object` the times in which clients sent requests, and the outages. Times in which the
/// servers logged only a sample are left out of both lists. A script or a run by hand has no
/// outages, because its operations are too few to show when one begins or ends.
void add_availability(json::object& object, const Group& group, bool is_by_hand) {
  const OperationStats& operations = group.operations();
  const Interval span = group.load_span();
  const std::vector<Interval> unseen = group.unseen_times();
  const auto asked = [&](const Standstills& requests) {
    return json_of(without(united(requests.asked_within(operations.spans())), unseen), span);
  };
  object["reads_asked"] = asked(operations.reads());
  object["writes_asked"] = asked(operations.writes());
  object["read_outages"] =
      is_by_hand ? json::array{} : json_of(without(operations.read_outages(), unseen), span);
  object["write_outages"] =
      is_by_hand ? json::array{} : json_of(without(operations.write_outages(), unseen), span);
  object["unseen"] =
      json_of(without(unseen, {{INT64_MIN, span.begin}, {span.end, INT64_MAX}}), span);
}

json::object json_of(const ReportedRun& run) {
  const Group& group = *run.group;
  const Interval span = group.load_span();
  const Series series = group.operations().series().fitted(span.end - span.begin, page_buckets_max);
  json::object object = json_of(run.row);
  object["folder"] = escaped(group.folder());
  object["width_ms"] = static_cast<double>(series.width()) * 1e-3;
  object["length_ms"] = milliseconds_from(span.end, span.begin);
  object["nodes"] = group.nodes();
  object["series"] = json_of(series, span);
  object["troubles"] = json_of(group.log().timeline().faults(), span);
  add_availability(object, group, run.row.is_by_hand);
  json::array leaders;
  for (const auto& [node, election] : group.log().timeline().leaders()) {
    if (span.has(election.end)) {
      leaders.push_back(json::array{milliseconds_from(election.end, span.begin), node});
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

json::object lesson_json(const ReportedRun& run) {
  const Interval span = run.group->load_span();
  json::object object = json_of(run);
  std::string words = lesson_of(run.row);
  if (!run.row.is_sample) {
    // The chart marks these outages. `without_writes_s` would leave out the short ones.
    const Micros outages = total_length(run.group->operations().write_outages());
    words += fmt::format(" {} writes and {} reads succeeded.", run.row.writes.answered,
                         run.row.reads.answered);
    words += run.row.is_by_hand ? ""
                                : fmt::format(" Writes stood still for {:.1f} s in all.",
                                              static_cast<double>(outages) * 1e-6);
  }
  object["words"] = words;
  object["dead"] = json_of(run.group->log().timeline().dead_roles(Role::acceptor), span);
  return object;
}

/// Returns a label such as "cas k a b → conflict".
std::string bar_label(checker::Operation operation) {
  for (std::string* const text : {&operation.key, &operation.expected, &operation.value}) {
    const bool is_long = text->size() > bar_value_bytes_max;
    *text = std::string{cut_utf8(*text, bar_value_bytes_max)} + (is_long ? "…" : "");
  }
  return checker::question_text(operation) + " → " + checker::outcome_text(operation);
}

/// Returns the chart data for a linearizability violation: the operations that prove it, and the
/// last few faults between the first of these operations and the wrong answer. Returns null if the
/// run has no violation.
json::value proof_bars_json(const ReportedRun& run) {
  const Judgement& judgement = run.row.linearizable;
  const std::vector<checker::Operation>& proof = judgement.result.counterexample;
  if (judgement.verdict != Verdict::no || proof.empty()) {
    return nullptr;
  }
  const Interval span = run.group->load_span();
  const std::chrono::microseconds zero{span.begin - judgement.clock_offset};
  const auto in_ms = [zero](checker::HistoryTime time) {
    return std::chrono::duration<double, std::milli>{time.time_since_epoch() - zero}.count();
  };
  json::array operations;
  for (const checker::Operation& each : proof) {
    operations.push_back(
        json::object{{"call_ms", in_ms(each.call)},
                     {"return_ms", checker::is_unknown(each) ? json::value()
                                                             : json::value(in_ms(each.returned))},
                     {"label", bar_label(each)},
                     {"wrong", &each == &proof[judgement.wrong]}});
  }
  std::vector<Trouble> faults = run.group->log().timeline().faults();
  std::erase_if(faults, [&](const Trouble& fault) {
    return milliseconds_from(fault.when.end, span.begin) < in_ms(proof.front().call) ||
           milliseconds_from(fault.when.begin, span.begin) > in_ms(proof[judgement.wrong].returned);
  });
  faults.erase(faults.begin(),
               faults.end() - static_cast<std::ptrdiff_t>(std::min(faults.size(), bar_faults_max)));
  return json::object{{"operations", std::move(operations)}, {"faults", json_of(faults, span)}};
}

/// Returns the diagram of the messages sent around the time of a wrong answer. The columns have the
/// node names that the program under `quintet judge` uses: n0, n1, and so on.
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

/// Returns the lines of server.txt whose time of day is within `when`.
std::string quote_of(const std::vector<std::string>& text, const Interval& when) {
  const auto time_of_day = [](Micros at) {
    return fmt::format("{:%T}.{:03}", fmt::gmtime(static_cast<std::time_t>(at / 1'000'000)),
                       at / 1000 % 1000);
  };
  const auto is_within = [first = time_of_day(when.begin),
                          last = time_of_day(when.end)](std::string_view line) {
    return line >= first && line.substr(0, last.size()) <= last;
  };
  return text | std::views::filter(is_within) | std::views::take(quoted_lines_max) |
         std::views::join | std::ranges::to<std::string>();
}

json::value usual_json(const std::optional<UsualOperation>& usual, const ReportedRun& run) {
  if (!usual) {
    return {};
  }
  json::array steps;
  for (const StepsText::Line& line : StepsText::lines_of(usual->scene)) {
    steps.push_back(json::array{line.nodes, line.name, line.remark});
  }
  return json::object{{"messages", usual->scene.messages - usual->forwarding},
                      {"forwarding", usual->forwarding},
                      {"syncs", usual->scene.syncs},
                      {"steps", std::move(steps)},
                      {"lines", quote_of(run.server_text, usual->when)},
                      {"fault", usual->fault},
                      {"folder", escaped(run.usual.folder)}};
}

/// Returns the data about the program that `quintet judge` tested, or null if the report is a plain
/// comparison of runs.
json::value subject_json(const std::vector<ReportedRun>& runs, const ReportExtras& extras) {
  for (std::size_t i = 0; extras.subject && i < runs.size(); ++i) {
    if (const ReportSubject& subject = *extras.subject; subject.is_about(*runs[i].group)) {
      return json::object{
          {"run", i},
          {"command", subject.command},
          {"details", subject.details},
          {"began_us", subject.began},
          {"load_began_ms", milliseconds_from(runs[i].group->load_span().begin, subject.began)}};
    }
  }
  return nullptr;
}

/// Also escapes '@', so that the text can't be taken for a placeholder.
std::string html_text_of(std::string text) {
  boost::replace_all(text, "&", "&amp;");
  boost::replace_all(text, "<", "&lt;");
  return boost::replace_all_copy(text, "@", "&#64;");
}

json::object script_json(const ScriptTable& table) {
  return {{"folders", json::value_from(table.folders)},
          {"rows", json::value_from(table.rows)},
          {"notes", json::value_from(table.notes)}};
}

json::object report_json(const std::vector<ReportedRun>& runs, const ReportExtras& extras) {
  const std::string shared_put = shared_put_of(transformed(runs, &ReportedRun::usual));
  json::array list;
  for (const ReportedRun& run : runs) {
    json::object object = json_of(run);
    json::array near;
    for (const CloseUp& each : run.close_ups) {
      near.push_back(space_time_data(each.operation.op, each.words, each.steps, each.nodes));
      near.back().as_object()["command"] = each.command;
      near.back().as_object()["usual"] = each.is_usual;
      near.back().as_object()["folder"] = escaped(each.folder);
    }
    object["near"] = std::move(near);
    object["proof"] = run.around_proof.empty() ? json::value() : proof_json(run);
    object["proof_bars"] = proof_bars_json(run);
    object["one_write"] = usual_json(run.usual.write, run);
    const auto shared = run.usual.puts.find(shared_put);
    object["shared_write"] =
        usual_json(shared == run.usual.puts.end() ? run.usual.write : shared->second, run);
    object["one_read"] = usual_json(run.usual.read, run);
    list.push_back(std::move(object));
  }
  return {{"runs", std::move(list)},
          {"lessons", json::value_from(transformed(extras.lessons, lesson_json))},
          {"scripts", json::value_from(transformed(extras.scripts, script_json))},
          {"subject", subject_json(runs, extras)},
          {"notes", json::array(extras.notes.begin(), extras.notes.end())}};
}

}  // namespace

bool ReportSubject::is_about(const Group& run) const {
  std::error_code unknown;
  return std::filesystem::equivalent(folder, run.folder(), unknown);
}

std::string report_html(const std::vector<ReportedRun>& runs, const ReportExtras& extras) {
  if (subject_json(runs, extras).is_null()) {
    return fill_page(report_page, report_json(runs, extras));
  }
  const std::string page = boost::replace_all_copy(std::string{judged_page}, "@TITLE@",
                                                   html_text_of(extras.subject->title));
  return fill_page(page, report_json(runs, extras));
}

}  // namespace kv::logs
