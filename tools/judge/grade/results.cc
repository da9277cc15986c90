#include "tools/judge/grade/results.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <span>
#include <sstream>

#include "tools/judge/excerpt.h"

namespace kv::judge {
namespace {

/// A stall is a time in which the machine did not run the judge. If stalls took at least 1/15 of
/// the time limit (1 s by default), a lack of progress is not blamed on the program, and the test
/// is undecided.
constexpr int stall_divisor = 15;
constexpr std::size_t faults_shown_max = 6;

/// Returns a list such as "n1, n2 and n3".
std::string names_in_prose(const Nodes& nodes) {
  std::string names = names_of(nodes);
  return nodes.size() > 1 ? names.replace(names.rfind(','), 1, " and") : names;
}

std::string unserved_text(const Record& record, const Standstill& standstill) {
  std::size_t silent = 0;
  std::size_t refused = 0;
  std::size_t served = 0;
  for (const Request& request : record.requests) {
    if (request.operation.call >= checker::HistoryTime{standstill.since}) {
      const bool is_served = request.operation.result <= Status::conflict;
      ++(request.answered_by.value == 0 ? silent : is_served ? served : refused);
    }
  }
  if (served == 0 && standstill.needed == Verb::put && (silent == 0 || refused == 0)) {
    return fmt::format("all {} requests {}.", silent + refused,
                       refused == 0 ? "timed out" : "got an error");
  }
  return fmt::format("{}. Of {} requests, {} timed out and {} got an error.",
                     standstill.needed == Verb::get   ? "could write, but could not read every key"
                     : standstill.needed == Verb::put ? "no write succeeded"
                                                      : "no cas succeeded",
                     silent + refused + served, silent, refused);
}

std::string sent_text(const Record& record, const Standstill& standstill) {
  std::map<std::string, std::size_t> types;  // counts the messages within the group, by type
  std::set<NodeId> outside;
  std::string error;
  for (const LoggedMessage& message : record.messages.all()) {
    if (message.sent < record.began + standstill.since || message.from == message.to ||
        !std::ranges::contains(standstill.group, message.from)) {
      continue;
    }
    if (std::ranges::contains(standstill.group, message.to)) {
      ++types[message.type];
    } else if (message.to.value != 0) {
      outside.insert(message.to);
    } else if (message.type == "error") {
      error = "\nThe last error: " + excerpt_of(message.text, 300);
    }
  }
  const std::string lost = names_in_prose({outside.begin(), outside.end()}) +
                           (outside.size() == 1 ? ", which was cut off." : ", which were cut off.");
  if (types.empty()) {
    return (outside.empty() ? "They sent each other no messages."
                            : "Their messages went only to " + lost) +
           error;
  }
  const auto most = std::ranges::max_element(types, {}, [](auto& each) { return each.second; });
  return fmt::format("Their most frequent message to each other was \"{}\" ({} times).{}{}",
                     most->first, most->second, outside.empty() ? "" : " They also sent to " + lost,
                     error);
}

std::string standstill_text(const Record& record) {
  const Standstill& standstill = record.standstill.value();
  return fmt::format("{}{} were connected for {:g} s, and {} {}",
                     record.faults.empty() ? "Without any fault, " : "",
                     names_in_prose(standstill.group),
                     std::chrono::duration<double>{standstill.limit}.count(),
                     unserved_text(record, standstill), sent_text(record, standstill));
}

std::size_t count_of(std::span<const TestResult> results, Outcome outcome) {
  return static_cast<std::size_t>(std::ranges::count(results, outcome, &TestResult::outcome));
}

bool earns_point(Outcome outcome, std::span<const TestResult> results) {
  return outcome == Outcome::passed ||
         (outcome == Outcome::not_played && results.size() > tests_before_rounds &&
          count_of(results.first(tests_before_rounds), Outcome::passed) == tests_before_rounds);
}

/// Escapes the reason, because it may quote any bytes from the program's output or from a path.
std::string outcome_text(const TestResult& result) {
  std::string text = result.outcome == Outcome::passed   ? "passed: "
                     : result.outcome == Outcome::failed ? "failed: "
                                                         : "not played: ";
  std::istringstream lines{result.reason};
  for (std::string line; std::getline(lines, line);) {
    text += (text.ends_with('\n') ? "    " : "") + escaped(line) + "\n";
  }
  return text;
}

}  // namespace

TestResult result_of(const GradedTest& test, const Record& record, const Verdict& verdict,
                     Duration progress_within) {
  if (verdict.kind == checker::Verdict::not_linearizable) {
    return {test.name, Outcome::failed, verdict.sentence};
  }
  if (record.failure) {
    return {test.name, Outcome::failed, record.failure->message};
  }
  if (record.minority_write) {
    return {test.name, Outcome::failed, *record.minority_write};
  }
  if (record.standstill && record.standstill->stalled >= progress_within / stall_divisor) {
    return {test.name, Outcome::undecided,
            fmt::format("there was no progress, but the machine stalled for {:.1f} s, so the "
                        "program may not be at fault. Repeat the test on a less busy machine",
                        std::chrono::duration<double>{record.standstill->stalled}.count())};
  }
  if (record.standstill) {
    return {test.name, Outcome::failed, standstill_text(record)};
  }
  if (verdict.kind == checker::Verdict::cannot_tell) {
    return {test.name, Outcome::undecided, verdict.sentence};
  }
  return {test.name, record.why_not_played ? Outcome::not_played : Outcome::passed,
          record.why_not_played.value_or(std::string{test.shown}),
          record.has_chosen_leader && !record.why_not_played};
}

std::string latest_faults_text(const Record& record) {
  const std::span faults{record.faults};
  std::string text;
  for (const FaultMark& fault : faults.last(std::min(faults.size(), faults_shown_max))) {
    text +=
        fmt::format("At {:.1f} s: {}\n",
                    std::chrono::duration<double>{fault.at - record.began}.count(), fault.words);
  }
  return text;
}

std::string purpose_text(const GradedTest& test) {
  return fmt::format("This test is designed to find {}.\n", test.finds);
}

std::string result_text(const TestResult& result) {
  return fmt::format("{:19} {}", result.name, outcome_text(result));
}

std::string summary_text(const TestResults& results) {
  const std::size_t passed = count_of(results, Outcome::passed);
  const std::size_t not_played = count_of(results, Outcome::not_played);
  const std::size_t undecided = count_of(results, Outcome::undecided);
  std::string text = fmt::format(
      "Score: {} of {} ({} passed, {} failed, {} not played).\n",
      passed + (earns_point(Outcome::not_played, results) ? not_played : 0), results.size(), passed,
      count_of(results, Outcome::failed), not_played + undecided);
  if (not_played > 0) {
    text += "A test that the judge could not play earns its point if the first nine tests pass.\n";
  }
  if (undecided > 0) {
    text += fmt::format(
        "The grade is incomplete: it has no result for {} of its tests. Run --grade again.\n",
        undecided);
  }
  return text;
}

Result<> save_results(const std::string& path, const TestResults& results, Duration took) {
  boost::json::array tests;
  for (const TestResult& result : results) {
    tests.push_back(boost::json::object{{"name", std::string{result.name}},
                                        {"score", earns_point(result.outcome, results) ? 1 : 0},
                                        {"max_score", 1},
                                        {"output", outcome_text(result)},
                                        {"output_format", "text"}});
  }
  const boost::json::object all{{"output", summary_text(results)},
                                {"output_format", "text"},
                                {"execution_time", took / std::chrono::seconds{1}},
                                {"tests", std::move(tests)}};
  const std::string draft = path + ".new";
  std::ofstream file{draft};
  file << boost::json::serialize(all) << '\n' << std::flush;
  const bool is_saved = file && std::rename(draft.c_str(), path.c_str()) == 0;
  return is_saved ? Result<>{} : Error{path + ": cannot be written: " + std::strerror(errno)};
}

int exit_status_of(const TestResults& results) {
  if (count_of(results, Outcome::undecided) > 0) {
    return 2;
  }
  return count_of(results, Outcome::failed) > 0 ? 1 : 0;
}

}  // namespace kv::judge
