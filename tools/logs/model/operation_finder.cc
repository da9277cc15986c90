#include "tools/logs/model/operation_finder.h"

#include <algorithm>
#include <iterator>

#include "tools/logs/model/message.h"

namespace kv::logs {
namespace {

/// A replica that never applies a decided entry may have received a snapshot instead. So its
/// appends don't count as storing the entry if they come this long after the decision.
constexpr Micros catch_up_min = 100'000;

bool is_about(OperationFinder::Attempt& attempt, const Step& step) {
  if (step.phase != attempt.named.phase) {
    return false;
  }
  if (step.phase != 5 || step.duty != Duty::stores) {
    return attempt.rounds[step.round];
  }
  return (step.at - catch_up_min <= attempt.applied_at || attempt.appliers.contains(step.node)) &&
         attempt.holders.insert(step.node).second;
}

}  // namespace

OperationFinder::Round& OperationFinder::round_of(const Step& step) {
  std::map<Micros, Round>& by_start = rounds_[step.round];
  by_start.try_emplace(INT64_MIN);  // for the lines of a round whose start is not logged
  return std::prev(by_start.upper_bound(step.at))->second;
}

void OperationFinder::follow(const Step& step) {
  const bool proposes = is_proposal(step);
  if (step.duty == Duty::leads || (step.phase == 3 && proposes)) {
    rounds_[step.round].try_emplace(step.at);
  }
  const std::uint64_t index = indexes_in(step).last;
  if (!proposes && (step.duty != Duty::applies || index == 0)) {
    return;
  }
  const std::string name = step.op.empty() ? std::string{field_of(step, "key")} : step.op;
  Attempt*& attempt = latest_[{name, index}];
  if (attempt == nullptr || proposes) {
    attempt = &attempts_.emplace_back(Attempt{step, index});
  }
  // Raft 5.4: the leader of a term has each entry that a replica applies in that term. A new leader
  // commits an inherited entry without proposing it again, and is then the first to apply it.
  const bool decides = proposes || attempt->appliers.empty();
  if (!step.round.empty() && attempt->rounds.emplace(step.round, decides).second) {
    round_of(step)[attempt->index].attempts.push_back(attempt);
  }
  (proposes ? attempt->holders : attempt->appliers).insert(step.node);
  attempt->applied_at = std::min(attempt->applied_at, proposes ? INT64_MAX : step.at);
}

std::vector<const OperationFinder::Attempt*> OperationFinder::attempts_of(const Step& step) {
  if (!rounds_.contains(step.round) || step.id == Event::send || step.id == Event::receive) {
    return {};
  }
  const IndexSet indexes = indexes_in(step);
  Round& round = round_of(step);
  const std::tuple sort{step.duty, step.node, step.from};
  std::vector<const Attempt*> found;
  for (auto each = std::make_reverse_iterator(round.upper_bound(indexes.last));
       each != round.rend() && each->first >= indexes.first; ++each) {
    IndexState& at_index = each->second;
    const bool is_new = step.phase == 3 || !std::ranges::contains(at_index.seen, sort);
    if (!is_new && indexes.first == 0) {
      break;  // an earlier line has covered this index, and all before it
    }
    if (is_new && indexes.has(each->first)) {
      at_index.seen.push_back(sort);
      std::copy_if(at_index.attempts.rbegin(), at_index.attempts.rend(), std::back_inserter(found),
                   [&step](Attempt* attempt) { return is_about(*attempt, step); });
    }
  }
  std::ranges::reverse(found);
  return found;
}

}  // namespace kv::logs
