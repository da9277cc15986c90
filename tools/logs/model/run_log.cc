#include "tools/logs/model/run_log.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "tools/logs/model/intervals.h"

namespace kv::logs {

void RunLog::add(std::string_view line) {
  const auto at = time_.read(line);
  Step step = at ? step_of(*at, fields_of(line)) : Step{};
  if (!at || is_address_probe(step.op, step.rest)) {
    return;
  }
  if (step.id != Event::receive) {
    waiting_.push_back(step);
  }
  steps_.push_back(std::move(step));
}

bool RunLog::skim(const LineHead& head) {
  using enum Event;
  constexpr Event changing[] = {started,     start,         crash,         role_died,
                                role_born,   leader,        step_down,     follow,
                                follower,    members,       membership,    raft_start,
                                skips_lines, skipped_lines, dropped_lines, append_refused};
  facts_.observe(head, head.rest);
  return head.author == Author::cluster || std::ranges::contains(changing, head.id) ||
         is_campaign(head.id, head.rest);
}

void RunLog::keep(Step step) {
  if (waiting_.size() < steps_max) {
    waiting_.push_back(std::move(step));
  }
}

void RunLog::finish() {
  for (const Step& step : take_until(INT64_MAX)) {
    observe(step);
  }
}

std::vector<Step> RunLog::take_until(Micros until) {
  const auto fresh = steps_.begin() + static_cast<std::ptrdiff_t>(sorted_);
  std::ranges::stable_sort(fresh, steps_.end(), {}, &Step::at);
  if (fresh != steps_.end()) {
    const auto later = std::ranges::upper_bound(steps_.begin(), fresh, fresh->at, {}, &Step::at);
    std::ranges::inplace_merge(later, fresh, steps_.end(), {}, &Step::at);
  }
  sorted_ = steps_.size();

  std::ranges::stable_sort(waiting_, {}, &Step::at);
  const auto end = std::ranges::upper_bound(waiting_, until, {}, &Step::at);
  std::vector<Step> due{std::make_move_iterator(waiting_.begin()), std::make_move_iterator(end)};
  waiting_.erase(waiting_.begin(), end);
  return due;
}

/// Erasing old steps from the front of the vector is slow, because it moves all remaining steps. So
/// old steps are erased only once they make up a quarter of all steps.
void RunLog::forget_before(Micros at) {
  auto kept = std::ranges::lower_bound(steps_, at, {}, &Step::at);
  if (static_cast<std::size_t>(steps_.end() - kept) > steps_max) {
    kept = steps_.end() - steps_max;
    miss({at, kept->at});
  }
  if (4 * static_cast<std::size_t>(kept - steps_.begin()) >= steps_.size()) {
    steps_.erase(steps_.begin(), kept);
    sorted_ = steps_.size();
  }
  std::erase_if(gaps_, [at](const Gap& gap) { return gap.when.end < at; });
}

std::vector<Change> RunLog::observe(const Step& step) {
  if (step.author == Author::client) {
    return {};
  }
  facts_.observe({.phase = step.phase, .node = step.node, .id = step.id}, step.rest);
  on_gap(step);
  if (step.id == Event::append_refused) {
    on_refusal(step, MessageKind::append_refused);
  } else if (step.id == Event::vote_refused) {
    on_refusal(step, MessageKind::vote_refused);
  } else if (step.id == Event::pre_vote_refused) {
    on_refusal(step, MessageKind::pre_vote_refused);
  }
  return cluster_.observe(step, facts_);
}

// --- gaps ----------------------------------------------------------------------------------------

void RunLog::on_gap(const Step& step) {
  const auto level = [&step]() -> std::optional<Level> {
    const std::string_view of = field_of(step, "of");
    return of == "all" ? std::nullopt : std::optional{of == "debug" ? Level::debug : Level::info};
  };
  if (step.id == Event::skips_lines) {
    gaps_.push_back({{step.at, INT64_MAX}, INT64_MAX, step.node, level()});
  } else if (step.id == Event::skipped_lines) {
    const Gap gap{{started_at_[step.node], step.at},
                  step.at - static_cast<Micros>(number_in(step, "quiet_us")),
                  step.node,
                  level()};
    if (!end_gaps(gap, Levels::same)) {
      // The gap's beginning is unknown so far, because its `skips_lines` line is in a missing file.
      gaps_.push_back(gap);
    }
  } else if (step.id == Event::dropped_lines) {
    // The line does not say when the server began to drop log lines. So assume that lines may be
    // missing since the server started.
    gaps_.push_back({{started_at_[step.node], step.at}, step.at, step.node});
  } else if (step.id == Event::started) {
    started_at_[step.node] = step.at;
    end_gaps({{0, step.at}, step.at, step.node}, Levels::any);
  } else if (step.id == Event::replica_ended ||
             (step.id == Event::fault_begins && fault_in(step.rest).kind == Fault::Kind::pause)) {
    // A gap is a time in which a server leaves lines out of its log, and the server normally logs
    // the end of the gap. A dead or paused server can't log that end. But such a server produces no
    // lines that could be missing, so its open gaps end here.
    end_gaps({{0, INT64_MAX}, step.at, static_cast<std::uint32_t>(number_in(step, "on"))},
             Levels::any);
  }
}

/// Ends each open gap (a time in which a server skips log lines) that has the node of
/// `end`, and copies the times from `end`. Returns false if no such gap is open.
bool RunLog::end_gaps(const Gap& end, Levels levels) {
  bool found = false;
  for (Gap& gap : gaps_) {
    if (gap.node == end.node && gap.when.end == INT64_MAX &&
        (levels == Levels::any || gap.level == end.level)) {
      gap.when.end = end.when.end;
      gap.last_at = std::min(gap.last_at, end.last_at);
      found = true;
    }
  }
  return found;
}

bool RunLog::has_gap(std::uint32_t node, const Interval& when) const {
  return std::ranges::any_of(gaps_, [&](const Gap& gap) {
    return (node == 0 || gap.node == 0 || gap.node == node) &&
           overlap({gap.when.begin, gap.last_at}, when);
  });
}

std::vector<Interval> RunLog::gaps(Level level) const {
  std::vector<Interval> times;
  for (const Gap& gap : gaps_) {
    if (gap.level.value_or(level) == level) {
      times.push_back(gap.when);
    }
  }
  return united(std::move(times));
}

// --- refusals ------------------------------------------------------------------------------------

/// Remembers why a Raft replica refused a request, so that the reason can be attached to the
/// replica's reply. The reply is logged later, after a disk sync.
void RunLog::on_refusal(const Step& step, MessageKind kind) {
  if (refusals_.size() >= refusals_max) {
    refusals_.clear();
  }
  const std::string term{field_of(step, kind == MessageKind::append_refused ? "term" : "own_term")};
  const Reason reason = wire::reason_named(field_of(step, "why"));
  const Refusal refusal{kind, step.node, node_at(OtherEnd::candidate, step.rest), term,
                        number_in(step, "previous")};
  Reason& known = refusals_.try_emplace(refusal, reason).first->second;
  known = known == reason ? reason : Reason::unknown;
}

std::optional<Message> RunLog::message_with_reason(const Step& step) const {
  std::optional<Message> message = message_of(step);
  if (message && message->reason == Reason::unknown) {
    const auto found = refusals_.find(
        {message->kind, message->from, message->to, step.round, message->indexes.last});
    message->reason = found == refusals_.end() ? Reason::unknown : found->second;
  }
  return message;
}

}  // namespace kv::logs
