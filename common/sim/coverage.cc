#include "common/sim/coverage.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/wire/log_events.h"

namespace kv::sim {

std::vector<RareBranch> with_common_branches(std::vector<RareBranch> own) {
  own.insert(own.end(), {{"host_requests_max", "too many requests wait for an answer"},
                         {"host_request_bytes_max", "too many bytes of requests wait"},
                         {"overloaded", "the cluster is overloaded"},
                         {"host_timeout", "no answer in time"},
                         branch_of(wire::Event::dropped_messages),
                         branch_of(wire::Event::disk_full),
                         branch_of(wire::Event::no_snapshot),
                         branch_of(wire::Event::snapshot_damaged),
                         branch_of(wire::Event::removed),
                         {"raised", "raise is done;"},
                         branch_of(wire::Event::stranger),
                         {"id_reused", "the ID was another operation's"}});
  return own;
}

std::uint64_t branches_reached(std::span<const RareBranch> branches, const Marks& marks) {
  check(branches.size() <= branches_max);
  std::uint64_t reached = 0;
  for (std::size_t i = 0; i < branches.size(); ++i) {
    const auto fits = [&](const std::string& mark) { return mark.contains(branches[i].mark); };
    reached |= std::ranges::any_of(marks, fits) ? std::uint64_t{1} << i : 0;
  }
  return reached;
}

void Coverage::add(Excuse excuse, std::uint64_t reached) {
  ++runs_;
  if (excuse != Excuse::none) {
    ++excused_[excuse];
  }
  add_branches(reached);
}

void Coverage::add_branches(std::uint64_t reached) {
  for (std::size_t i = 0; i < reached_.size(); ++i) {
    reached_[i] += reached >> i & 1;
  }
}

std::uint64_t Coverage::excused() const {
  std::uint64_t sum = 0;
  for (const auto& [excuse, runs] : excused_) {
    sum += runs;
  }
  return sum;
}

std::string Coverage::text() const {
  std::string text;
  if (traits_.members_change) {
    text += "excused: " + std::to_string(excused()) + " of " + std::to_string(runs_) + " runs;";
    for (const auto& [excuse, runs] : excused_) {
      text += " " + std::string{name_of(excuse)} + "=" + std::to_string(runs);
    }
    text += "\n";
  }
  if (!reached_.empty()) {
    text += "runs that reached:";
    for (std::size_t i = 0; i < reached_.size(); ++i) {
      text += " " + std::string{traits_.branches[i].name} + "=" + std::to_string(reached_[i]);
    }
    text += "\n";
  }
  return text;
}

std::string Coverage::shortfall(bool must_reach_all) const {
  std::string text;
  if (runs_ >= judged_runs_min && excused() * 100 > runs_ * excused_percent_max) {
    text += "too few runs test that the cluster recovers: more than " +
            std::to_string(excused_percent_max) +
            " % had faults so severe that the cluster was not required to recover; draw such "
            "faults less often\n";
  }
  for (std::size_t i = 0; i < reached_.size(); ++i) {
    if (must_reach_all && reached_[i] == 0) {
      text += "never reached: " + std::string{traits_.branches[i].name} + "\n";
    }
  }
  return text;
}

}  // namespace kv::sim
