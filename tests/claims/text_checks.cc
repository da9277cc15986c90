// Reads the printed lines of server.txt, and compares each with what has really happened.
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <tuple>

#include "common/core/text/capitals.h"
#include "tests/claims/claim_checks.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/steps/step_words.h"

namespace kv::claims {
namespace {

struct Line {
  logs::Interval when;  // the line's millisecond
  std::uint32_t node = 0;
  std::string_view word;
  std::string_view text;
};

std::uint64_t number_at(std::string_view text) {
  return logs::number_of(text.substr(0, text.find_first_not_of("0123456789"))).value_or(0);
}

/// "00:00:01.720  node 1  on disk  PUT …"
Line line_of(std::string_view text) {
  const std::uint64_t seconds =
      number_at(text) * 3600 + number_at(text.substr(3)) * 60 + number_at(text.substr(6));
  const auto at =
      run_start + static_cast<Micros>(seconds * 1000 + number_at(text.substr(9))) * 1000;
  const std::string_view word = text.substr(22, 7);
  return {{at, at + 999},
          static_cast<std::uint32_t>(number_at(text.substr(19))),
          word.substr(0, word.find_last_not_of(' ') + 1),
          text.substr(31, text.size() - 32)};
}

/// Whether the text is about this operation. A text without a value fits all values.
bool names(std::string_view text, const checker::Operation& operation) {
  const std::string head = in_capitals(std::string{name_of(operation.verb)}) + " " + operation.key;
  const std::string_view title = text.substr(0, text.find_first_of(",:"));
  const bool has_value = operation.verb == Verb::put || operation.verb == Verb::compare_and_set;
  return !has_value
             ? title == head
             : title.starts_with(head + " ") &&
                   (title.ends_with("…") || title.ends_with(" " + logs::as_typed(operation.value)));
}

class TextCheck {
 public:
  explicit TextCheck(const Truth& truth) : truth_(truth) {
    for (const auto& [number, sent] : truth.sent) {
      sent_.emplace(sent.from, sent.to, sent.at);
    }
  }

  /// Returns the name of the rule that the line breaks, or null.
  const char* broken_by(const Line& line) const;

 private:
  /// Whether a slot, entry or transaction fits that has the text's operation, at the text's
  /// position.
  bool has_position(std::string_view text,
                    const std::function<bool(const LogPosition&)>& fits) const;
  bool is_on_disk(const Line& line) const;
  bool is_sent(const Line& line) const;

  const Truth& truth_;
  std::set<std::tuple<std::uint32_t, std::uint32_t, Micros>> sent_;
};

bool TextCheck::has_position(std::string_view text,
                             const std::function<bool(const LogPosition&)>& fits) const {
  const bool is_of_clients =
      text.starts_with("PUT ") || text.starts_with("CAS ") || text.starts_with("DELETE ");
  const auto is_named = [&](const std::string& id) {
    const auto [first, end] = truth_.calls.equal_range(id);
    return !is_of_clients || first == end || std::any_of(first, end, [&](const auto& each) {
      return names(text, truth_.history[each.second].operation);
    });
  };
  const std::string_view last_word = text.substr(text.rfind(' ') + 1);
  return std::ranges::any_of(truth_.proposals, [&](const auto& each) {
    const auto& [position, proposal] = each;
    const bool is_there = text.contains(", in transaction ") ? last_word == position.second
                          : text.contains(", in slot ") || text.contains(", at index ")
                              ? number_at(last_word) == position.first
                              : true;
    return is_there && std::ranges::any_of(proposal.operations, is_named) && fits(position);
  });
}

bool TextCheck::is_on_disk(const Line& line) const {
  const std::string_view last_word = line.text.substr(line.text.rfind(' ') + 1);
  if (line.text.starts_with("its promise for ballot ")) {
    return truth_.has_on_disk(line.node, Record::vote, {0, std::string{last_word}}, line.when.end);
  }
  for (const std::string_view decision : {"the decision to commit ", "the decision to abort "}) {
    if (line.text.starts_with(decision)) {
      return has_position(line.text.substr(decision.size()), [&](const LogPosition& position) {
        const auto has = [&](Record kind) {
          return truth_.has_on_disk(line.node, kind, position, line.when.end);
        };
        return decision.contains("abort") ? has(Record::aborted)
                                          : has(Record::decided) || has(Record::committed);
      });
    }
  }
  const Record kind = truth_.phase == 3 ? Record::prepared : Record::entry;
  return !truth_.is_diskless && has_position(line.text, [&](const LogPosition& position) {
    // A replica that has applied the position may have it only in a snapshot.
    const auto has_applied = [&](const NodeState& state) {
      return state.applied >= position.first;
    };
    return truth_.has_written(line.node, kind, position, line.when.end)
               ? truth_.has_on_disk(line.node, kind, position, line.when.end)
               : truth_.phase != 3 && truth_.was(line.node, {0, line.when.end}, has_applied);
  });
}

/// A forward or a read's query can wait for others, so it leaves later than its line says.
bool TextCheck::is_sent(const Line& line) const {
  std::string_view receivers = line.text.substr(0, line.text.find(':'));
  receivers.remove_prefix(receivers.rfind(" to ") + 4);
  bool is_true = true;
  while (!receivers.empty()) {
    const auto to = static_cast<std::uint32_t>(number_at(logs::take_item(receivers, ' ')));
    is_true =
        is_true && sent_.lower_bound({line.node, to, line.when.begin}) !=
                       sent_.upper_bound({line.node, to, line.when.end + logs::broadcast_time_max});
  }
  return is_true || line.text.starts_with("forward to") || line.text.starts_with("read_query to");
}

const char* TextCheck::broken_by(const Line& line) const {
  const auto unless = [](bool holds, const char* rule) { return holds ? nullptr : rule; };
  const auto was = [&](auto fits) { return truth_.was(line.node, line.when, fits); };
  const auto commits =
      [&](const LogPosition& position) {  // 2PC writes its record after its decision
        return truth_.is_decided(position, truth_.phase == 3 ? INT64_MAX : line.when.end);
      };
  if (line.word == "propose") {
    // The simulator does not see a proposal that never leaves its node, as after a crash.
    const auto is_now = [&](const LogPosition& position) {
      return line.when.has(truth_.proposals.at(position).at);
    };
    return unless(has_position(line.text, [](const LogPosition&) { return true; }) ||
                      !has_position(line.text.substr(line.text.rfind(',')), is_now),
                  "the_text_proposes_what_was_proposed");
  }
  if (line.word == "on disk") {
    return unless(is_on_disk(line), "what_the_text_has_on_disk_was_synced");
  }
  if (line.word == "apply" || (line.word == "decide" && !line.text.contains(": abort"))) {
    return unless(has_position(line.text, commits), "what_the_text_applies_is_decided");
  }
  if (line.word == "send") {
    return unless(is_sent(line), "what_the_text_sends_was_sent");
  }
  if (line.word == "read" && line.text.ends_with(" still leads")) {
    return unless(truth_.was(line.node, {0, line.when.end}, std::mem_fn(&NodeState::leads)),
                  "who_is_confirmed_in_the_text_has_led");
  }
  if (line.word == "leader") {
    const std::size_t begin = line.text.find(' ', line.text.find(' ') + 1) + 1;
    const std::string round{line.text.substr(begin, line.text.find(',') - begin)};
    return unless(
        was([&](const NodeState& state) { return state.leads && state.round == round; }) ||
            truth_.won_while_leaving(line.node, round, line.when.end),
        "who_wins_in_the_text_leads");
  }
  const bool is_up = line.text == "is up";
  return unless((!is_up && line.text != "is down") ||
                    was([is_up](const NodeState& state) { return state.is_up == is_up; }),
                "a_node_is_up_or_down_as_the_text_says");
}

/// Each crash and restart has its line, and so has each stage of a PUT that succeeded.
std::optional<Untruth> find_missing_line(const std::vector<Line>& lines, const Truth& truth) {
  const auto is_told = [&lines](const logs::Interval& when, auto fits) {
    const auto first = std::ranges::partition_point(
        lines, [&when](const Line& line) { return line.when.end < when.begin; });
    const auto end = std::ranges::partition_point(
        lines, [&when](const Line& line) { return line.when.begin <= when.end; });
    return std::any_of(first, end, fits);
  };
  for (const auto& [node, states] : truth.states) {
    for (std::size_t i = 1; i < states.size(); ++i) {
      const auto is_change = [node = node, up = states[i].second.is_up](const Line& line) {
        return line.node == node && line.word == (up ? "up" : "down");
      };
      if (states[i].second.is_up != states[i - 1].second.is_up &&
          !is_told({states[i].first, states[i].first}, is_change)) {
        return Untruth{"the_text_has_each_crash_and_restart", fmt::format("node {}", node)};
      }
    }
  }
  for (const Call& call : truth.history) {
    const checker::Operation& operation = call.operation;
    if (operation.verb != Verb::put || operation.result != Status::ok) {
      continue;
    }
    for (const std::string_view word : {"request", "propose", "decide", "apply", "answer"}) {
      if (!is_told(call.when, [&](const Line& line) {
            return line.word == word &&
                   (names(line.text, operation) || line.text.contains("BATCH"));
          })) {
        return Untruth{"the_text_has_each_write", fmt::format("{} of {}", word, operation.value)};
      }
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<Untruth> find_false_line(std::span<const std::string> text, const Truth& truth) {
  const TextCheck check{truth};
  std::vector<Line> lines;
  for (const std::string& each : text) {
    const Line line = line_of(each);
    if (!lines.empty() && line.when.begin < lines.back().when.begin) {
      return Untruth{"the_text_is_in_the_order_of_time", each};
    }
    if (const char* const rule = check.broken_by(line)) {
      return Untruth{rule, each};
    }
    lines.push_back(line);
  }
  return find_missing_line(lines, truth);
}

}  // namespace kv::claims
