#include "tools/logs/model/timeline.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "tools/logs/model/members.h"

namespace kv::logs {
namespace {

template <typename Event>
void add_latest(std::deque<Event>& events, Event event) {
  events.push_back(std::move(event));
  if (events.size() > Timeline::events_max) {
    events.pop_front();
  }
}

}  // namespace

bool Timeline::has_left(std::uint32_t node) const {
  return node != 0 && !members_.empty() && !members_.rbegin()->second.contains(node);
}

void Timeline::begin(Trouble trouble) {
  const auto is_same_crash = [&trouble](const Trouble& each) {
    return trouble.fault.crashes(trouble.node) && each.fault.crashes(trouble.node);
  };
  if (!has_left(trouble.node) && lasting_.size() < events_max &&
      std::ranges::none_of(lasting_, is_same_crash)) {
    lasting_.push_back(std::move(trouble));
  }
}

std::size_t Timeline::end(Micros at, const std::function<bool(const Trouble&)>& is_meant,
                          std::size_t most) {
  return std::erase_if(lasting_, [&](Trouble& trouble) {
    const bool ends = most > 0 && is_meant(trouble);
    if (ends) {
      --most;
      trouble.when.end = at;
      add_latest(ended_, trouble);
    }
    return ends;
  });
}

void Timeline::add_restart(Micros at, std::uint32_t node) {
  for (Trouble& trouble : lasting_) {
    if (trouble.fault.crashes(node)) {
      trouble.restarts_at = std::min(trouble.restarts_at, at);
    }
  }
}

void Timeline::add_leader(const Leadership& leadership) {
  add_latest(leaders_, leadership);
}

void Timeline::set_members(Micros at, const NodeSet& members) {
  if (!members.empty() && (members_.empty() || members_.rbegin()->second != members)) {
    members_[at] = members;
    end(at, [this](const Trouble& trouble) { return has_left(trouble.node); });
  }
}

std::vector<Trouble> Timeline::troubles(const Interval& during) const {
  const auto is_during = [&during](const Trouble& trouble) {
    return trouble.when.begin <= during.end && trouble.when.end > during.begin;
  };
  std::vector<Trouble> found;
  std::ranges::copy_if(ended_, std::back_inserter(found), is_during);
  std::ranges::copy_if(lasting_, std::back_inserter(found), is_during);
  std::ranges::stable_sort(found, {}, [](const Trouble& trouble) { return trouble.when.begin; });
  return found;
}

std::vector<Trouble> Timeline::faults(const Interval& during) const {
  std::vector<Trouble> found = troubles(during);
  std::erase_if(found, std::mem_fn(&Trouble::is_dead_role));
  return found;
}

std::vector<Trouble> Timeline::dead_roles(Role role, const Interval& during) const {
  std::vector<Trouble> found = troubles(during);
  std::erase_if(
      found, [role](const Trouble& each) { return !each.is_dead_role || !each.fault.kills(role); });
  return found;
}

NodeSet Timeline::members_at(Micros at, std::uint32_t nodes) const {
  const auto later = members_.upper_bound(at);
  return later == members_.begin() ? nodes_up_to(nodes) : std::prev(later)->second;
}

}  // namespace kv::logs
