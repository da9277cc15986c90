#include "tools/logs/trace/trace_entry.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <tuple>

namespace kv::logs {
namespace {

/// Log lines can be out of order by up to this many microseconds, if they come from one iteration
/// of a server's loop, or from machines whose clocks differ slightly.
constexpr Micros disorder_max = 1000;

class EntryLines {
 public:
  EntryLines(std::uint64_t index, const std::vector<Step>& own, const std::vector<Step>& candidates)
      : candidates_(candidates) {
    for (const Step& step : own) {
      const EventType& type = type_of(step);
      if (place_in(type, step.rest) != index) {
        continue;
      }
      if (type.duty == Duty::applies) {
        applied_.try_emplace(step.node, step.at);
      } else {
        rounds_.insert(step.round);
        holders_.insert(step.node);
      }
    }
    const auto decision =
        std::ranges::find_if(candidates_, [this](const Step& step) { return decides_it(step); });
    if (decision != candidates_.end()) {
      decision_ = &*decision;
      rounds_.insert(decision->round);
    }
  }

  std::vector<Step> pick() {
    std::vector<Step> picked;
    std::set<std::tuple<Duty, std::uint32_t, std::uint32_t, std::string>> seen;
    for (const Step& step : candidates_) {
      if (rounds_.contains(step.round) && is_about_it(step) &&
          seen.emplace(type_of(step).duty, step.node, step.from, step.round).second) {
        picked.push_back(step);
        picked.back().at = time_of_step(step);
        holders_.insert(type_of(step).duty == Duty::stores ? step.node : 0);
      }
    }
    return picked;
  }

 private:
  /// Returns the line with this duty that `node` logged in the ballot `round` and that names
  /// exactly the traced slot, not a range. Returns null if there is none. Only Paxos logs such
  /// lines.
  const Step* exact_line(Duty duty, std::uint32_t node, const std::string& round) const {
    const auto found = std::ranges::find_if(candidates_, [&](const Step& step) {
      const EventType& type = type_of(step);
      return type.duty == duty && !type.covers && step.node == node && step.round == round;
    });
    return found == candidates_.end() ? nullptr : &*found;
  }

  /// Returns the time at which a step is shown. The leader's own acceptor can log that it stored a
  /// value before the proposer logs the proposal. Such a step is moved to just after the proposal.
  Micros time_of_step(const Step& step) const {
    const Step* const cause = type_of(step).duty == Duty::stores
                                  ? exact_line(Duty::begins, step.node, step.round)
                                  : nullptr;
    return cause != nullptr && cause > &step ? cause->at + 1 : step.at;
  }

  bool has_exact_lines() const {
    return std::ranges::any_of(candidates_, [](const Step& step) { return !type_of(step).covers; });
  }

  /// Whether this step decides the traced entry. A later leader's decision counts only if that
  /// leader then applies the operation at this slot or index.
  bool decides_it(const Step& step) const {
    if (type_of(step).duty != Duty::decides) {
      return false;
    }
    const auto applied = applied_.find(step.node);
    return rounds_.contains(step.round) ||
           (applied != applied_.end() && applied->second + disorder_max >= step.at &&
            (!has_exact_lines() || exact_line(Duty::begins, step.node, step.round) != nullptr));
  }

  bool is_about_it(const Step& step) const {
    const EventType& type = type_of(step);
    if (type.duty == Duty::decides) {
      return &step == decision_;
    }
    if (type.duty == Duty::stores && type.covers) {
      // A replica that never applies a decided entry may have received a snapshot instead of that
      // entry. So its appends long after the decision don't count as storing the entry.
      const bool skipped_it = decision_ != nullptr && step.at > decision_->at + catch_up_least &&
                              !applied_.contains(step.node);
      return !holders_.contains(step.node) && !skipped_it;
    }
    if (type.duty == Duty::agrees && has_exact_lines()) {
      // An acceptor can accept later slots without the traced slot. So check in the acceptor's own
      // log, if we have that log, that it stored the traced slot before this agreement.
      const Step* const stored = exact_line(Duty::stores, step.from, step.round);
      return stored == nullptr ? !applied_.contains(step.from)
                               : stored->at <= step.at + disorder_max;
    }
    return true;
  }

  static constexpr Micros catch_up_least = 100'000;

  const std::vector<Step>& candidates_;
  // The ballots or terms whose leaders had the traced entry at this slot or index.
  std::set<std::string> rounds_;
  std::set<std::uint32_t> holders_;          // the nodes that have the entry so far
  std::map<std::uint32_t, Micros> applied_;  // when each node applied the entry
  const Step* decision_ = nullptr;
};

}  // namespace

std::vector<Step> steps_of_entry(std::uint64_t index, const std::vector<Step>& own,
                                 const std::vector<Step>& candidates) {
  return EntryLines{index, own, candidates}.pick();
}

}  // namespace kv::logs
