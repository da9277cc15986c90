#include "common/checker/proof.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "common/checker/key_events.h"
#include "common/checker/key_search.h"
#include "common/checker/wrong_answer.h"
#include "common/core/utf8.h"

namespace kv::checker {
namespace {

using Shown = std::vector<const Operation*>;

/// For each trial in the search for the wrong answer. A reduced counterexample needs far less.
constexpr SearchBudget trial_budget{.steps = 100'000'000, .configurations_max = 1'000'000};

/// A longer row does not widen the others.
constexpr std::size_t aligned_row_bytes_max = 200;

std::string quoted_text(std::string_view value) {
  return '"' + escaped(value) + '"';
}

/// The operations from which the counterexample was made. The counterexample counts some of them as
/// unknown.
Shown originals_of(const std::vector<Operation>& counterexample, const Shown& on_key) {
  std::multimap<HistoryTime, const Operation*> unused;
  for (const Operation* const each : on_key) {
    if (says_something(*each)) {
      unused.emplace(each->call, each);
    }
  }
  Shown originals(counterexample.size());
  for (const bool exactly : {true, false}) {
    for (std::size_t i = 0; i < counterexample.size(); ++i) {
      const auto [begin, end] = unused.equal_range(counterexample[i].call);
      const auto found = std::find_if(begin, end, [&](const auto& candidate) {
        Operation same = counterexample[i];
        same.result = exactly ? same.result : candidate.second->result;
        same.returned = exactly ? same.returned : candidate.second->returned;
        return same == *candidate.second;
      });
      if (originals[i] == nullptr && found != end) {
        originals[i] = found->second;
        unused.erase(found);
      }
    }
  }
  return originals;
}

/// The index of the first answer that makes the counterexample impossible.
std::size_t first_wrong_in(const std::vector<Operation>& counterexample) {
  std::vector<std::size_t> answers;
  for (std::size_t i = 0; i < counterexample.size(); ++i) {
    if (!is_unknown(counterexample[i]) &&
        counterexample[i].verb != Verb::put) {  // a put fits any state
      answers.push_back(i);
    }
  }
  std::ranges::stable_sort(answers, {},
                           [&counterexample](std::size_t i) { return counterexample[i].returned; });
  const auto is_explained = [&](std::size_t last) {
    std::vector<Operation> so_far = counterexample;
    for (std::size_t later = last + 1; later < answers.size(); ++later) {
      Status& result = so_far[answers[later]].result;
      result = result == Status::ok ? Status::unknown : Status::aborted;
    }
    SearchBudget budget = trial_budget;
    return search_key(so_far, budget).verdict != Verdict::not_linearizable;
  };
  std::size_t low = 0;
  std::size_t high = answers.size() - 1;
  while (low < high) {
    const std::size_t middle = low + (high - low) / 2;
    if (is_explained(middle)) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return answers[low];
}

std::string location_text(const Citation& citation) {
  return citation.file.empty() ? "assumed from before these files"
                               : fmt::format("{}:{}", citation.file, citation.line);
}

/// Says a reason in one sentence.
class Sentence {
 public:
  using Locate = std::function<std::string(const Operation&)>;

  Sentence(const Operation& wrong, WrongAnswer why, Locate locate)
      : wrong_(wrong), why_(std::move(why)), locate_(std::move(locate)) {}

  std::string text() const {
    return fmt::format("{}: the {} {}, but {}.", kind(), name_of(wrong_.verb), found(), because());
  }

 private:
  using Reason = WrongAnswer::Reason;

  bool needs_one_value() const { return wrong_.result == Status::ok && wrong_.verb != Verb::erase; }

  std::string_view kind() const {
    if (why_.reason == Reason::lost) {
      return "A lost write";
    }
    if (why_.reason == Reason::lacks_append) {
      return "A read that lacks an append";
    }
    if (wrong_.verb == Verb::compare_and_set) {
      return wrong_.result == Status::ok ? "A cas that could not succeed"
                                         : "A cas that could not fail in this way";
    }
    if (wrong_.verb == Verb::erase) {
      return wrong_.result == Status::ok ? "A delete that could not succeed"
                                         : "A delete that could not fail";
    }
    switch (why_.reason) {
      case Reason::never_written:
        return "A value that was never written";
      case Reason::refused:
        return "A read of a refused write";
      case Reason::too_early:
        return "A read before its write";
      case Reason::replaced:
      case Reason::seen_newer:
        return "A stale read";
      case Reason::lacks_put:
        return "A read that lacks a put";
      default:
        return "An impossible read";
    }
  }

  static std::string found_by(const Operation& operation) {
    if (operation.result == Status::not_found) {
      return "found no key";
    }
    if (operation.result == Status::conflict) {
      return (operation.or_absent ? "did not find " : "found another value than ") +
             quoted_text(operation.expected);
    }
    return operation.verb == Verb::erase ? "found the key"
           : operation.verb == Verb::get ? "found " + quoted_text(operation.value)
                                         : "found " + quoted_text(operation.expected);
  }
  std::string found() const { return found_by(wrong_); }

  /// What a source does: "writes that value".
  std::string_view supplies() const {
    return wrong_.result == Status::not_found  ? "deletes the key"
           : wrong_.result == Status::conflict ? "writes another value"
           : needs_one_value()                 ? "writes that value"
                                               : "writes the key";
  }

  std::string name(const Operation& operation) const {
    return fmt::format("{} ({})", question_text(operation), locate_(operation));
  }

  std::string because() const {
    switch (why_.reason) {
      case Reason::never_written:
        return fmt::format("no other operation {} in time", supplies());
      case Reason::refused:
        return fmt::format("{} was answered {}, so it was not done, and nothing else {} in time",
                           name(*why_.source), name_of(why_.source->result), supplies());
      case Reason::too_early:
        return fmt::format("the first operation that {}, {}, began after this answer", supplies(),
                           name(*why_.source));
      case Reason::replaced:
      case Reason::lost:
        return fmt::format("{} was acknowledged before it began, and nothing {} between the two",
                           name(*why_.witness), supplies());
      case Reason::seen_newer:
        return fmt::format("{} had {} before it began, and nothing {} between the two",
                           name(*why_.witness), found_by(*why_.witness), supplies());
      case Reason::used_up:
        return used_up();
      case Reason::lacks_put:
        return fmt::format(
            "{} was acknowledged before it began, and the value starts neither with that nor with "
            "a later write",
            name(*why_.witness));
      case Reason::lacks_append:
        return fmt::format("{} was acknowledged before it began, and nothing replaces the value",
                           name(*why_.witness));
      case Reason::no_order:
        break;
    }
    return "no order of the operations gives this answer together with the other answers";
  }

  std::string used_up() const {
    if (why_.rivals.size() == 1) {
      return fmt::format("so did {}, and only one operation {} in time", name(*why_.rivals.front()),
                         supplies());
    }
    return fmt::format("so did {} and {} more, and too few operations write it in time for all",
                       name(*why_.rivals.back()), why_.rivals.size() - 1);
  }

  const Operation& wrong_;
  const WrongAnswer why_;
  const Locate locate_;
};

/// Adds the operations that the reason names, and sorts all by their calls.
void add_named(const WrongAnswer& why, Shown& shown) {
  const Operation* const rival = why.rivals.empty() ? nullptr : why.rivals.back();
  shown.insert(shown.end(), {why.source, why.witness, rival});
  std::erase(shown, nullptr);
  std::ranges::sort(shown, {}, [](const Operation* each) { return std::pair{each->call, each}; });
  shown.erase(std::unique(shown.begin(), shown.end()), shown.end());
}

}  // namespace

std::string outcome_text(const Operation& operation) {
  if (is_unknown(operation) && says_something(operation)) {
    return "unknown";
  }
  const bool has_value = operation.verb == Verb::get && operation.result == Status::ok;
  return std::string{name_of(operation.result)} +
         (has_value ? " " + escaped_word(operation.value) : "");
}

std::string question_text(const Operation& operation) {
  std::string text = fmt::format("{} {}", op_name(operation), escaped_word(operation.key));
  if (operation.verb == Verb::compare_and_set) {
    text += " " + escaped_word(operation.expected);
  }
  if (operation.verb == Verb::put || operation.verb == Verb::compare_and_set) {
    text += " " + escaped_word(operation.value);
  }
  return text;
}

std::vector<std::string> rows_of(const std::vector<Operation>& operations,
                                 const std::vector<Citation>& citations, ProofTimes times) {
  HistoryTime first = HistoryTime::max();
  std::size_t question_width = 0;
  std::size_t client_width = 0;
  for (std::size_t i = 0; i < operations.size(); ++i) {
    first = std::min(first, citations[i].call);
    question_width = std::max(question_width, question_text(operations[i]).size());
    client_width = std::max(client_width, citations[i].client.size());
  }
  const auto time_text = [first, times](HistoryTime time) {
    if (times == ProofTimes::seconds) {
      return fmt::format("{:.6f}", std::chrono::duration<double>{time.time_since_epoch()}.count());
    }
    return times == ProofTimes::as_written
               ? std::to_string(time.time_since_epoch().count())
               : fmt::format("{:.3f}", static_cast<double>((time - first).count()) / 1000);
  };
  const std::string_view unit = times == ProofTimes::as_written ? ""
                                : times == ProofTimes::seconds  ? " s"
                                                                : " us";
  std::vector<std::string> rows;
  for (std::size_t i = 0; i < operations.size(); ++i) {
    const Citation& cited = citations[i];
    const std::string client =
        fmt::format("client {:<{}} ", cited.client, std::max<std::size_t>(client_width, 4));
    rows.push_back(fmt::format("{:>12} .. {:>12}{}  {}{:<{}}  -> {}", time_text(cited.call),
                               is_unknown(operations[i]) ? "?" : time_text(cited.returned), unit,
                               client_width == 0 ? "" : client, question_text(operations[i]),
                               question_width, outcome_text(operations[i])));
  }
  return rows;
}

Proof prove(const std::vector<Operation>& history, const std::vector<Operation>& counterexample,
            const Cite& cite, ProofTimes times) {
  const auto citation_of = [&](const Operation& each) {
    const auto index = static_cast<std::size_t>(&each - history.data());
    return cite ? cite(index)
                : Citation{"history.jsonl", index + 1, std::to_string(each.client), each.call,
                           each.returned};
  };
  Shown on_key;
  for (const Operation& each : history) {
    if (each.key == counterexample.front().key) {
      on_key.push_back(&each);
    }
  }
  Shown shown = originals_of(counterexample, on_key);
  const Operation& wrong = *shown[first_wrong_in(counterexample)];
  const WrongAnswer why = why_wrong(wrong, on_key, shown);
  add_named(why, shown);

  Proof proof;
  std::vector<Citation> citations;
  for (const Operation* const each : shown) {
    proof.wrong = each == &wrong ? proof.operations.size() : proof.wrong;
    proof.operations.push_back(*each);
    citations.push_back(citation_of(*each));
  }
  const std::vector<std::string> rows = rows_of(proof.operations, citations, times);
  std::size_t width = 0;
  for (const std::string& row : rows) {
    width = row.size() <= aligned_row_bytes_max ? std::max(width, row.size()) : width;
  }
  for (std::size_t i = 0; i < rows.size(); ++i) {
    proof.text += fmt::format("{:<{}}  {}{}\n", rows[i], width, location_text(citations[i]),
                              i == proof.wrong ? "  <- wrong" : "");
  }
  const auto locate = [&](const Operation& each) { return location_text(citation_of(each)); };
  proof.text +=
      fmt::format("The wrong answer is in line {} of {}: {} -> {}\n{}\n",
                  citations[proof.wrong].line, citations[proof.wrong].file, question_text(wrong),
                  outcome_text(wrong), Sentence{wrong, why, locate}.text());
  return proof;
}

}  // namespace kv::checker
