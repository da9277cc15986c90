#include "tools/judge/verdict.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/checker/linearizability.h"
#include "common/checker/proof.h"
#include "common/core/result.h"
#include "common/core/transformed.h"
#include "tools/judge/excerpt.h"
#include "tools/judge/names.h"
#include "tools/judge/stage.h"

namespace kv::judge {
namespace {

/// The judge also checks the history between two rounds of faults, only so that a failed run can
/// end early. That check has a low limit of steps, because no messages are delivered while it runs.
constexpr checker::CheckLimits quick_check{.steps_max = 500'000};

Successes successes_since(const Record& record, Instant since) {
  Successes counts;
  for (const Request& request : record.requests) {
    if (record.instant_of(request.operation.call) >= since) {
      counts.add(request.operation);
    }
  }
  return counts;
}

/// Counts the requests that got an error or no answer, and gives advice.
std::string failures_text(const Record& record) {
  std::size_t silent = 0;
  std::size_t errors = 0;
  std::uint64_t last_error = 0;
  for (const Request& request : record.requests) {
    const bool has_error =
        request.answered_by.value != 0 && request.operation.result > Status::conflict;
    silent += request.answered_by.value == 0 ? 1 : 0;
    errors += has_error ? 1 : 0;
    last_error = has_error ? request.answer_message : last_error;
  }
  const auto& messages = record.messages.all();
  const auto found = std::ranges::find(messages, last_error, &LoggedMessage::number);
  return fmt::format(
      "Of {} requests, {} got no answer and {} got an error.{}\n"
      "--grade shows where the program stops making progress.{}\n",
      record.requests.size(), silent, errors,
      found == messages.end() ? "" : " The last error: " + excerpt_of(found->text, 300),
      record.faults.empty() ? ""
                            : " If it only recovers slowly, try a lower --rate, or --seconds 300.");
}

/// Fails if too few operations of the run succeeded for a pass.
Result<> check_successes(const Record& record) {
  if (record.faults.empty()) {
    const Successes all = successes_since(record, record.began);
    return Error{fmt::format(
        "even without faults, only {} writes succeeded, and the judge needs {} to begin its faults",
        all.writes + all.swaps, Stage::writes_enough)};
  }
  const Successes tested = successes_since(record, record.faults.front().at);
  if (!tested.are_enough()) {
    return Error{fmt::format(
        "after the first fault only {} writes, {} reads of a value and {} cas succeeded, and a "
        "pass needs {}, {} and {}",
        tested.writes, tested.reads, tested.swaps, writes_min, reads_min, swaps_min)};
  }
  if (successes_since(record, record.calm_since.value_or(never)).reads == 0) {
    return Error{
        "no read succeeded after the last fault, so the judge could not check whether "
        "acknowledged writes were lost"};
  }
  return {};
}

std::string tried_text(const Record& record) {
  std::string text = "Tried:\n";
  for (const TriedRound& round : record.tried) {
    text += fmt::format("{:5} x {}\n", round.times, round.name);
  }
  if (record.tried.empty()) {
    text =
        "Tried: only the faults above. None of the judge's own rounds of faults was played to its "
        "end.\n";
  }
  if (record.rounds_stalled > 0) {
    text += fmt::format("{} of these rounds ended early, because a majority made no progress.\n",
                        record.rounds_stalled);
  }
  for (const std::string& name : record.stalled_rounds) {
    text += "A majority stood still in this round: " + name + "\n";
  }
  if (!record.stalled_rounds.empty()) {
    text += "This verdict does not demand progress, but --grade does.\n";
  }
  if (record.kinds_left_out > 0) {
    text += fmt::format("There was no time for {} of the rounds of faults: {}.\n",
                        record.kinds_left_out,
                        record.has_stood_still ? "even without faults, no write succeeded any more"
                                               : "raise --seconds to play them all");
  }
  return text;
}

std::string wrong_answer_text(const Request& request) {
  const checker::Operation& operation = request.operation;
  const std::string answer = operation.result == Status::not_found  ? "\"no such key\""
                             : operation.result == Status::conflict ? "\"another value\""
                             : operation.verb == Verb::get ? excerpt_of(operation.value, 40)
                                                           : "cas_ok";
  return fmt::format("{} answered a {} of key {} with {}", node_name(request.answered_by),
                     maelstrom::type_of(operation.verb), operation.key, answer);
}

Verdict refutation(const Record& record, const std::vector<checker::Operation>& history,
                   const std::vector<checker::Operation>& counterexample,
                   const std::string& history_file) {
  const checker::Proof proof = checker::prove(
      history, counterexample,
      [&](std::size_t index) {
        const checker::Operation& operation = history[index];
        return checker::Citation{
            history_file, index + 1,
            client_name(operation.client) + " at " + node_name(record.requests[index].node),
            operation.call, operation.returned};
      },
      checker::ProofTimes::seconds);
  Verdict verdict{.kind = checker::Verdict::not_linearizable, .sentence = {}, .proof = proof.text};
  for (const checker::Operation& operation : proof.operations) {
    verdict.witnesses.push_back(
        &*std::ranges::find(record.requests, operation, &Request::operation));
  }
  verdict.wrong = verdict.witnesses[proof.wrong];
  verdict.sentence = "Not linearizable: " +
                     (record.old_data.empty() ? wrong_answer_text(*verdict.wrong) +
                                                    ", which no order of the operations explains."
                                              : record.old_data);
  if (verdict.wrong->answered_by != verdict.wrong->node) {
    verdict.proof +=
        fmt::format("{} got that request, and {} answered it.\n", node_name(verdict.wrong->node),
                    node_name(verdict.wrong->answered_by));
  }
  return verdict;
}

}  // namespace

void Successes::add(const checker::Operation& operation) {
  if (operation.result == Status::ok) {
    ++(operation.verb == Verb::get ? reads : operation.verb == Verb::put ? writes : swaps);
  }
}

Verdict verdict_of_answers(const Record& record, const std::string& history_file) {
  const std::vector<checker::Operation> history = transformed(record.requests, &Request::operation);
  const checker::CheckResult result = checker::check_history(history);
  if (result.verdict == checker::Verdict::not_linearizable) {
    Verdict verdict = refutation(record, history, result.counterexample, history_file);
    verdict.proof += record.failure ? "Also, " + record.failure->message + "\n" : "";
    return verdict;
  }
  if (record.failure) {
    return {.sentence = cannot_tell_words + record.failure->message};
  }
  if (result.verdict == checker::Verdict::cannot_tell) {
    return {.sentence = cannot_tell_words + result.why + "."};
  }
  const auto answers = std::ranges::count_if(
      history, [](const checker::Operation& each) { return each.result <= Status::conflict; });
  return {.kind = checker::Verdict::linearizable,
          .sentence = fmt::format(
              "Linearizable: one order of the operations explains all {} answers of this run.",
              answers)};
}

Verdict verdict_of(const Record& record, const std::string& history_file) {
  Verdict verdict = verdict_of_answers(record, history_file);
  if (verdict.kind != checker::Verdict::linearizable) {
    return verdict;
  }
  if (const Result<> enough = check_successes(record); !enough) {
    return {.sentence = cannot_tell_words + enough.error().message + ".",
            .proof = failures_text(record)};
  }
  verdict.proof = tried_text(record);
  return verdict;
}

std::string details_text(const Record& record, const Verdict& verdict) {
  const bool tells_old_data = !record.old_data.empty() && verdict.wrong == nullptr;
  return (tells_old_data ? record.old_data + "\n" : "") + verdict.proof + record.findings +
         (verdict.kind == checker::Verdict::linearizable ? "" : record.unchecked_rules) +
         record.remarks;
}

bool is_refuted(const Clients& clients) {
  return checker::check_history(clients.history(), quick_check).verdict ==
         checker::Verdict::not_linearizable;
}

}  // namespace kv::judge
