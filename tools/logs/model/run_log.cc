#include "tools/logs/model/run_log.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace kv::logs {

void RunLog::add(std::string_view line) {
  if (const auto at = time_.read(line)) {
    const Step& step = steps_.emplace_back(step_of(*at, fields_of(line)));
    if (step.id != Event::receive) {
      waiting_.push_back(step);
    }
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

/// Erasing moves all other steps, so it waits until a quarter can go.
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

std::vector<Change> RunLog::see(const Step& step) {
  if (step.author == Author::client) {
    return {};
  }
  facts_.see({.phase = step.phase, .id = step.id}, step.rest);
  see_gap(step);
  if (step.id == Event::append_refused) {
    see_refusal(step, MessageKind::append_refused);
  } else if (step.id == Event::vote_refused) {
    see_refusal(step, MessageKind::vote_refused);
  } else if (step.id == Event::pre_vote_refused) {
    see_refusal(step, MessageKind::pre_vote_refused);
  }
  return cluster_.see(step, facts_);
}

// --- gaps ----------------------------------------------------------------------------------------

void RunLog::see_gap(const Step& step) {
  if (step.id == Event::skips_lines) {
    gaps_.push_back({{step.at, INT64_MAX}, step.node, std::string{field_of(step, "of")}});
  } else if (step.id == Event::skipped_lines || step.id == Event::started) {
    end_gaps(step.node, field_of(step, "of"),
             step.at - static_cast<Micros>(number_in(step, "quiet_us")));
  } else if (step.id == Event::replica_ended ||
             (step.id == Event::fault_begins && fault_in(step.rest).kind == Fault::Kind::pause)) {
    // That node logs no end of its gaps.
    end_gaps(static_cast<std::uint32_t>(number_in(step, "on")), {}, step.at);
  }
}

/// An empty `level`: of all levels.
void RunLog::end_gaps(std::uint32_t node, std::string_view level, Micros at) {
  for (Gap& gap : gaps_) {
    if (gap.node == node && gap.when.end == INT64_MAX && (level.empty() || gap.level == level)) {
      gap.when.end = at;
    }
  }
}

bool RunLog::has_gap(std::uint32_t node, const Interval& when) const {
  return std::ranges::any_of(gaps_, [&](const Gap& gap) {
    return (node == 0 || gap.node == 0 || gap.node == node) && gap.when.begin <= when.end &&
           gap.when.end >= when.begin;
  });
}

// --- refusals ------------------------------------------------------------------------------------

/// The reply leaves later, after a sync.
void RunLog::see_refusal(const Step& step, MessageKind kind) {
  if (refusals_.size() >= refusals_max) {
    refusals_.clear();
  }
  const std::string term{field_of(step, kind == MessageKind::append_refused ? "term" : "own_term")};
  const Reason reason = reason_named(field_of(step, "why"));
  const Refusal refusal{kind, step.node, node_at(OtherEnd::candidate, step.rest), term,
                        number_in(step, "previous")};
  Reason& known = refusals_.try_emplace(refusal, reason).first->second;
  known = known == reason ? reason : Reason::unknown;
}

std::optional<Message> RunLog::message_with_reason(const Step& step) const {
  std::optional<Message> message = message_of(step);
  if (message && message->reason == Reason::unknown) {
    const auto found = refusals_.find(
        {message->kind, message->from, message->to, step.round, message->places.last});
    message->reason = found == refusals_.end() ? Reason::unknown : found->second;
  }
  return message;
}

}  // namespace kv::logs
