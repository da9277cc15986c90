#include "common/sim/dialects/clocks.h"

#include <algorithm>

namespace kv::dialects_sim {
namespace {

using std::chrono::milliseconds;

constexpr Duration utc_min = std::chrono::hours{24 * 365 * 50};
constexpr Duration wrong_max = std::chrono::hours{48};
constexpr Duration report_every = milliseconds{50};
constexpr Duration lag_max = milliseconds{100};

}  // namespace

Clocks::Clocks(sim::World& world, std::uint32_t nodes, Instant faults_end)
    : world_(world),
      random_(world.random_for("clocks", 0)),
      utc_at_start_(std::max<Duration>(
          utc_min, milliseconds{world.stamp({}, first_feature_level, {}).now_ms})),
      wrong_clocks_((nodes - 1) / 2) {
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    add({node});
  }
  if (faults_end > world.now() && random_.chance(0.5)) {
    jump_planned_at_ = world.now() + random_.between(Duration{}, (faults_end - world.now()) / 2);
    ahead_by_ = random_.between(Duration{std::chrono::seconds{30}}, wrong_max);
    ahead_for_ = random_.between(Duration{}, Duration{milliseconds{500}});
  }
}

void Clocks::add(NodeId id) {
  members_.push_back(id);
  nodes_[id] = {.error = random_.between(Duration{}, skew_max),
                .lag = random_.between(Duration{}, lag_max),
                .reports_at = world_.now() + random_.between(Duration{}, report_every),
                .clock = {},
                .sent = {}};
  for (auto& [each, node] : nodes_) {
    if (node.clock) {
      node.clock->set_members(members_);
    }
  }
}

void Clocks::set_running(NodeId id, bool runs) {
  catch_up();
  if (!nodes_.contains(id)) {
    add(id);
  }
  Node& node = nodes_.at(id);
  node.clock.reset();
  node.sent = {};
  if (runs) {
    node.clock.emplace().set_members(members_);
  }
  // A new connection begins with a report.
  for (const NodeId each : members_) {
    send_report(each, world_.now(), 0);
  }
  const auto keeps_time = [](const auto& each) { return each.second.sent.kept > Duration{}; };
  if (std::ranges::none_of(nodes_, keeps_time)) {
    time_lost_at_.push_back(world_.now());
  }
}

ClockReport Clocks::read(NodeId id, Instant now) {
  Node& node = nodes_.at(id);
  if (random_.chance(0.05)) {
    node.error = id.value <= wrong_clocks_ ? random_.between(Duration{}, 2 * wrong_max) - wrong_max
                                           : random_.between(Duration{}, skew_max);
  }
  const bool is_ahead = now - node.lag >= jumps_at_ && now - node.lag - ahead_for_ < jumps_at_;
  const ClockReport own{.utc = utc_at(now) + node.error + (is_ahead ? ahead_by_ : Duration{})};
  return node.clock ? node.clock->report(id, own, now) : own;
}

void Clocks::send_report(NodeId id, Instant now, double loss) {
  const ClockReport report = nodes_.at(id).sent = read(id, now);
  for (auto& [peer, node] : nodes_) {
    if (peer != id && node.clock && !random_.chance(loss)) {
      node.clock->hear(id, report, now);
    }
  }
}

/// Sends the reports that were due since the last call. So they need no events.
void Clocks::catch_up() {
  const auto reports_at = [](const auto& each) { return each.second.reports_at; };
  for (;;) {
    auto& [id, node] = *std::ranges::min_element(nodes_, {}, reports_at);
    if (node.reports_at > world_.now()) {
      return;
    }
    send_report(id, node.reports_at, 0.05);
    node.reports_at += report_every;
  }
}

Stamp Clocks::stamp(NodeId id, FeatureLevel level, std::optional<std::uint64_t> store_ms) {
  catch_up();
  const Instant now = world_.now();
  if (!nodes_.contains(id) || !nodes_.at(id).clock) {  // it was running before the scenario began
    set_running(id, true);
  }
  Node& node = nodes_.at(id);
  ClusterClock& clock = node.clock.value();
  // Without this feature, the store's time stands still after such a jump.
  node.keeps_time = has(level, Feature::kept_time);
  const auto keeps_time = [](const auto& each) { return each.second.keeps_time; };
  if (now >= jump_planned_at_ && std::ranges::all_of(nodes_, keeps_time)) {
    jump_planned_at_ = never;
    jumps_at_ = now;
  }
  if (random_.chance(0.02)) {
    return {.now_ms = Stamp::time_unknown};
  }
  if (store_ms) {
    clock.set_store_time(*store_ms, level);
  }
  read(id, now);
  const Stamp stamp = clock.stamp(now, level);
  if (stamp.ahead_ms != 0) {
    world_.marks.emplace("the store's time is ahead;");
  }
  return stamp;
}

bool Clocks::may_jump(Instant from, Instant to) const {
  return to >= jumps_at_ && from - lag_max - settles_in <= jumps_at_;
}

bool Clocks::may_be_wrong(Instant from, Instant to) const {
  return may_jump(from - ahead_for_, to);
}

bool Clocks::may_stand_still(Instant from, Instant to) const {
  return may_be_ahead(to) && std::ranges::any_of(time_lost_at_, [from, to](Instant at) {
           return from - settles_in <= at && at <= to;
         });
}

}  // namespace kv::dialects_sim
